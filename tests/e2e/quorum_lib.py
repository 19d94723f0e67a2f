"""craft quorum …, for tests that change the voters."""
import os

from lib import Cluster, wait_for


def ids(quorum, kind="voters"):
    return [replica["id"] for replica in quorum[kind]]


def lonely(name):
    """A directory and a cluster id, without nodes."""
    cluster = Cluster(name, controllers=1, brokers=0)
    os.makedirs(cluster.dir)
    with open(os.path.join(cluster.dir, "cluster.conf"), "w") as conf:
        conf.write("cluster-id=MTExMTExMTExMTExMTExMQ\n")
    return cluster


class Quorum:
    """craft quorum …, asked of a cluster's controllers or brokers."""

    def __init__(self, cluster):
        self.cluster = cluster

    def ask(self, *words, by="controller", timeout=20):
        nodes = self.cluster.controllers if by == "controller" else self.cluster.brokers
        up = ",".join(self.cluster.address(node) for node in nodes if node in self.cluster.up)
        option = "--bootstrap-controller" if by == "controller" else "--bootstrap-server"
        return self.cluster.craft("quorum", *words, option, up, "--timeout", str(timeout),
                                  timeout=timeout + 20)

    def must(self, *words, **options):
        status, out, err = self.ask(*words, **options)
        assert status == 0, f"craft quorum {' '.join(words)}: exit {status}: {err}"
        return out

    def refused(self, said, *words, **options):
        status, _, err = self.ask(*words, **options)
        assert status == 1 and said in err, f"craft quorum {' '.join(words)}: {status} {err}"

    def state(self):
        for node in self.cluster.controllers:
            found = self.cluster.quorum(self.cluster.address(node)) \
                if node in self.cluster.up else None
            if found:
                return found
        return None

    def wait(self, voters, what):
        """Waits until these are the voters, and all is well."""
        def so():
            found = self.state()
            return found and ids(found) == sorted(voters) and found["healthy"] and found
        return wait_for(so, 30, f"voters {voters}, all well, after {what}")
