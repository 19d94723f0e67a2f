"""Where the cluster of a test runs (docs/faults/own-cluster.md). site.py is the
interface.

    site.py       in local network namespaces; needs root
    rootless.py   as local processes behind a proxy
    running.py    --bootstrap: the user's cluster, with the user's faults
    remote.py     --nodes: on other machines, over SSH
    migrating.py  --migrate-from: in local namespaces, and at first Apache Kafka on ZooKeeper
"""
import argparse
import signal
import sys

import isolate
from failure import Unusable
from nemesis import FAMILIES
from sites.migrating import Migrating
from sites.remote import Remote
from sites.rootless import Rootless
from sites.running import Running
from sites.site import Site

SITES = (Site, Rootless, Running, Remote, Migrating)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group(
        "where the cluster runs (docs/faults/own-cluster.md)")
    where = group.add_mutually_exclusive_group().add_argument
    where("--proxy", action="store_true",
          help="here, with partitions by a proxy: the default without root")
    where("--bootstrap", metavar="HOST:PORT", help="a running cluster; you make the faults")
    where("--nodes", metavar="FILE", help="on the machines that the file names, over SSH")
    where("--migrate-from", metavar="RELEASE",
          help="here, on ZooKeeper with that release of Apache Kafka; craft replaces it meanwhile")
    add = group.add_argument
    add("--command-config", metavar="FILE",
        help="with --bootstrap: TLS and SASL, as the properties of a Java client")
    add("--prefix", default="craft-jepsen-", metavar="TEXT",
        help="with --bootstrap: of all topics, groups and transactional ids (%(default)s)")
    add("--ssh-config", metavar="FILE", help="with --nodes: in place of ~/.ssh/config")
    add("--yes", action="store_true", help="with --nodes: begin without asking")


def kind_of(arguments: argparse.Namespace) -> type[Site]:
    if arguments.proxy:
        return Rootless
    if arguments.bootstrap is not None:
        return Running
    if arguments.nodes is not None:
        return Remote
    if arguments.migrate_from is not None:
        return Migrating
    reason = isolate.why_not()
    if reason:
        print(f"partitions are made by a proxy: {reason}", file=sys.stderr)
    return Rootless if reason else Site


def refuse_options(kind: type[Site], parser: argparse.ArgumentParser,
                   arguments: argparse.Namespace) -> None:
    """An option that would have no effect on this site is an error."""
    foreign = [name for other in SITES if other is not kind for name in other.own_options]
    for name in (*foreign, *kind.refused_options):
        if getattr(arguments, name) != parser.get_default(name):
            raise Unusable(f"--{name.replace('_', '-')} has no effect {kind.where}")


def choose_faults(kind: type[Site], parser: argparse.ArgumentParser,
                  arguments: argparse.Namespace) -> None:
    """`all` and the default mean the faults that the site has. So does --if-possible."""
    lacking = [name for name in arguments.nemesis if name not in kind.families]
    is_default = arguments.nemesis is parser.get_default("nemesis") and not arguments.replay
    if lacking and not is_default:
        text = f"{', '.join(lacking)}: not possible {kind.where}"
        if arguments.replay or not (arguments.if_possible or arguments.nemesis == list(FAMILIES)):
            raise Unusable(f"--nemesis {text}; there are: {', '.join(kind.families) or 'none'}")
        print(f"SKIPPED: {text}", file=sys.stderr)
    arguments.nemesis = [name for name in arguments.nemesis if name not in lacking]


def choose(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> Site:
    """The site that the command line asks for. Adapts `arguments` to it, or exits with status 2."""
    try:
        kind = kind_of(arguments)
        refuse_options(kind, parser, arguments)
        choose_faults(kind, parser, arguments)
        return kind(arguments)
    except Unusable as error:
        parser.exit(2, f"{parser.prog}: {error}\n")
    except KeyboardInterrupt:  # at the question of --nodes
        parser.exit(128 + signal.SIGINT, "\n")
