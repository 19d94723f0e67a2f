#!/usr/bin/python3
"""The Helm chart and packaging/kubernetes.yml, with the real helm, API server and controller
manager (control_plane.py). No real kubelet runs (kubelet.py). Needs root and `make image`.

    scripts/kubernetes.sh tests/image/chart.py [WORD…]

The logs are in build/image/kubernetes.
"""
import contextlib
import functools
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import]
from run import BUILT, CLUSTER_ID, PASSWORDS, ROOT, World, folder_of, main  # sets the path

import isolate
from control_plane import ZONES, ControlPlane
from isolate import must
from kubelet import Kubelet

sys.path.append(f"{ROOT}/tests/e2e")
from released.builds import LAST  # noqa: E402

DEADLINE_S = 300
CHART = f"craft packaging/chart --set clusterId={CLUSTER_ID}"
UPGRADE = "helm upgrade craft packaging/chart --reuse-values"
CONTROLLERS = [f"craft-controller-{index}" for index in range(3)]
# The API server would pass `kubectl exec` on to a real kubelet.
SHELL = """kubectl() {
    [ "$1" = exec ] || { command kubectl "$@"; return; }
    shift; [ "$1" != -i ] || shift
    sh "/run/exec-$1" "${@:3}"
}
"""


@functools.cache
def control_plane() -> ControlPlane:
    shutil.rmtree(f"{BUILT}/kubernetes", ignore_errors=True)
    os.mkdir(f"{BUILT}/kubernetes")
    Path(isolate.scratch("hosts")).write_text("127.0.0.1 localhost\n")
    must("mount", "--bind", isolate.scratch("hosts"), "/etc/hosts")  # in our mount namespace
    api = ControlPlane(f"{BUILT}/kubernetes")
    for zone in ZONES:
        api.create("nodes", zone, {"topology.kubernetes.io/zone": zone})
    return api


def manual(label: str) -> str:
    """The commands of the block with that label."""
    page = Path(f"{ROOT}/docs/operators/kubernetes.md").read_text()
    [block] = re.findall(rf"```\w+ {label}\n(.*?)```", page, re.S)
    return str(block)


class Site:
    """A namespace with the release craft, and a client on the host."""

    def __init__(self, world: World, namespace: str) -> None:
        self.api, self.namespace = control_plane(), namespace
        self.program = f"{world.image.root}/usr/bin/craft"
        self.connection = ["-b", ",".join(f"craft-broker-{i}.craft-broker:9092" for i in range(3))]
        self.written = 0
        self.api.create("namespaces", namespace,
                        {"pod-security.kubernetes.io/enforce": "restricted"})
        self.shell(f"kubectl config set-context test --namespace {namespace}")
        self.kubelet = Kubelet(self.api, world.image, world.network, namespace)

    def close(self) -> None:
        self.kubelet.close()
        for log in Path(self.api.logs).glob(f"{self.namespace}-*"):
            assert not any(password in log.read_text() for password in PASSWORDS), log

    def shell(self, script: str, refused: str = "") -> str:
        print(f"     {time.strftime('%T')} {script.splitlines()[0][:100]}", flush=True)
        env = self.api.env | {"PATH": f"{self.api.env['PATH']}:{os.path.dirname(self.program)}"}
        run = subprocess.run(["bash", "-eo", "pipefail", "-c", SHELL + script], cwd=ROOT, env=env,
                             input="", text=True, capture_output=True, timeout=DEADLINE_S)
        assert (run.returncode != 0) == bool(refused) and refused in run.stderr, run
        return run.stdout

    def craft(self, words: str) -> str:
        return must(self.program, *words.split(), *self.connection, "--timeout", "60")

    def table(self, words: str) -> Any:
        return json.loads(self.craft(f"{words} --format json"))

    def connect(self, servers: str, properties: str) -> None:
        self.connection = ["-b", servers, "--command-config", folder_of({"c": properties}) + "/c"]

    def check_refused(self, words: str, said: str) -> None:
        run = subprocess.run([self.program, *words.split(), *self.connection, "--timeout", "3"],
                             text=True, capture_output=True)
        assert run.returncode == 1 and re.search(said, run.stderr, re.I), run

    def wait(self, condition: Callable[[], Any], what: str) -> None:
        deadline = time.monotonic() + DEADLINE_S
        while not condition():
            self.kubelet.check()
            assert time.monotonic() < deadline and len(self.kubelet.crashes) < 10, (
                what, self.kubelet.crashes)
            time.sleep(1)

    def wait_for_log(self, name: str, text: str) -> None:
        self.wait(lambda: name in self.kubelet.runs
                  and text in self.kubelet.pods[name].container.logged(), f"{name} says {text}")

    def settle(self) -> None:
        """Every pod is ready, and of the newest revision."""
        def is_settled() -> bool:
            sets = self.api.must("GET", f"/apis/apps/v1/{self.kubelet.path}/statefulsets")["items"]
            ready = [pod.metadata["labels"].get("controller-revision-hash")
                     for pod in list(self.kubelet.pods.values())
                     if pod.reported == ("Running", True) and not pod.deleted.is_set()]
            return all(each["status"].get("observedGeneration") == each["metadata"]["generation"]
                       and ready.count(each["status"]["updateRevision"]) == each["spec"]["replicas"]
                       for each in sets)
        self.wait(is_settled, "all pods are ready")

    def voters(self) -> set[str]:
        return {voter["directoryId"] for voter in self.table("quorum status")["voters"]}

    def stop(self, *names: str) -> None:
        """Their successors stay pending until start()."""
        self.kubelet.held |= set(names)
        self.shell(f"kubectl delete pod --now {' '.join(names)}")

    def start(self, *names: str) -> None:
        self.kubelet.held -= set(names)

    def lose_volumes(self, *names: str) -> None:
        self.stop(*names)
        self.shell("kubectl delete pvc " + " ".join(f"data-{name}" for name in names))
        self.shell(f"kubectl delete pod {' '.join(names)}")
        self.start(*names)

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """Writes numbers meanwhile. All must be acknowledged, and all so far read exactly once."""
        producer = subprocess.Popen([self.program, "produce", "numbers", "-K", ":", "--timeout",
                                     "60", *self.connection], stdin=subprocess.PIPE, text=True)
        done = threading.Event()

        def feed() -> None:
            assert producer.stdin is not None
            with producer.stdin as sink:
                while True:
                    sink.writelines(f"{n}:{n}\n" for n in range(self.written, self.written + 50))
                    sink.flush()
                    self.written += 50
                    if done.wait(0.25):
                        return
        threading.Thread(target=feed, daemon=True).start()
        try:
            yield
        except BaseException:
            producer.kill()
            raise
        finally:
            done.set()
        assert producer.wait(DEADLINE_S) == 0
        self.craft("ready --in-sync")
        read = self.craft("consume numbers --from-beginning --until-end").split()
        assert sorted(map(int, read)) == list(range(self.written)), (len(read), self.written)
        assert not self.kubelet.crashes, self.kubelet.crashes
        print(f"     {self.written} records, each read once", flush=True)

    def create_tls_secret(self) -> str:
        """Returns the folder with its files."""
        folder, domain = folder_of({}), f"{self.namespace}.svc"
        names = f"*.craft-controller.{domain},*.craft-broker.{domain},craft-broker.{domain}"
        self.shell(f"""cd {folder}
            craft secure init . --node 'node={names},localhost'
            openssl pkey -in node.pem -out tls.key; openssl x509 -in node.pem -out tls.crt
            kubectl create secret generic tls --from-file tls.key,tls.crt,ca.crt=ca.pem""")
        return folder


def lost_volumes(world: World) -> None:
    with contextlib.closing(Site(world, "plain")) as site:
        site.shell(manual("install"))
        site.settle()
        site.craft("topic create numbers --partitions 6")
        before = site.voters()
        with site.load():
            site.lose_volumes(CONTROLLERS[0], "craft-broker-1")
            site.settle()
        assert len(site.voters()) == 3 and len(site.voters() & before) == 2

        with site.load():
            check_no_majority_with_a_stale_voter(site)
        for lost in CONTROLLERS[1:], CONTROLLERS:
            site.lose_volumes(*lost)
            for name in lost:
                site.wait_for_log(name, "has metadata" if lost == CONTROLLERS else "formatted")
            site.shell("craft ready --timeout 3 --bootstrap-controller craft-controller:9093",
                       refused="craft ready")
            site.shell(manual("pause"))
            site.shell(manual("copy"))
            if lost == CONTROLLERS or "it has more" in site.shell(manual("compare")):
                site.shell(manual("from the broker"))
            site.shell(manual("recover"))
            site.settle()
            with site.load():
                assert len(site.voters()) == 3


def check_no_majority_with_a_stale_voter(site: Site) -> None:
    """Only the first controller still has a topic. The other two must wait for it."""
    current, emptied, stale = CONTROLLERS
    site.stop(stale)
    site.craft("topic create recent")
    site.stop(current)
    site.lose_volumes(emptied)
    site.start(stale)
    site.wait(lambda: all(name in site.kubelet.runs for name in (emptied, stale)), "both start")
    site.shell(f"craft ready --timeout 15 --bootstrap-controller {stale}.craft-controller:9093",
               refused="no controller leads")
    site.start(current)
    site.settle()
    site.craft("ready --topic recent")


def check_disruption_budget(site: Site) -> None:
    def evict(name: str) -> int:
        return site.api.request("POST", f"{site.kubelet.path}/pods/{name}/eviction", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})[0]
    site.kubelet.held.add("craft-broker-0")
    site.wait(lambda: evict("craft-broker-0") == 201, "one eviction is allowed")
    assert evict("craft-broker-1") == 429
    site.wait(lambda: "craft-broker-0" not in site.kubelet.pods, "the eviction")
    site.shell(UPGRADE, refused="pre-upgrade hooks failed")
    site.shell(f"{UPGRADE} --set checkBeforeUpgrade=false")
    site.start("craft-broker-0")
    site.settle()


def check_pages(site: Site) -> None:
    for pod in list(site.kubelet.pods.values()):
        notes = pod.metadata["annotations"]
        get = {"port": notes["prometheus.io/port"], "scheme": notes["prometheus.io/scheme"].upper()}
        assert pod.http_status(get | {"path": "/metrics"}) == 200
        assert site.kubelet.get(f"pods/{pod.name}")["status"]["qosClass"] == "Burstable"
    assert [site.kubelet.pods["craft-broker-0"].http_status(get | {"path": "/"}, host=host)
            for host in ("craft-broker:9404", "console.test", "other.test")] == [200, 200, 403]


def secured_with_updates_and_scaling(world: World) -> None:
    with contextlib.closing(Site(world, "secured")) as site:
        folder = site.create_tls_secret()

        def authenticate(mechanism: str, module: str, user: str, password: str) -> None:
            site.connect("localhost:30092,localhost:30093,localhost:30094",
                         f"security.protocol=SASL_SSL\nssl.truststore.location={folder}/ca.pem\n"
                         f"sasl.mechanism={mechanism}\nsasl.jaas.config=org.apache.kafka.common."
                         f'security.{module} required username="{user}" password="{password}";')
        site.shell("kubectl create secret generic sasl "
                   "--from-literal node=hunter1 --from-literal admin=hunter2")
        site.shell(f"helm install {CHART} --set tlsSecret=tls,saslSecret=sasl,racksFromZones=true "
                   "--set external.type=NodePort,external.host=localhost "
                   "--set 'consoleHosts={console.test}'")
        site.settle()
        check_pages(site)
        authenticate("PLAIN", "plain.PlainLoginModule", "admin", "hunter2")
        assert [broker["rack"] for broker in site.table("broker list")] == ZONES
        site.craft("topic create numbers --partitions 6")
        site.shell("PASSWORD=hunter3; " + manual("user"))
        with site.load():
            old = {pod.uid for pod in site.kubelet.pods.values()}
            site.shell(UPGRADE + """ --set-json 'settings={"message.max.bytes": 2000000}'""")
            site.settle()
            assert not old & {pod.uid for pod in list(site.kubelet.pods.values())}
            assert "2000000" in site.craft("config get broker 0 message.max.bytes")
            check_disruption_budget(site)
        with site.load():
            check_scaling(site)
        authenticate("PLAIN", "plain.PlainLoginModule", "node", "hunter1")
        site.check_refused("topic list", "authentication|password")
        authenticate("SCRAM-SHA-512", "scram.ScramLoginModule", "reports", "hunter3")
        site.check_refused("topic delete numbers", "authoriz")


def check_scaling(site: Site) -> None:
    site.shell(f"{UPGRADE} --set brokers.replicas=5,checkBeforeUpgrade=true")
    site.settle()
    site.craft("config set defaults craft.balancer.disk.percent=100")  # whatever the host's disk
    site.craft("rebalance apply")
    assert all(row["partitions"] > 0 for row in site.table("broker log-dirs 3 4"))
    site.shell(manual("scale"))
    assert [broker["id"] for broker in site.table("broker list")] == [0, 1, 2]
    # Three replicas do not fit on two brokers.
    site.shell(f"{UPGRADE} --set brokers.replicas=2", refused="pre-upgrade hooks failed")
    assert site.shell("kubectl get sts craft-broker -o 'jsonpath={.spec.replicas}'") == "3"


def client_certificates_and_refused_values(world: World) -> None:
    with contextlib.closing(Site(world, "mutual")) as site:
        site.shell("helm install craft packaging/chart", refused="clusterId is required")
        for value, said in (("tlsSecrets=tls", "tlsSecrets"), ("saslSecret=s", "need tlsSecret"),
                            ("external.type=NodePort,external.host=h", "need tlsSecret"),
                            (r"'settings.log\.dirs=/tmp/logs'", "sets log.dirs itself"),
                            ("settings.num.partitions=2", "escape the dots")):
            site.shell(f"helm install {CHART} --set {value}", refused=said)
        site.shell("kubectl apply --dry-run=server --warnings-as-errors "  # of Pod Security
                   "-f packaging/migrate/controllers.yml")
        assert "kind: PodMonitor" in site.shell(
            f"helm template {CHART} --set podMonitor=true,tlsSecret=tls")
        assert "super.users=User:node;User:admin;User:ops" in site.shell(
            f"helm template {CHART} --set tlsSecret=t,saslSecret=s "
            r"--set 'settings.super\.users=User:ops'")
        folder = site.create_tls_secret()
        site.shell(f"helm install {CHART} --set tlsSecret=tls,controllers.replicas=1")
        site.settle()
        for value in "controllers.replicas=3", "saslSecret=sasl", "clusterId=other":
            site.shell(f"{UPGRADE} --set {value}", refused="cannot change")
        server = "craft-broker.mutual.svc:9092"
        anonymous = f"security.protocol=SSL\nssl.truststore.location={folder}/ca.pem\n"
        site.connect(server, f"{anonymous}ssl.keystore.location={folder}/admin.pem")
        site.craft("topic create numbers")
        site.connect(server, anonymous)
        site.check_refused("topic list", "")
        assert any("has shown no certificate" in pod.container.logged()
                   for pod in site.kubelet.pods.values())


def sync(site: Site, values: str, refused: str = "") -> str:
    """Applies the rendered chart in the order of Argo CD; returns what its hooks have logged."""
    def phase(each: Any) -> tuple[int, int]:
        notes = each["metadata"].get("annotations", {})
        hook = notes.get("helm.sh/hook", "")
        return (("post-upgrade" in hook) - ("pre-upgrade" in hook),
                int(notes.get("argocd.argoproj.io/sync-wave", notes.get("helm.sh/hook-weight", 0))))
    rendered = site.shell(f"helm template craft packaging/chart --kubeconfig /dev/null "
                          f"--namespace {site.namespace} {values}")
    objects = [each for each in yaml.safe_load_all(rendered) if each]
    for step in sorted(set(map(phase, objects))):
        wave = [each for each in objects if phase(each) == step]
        path = folder_of({"wave.yml": yaml.safe_dump_all(wave)}) + "/wave.yml"
        if step[0] == 0:
            site.shell(f"kubectl apply -f {path}", refused)
            if refused:
                break
            site.settle()
        else:
            site.shell(f"kubectl delete --ignore-not-found -f {path}; kubectl create -f {path}")
            job = f"/apis/batch/v1/{site.kubelet.path}/jobs/{wave[0]['metadata']['name']}"
            site.wait(lambda: {"succeeded", "failed"} & set(site.api.must("GET", job)["status"]),
                      job)
            assert site.api.must("GET", job)["status"].get("succeeded"), job
    return "".join(log.read_text()
                   for log in Path(site.api.logs).glob(f"{site.namespace}-craft-drain-*"))


def check_new_ca(site: Site, folder: str) -> None:
    def after(script: str, logged: str) -> None:
        pods = [pod for pod in list(site.kubelet.pods.values()) if "subdomain" in pod.spec]
        seen = [len(pod.container.logged()) for pod in pods]
        site.shell(f"""cd {folder}; {script}
            openssl pkey -in node.pem -out tls.key; openssl x509 -in node.pem -out tls.crt
            renew() {{ kubectl create secret generic "$@" --dry-run=client -o yaml |
                kubectl replace -f -; }}
            renew tls --from-file tls.key,tls.crt; renew ca --from-file ca.crt=ca.pem""")
        for pod in pods:
            pod.update_volumes()
        site.wait(lambda: all(re.search(logged, pod.container.logged()[start:])
                              for pod, start in zip(pods, seen)), logged)
        site.craft("ready --brokers 3")
    after("craft secure rotate-ca .", "truststore reloaded .* trusted=2")
    after("craft secure renew .", 'certificates renewed .* issuer="CN=craft ')
    after("craft secure rotate-ca . --finish", "truststore reloaded .* trusted=1")


def rendered_and_applied_as_by_argo_cd_on_openshift(world: World) -> None:
    with contextlib.closing(Site(world, "argo")) as site:
        path = folder_of({"values.yaml": manual("production") + "openshift: true\n"})
        values = f"--values {path}/values.yaml"
        folder = site.create_tls_secret()
        site.shell(f"kubectl create secret generic ca --from-file ca.crt={folder}/ca.pem\n"
                   "kubectl create secret generic sasl "
                   "--from-literal node=hunter1 --from-literal admin=hunter2")
        site.connect("craft-broker.argo.svc:9092",
                     f"security.protocol=SASL_SSL\nssl.truststore.location={folder}/ca.pem\n"
                     "sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security."
                     'plain.PlainLoginModule required username="admin" password="hunter2";')
        assert "first installation" in sync(site, f"{values} --set brokers.replicas=5")
        assert site.shell("kubectl exec craft-broker-0 -- id -u") == "1000680000\n"
        site.craft("topic create numbers --partitions 10")
        check_new_ca(site, folder)
        leaving = sum(row["partitions"] for row in site.table("broker log-dirs 3 4"))
        with site.load():
            log = sync(site, values)
        assert [broker["id"] for broker in site.table("broker list")] == [0, 1, 2]
        assert 0 < sum(map(int, re.findall(r"(\d+) of \1 partitions", log))) <= leaving, log

        sync(site, f"{values} --set controllers.replicas=1", refused="immutable")
        apply = f"NAMESPACE=argo; cd {path}; ln -sfn {ROOT}/packaging .\n" + manual("template")
        site.shell(apply)
        site.shell(f"sed -i 's/^controllers: {{/&replicas: 1, /' {path}/values.yaml\n{apply}",
                   refused="immutable")
        assert site.shell("kubectl get sts craft-controller -o 'jsonpath={.spec.replicas}'") == "3"


def the_usual_values_reach_the_pods(world: World) -> None:
    with contextlib.closing(Site(world, "values")) as site:
        role = {"antiAffinity": "required", "priorityClassName": "high", "image": "craft:next",
                "podLabels": {"tier": "data"}, "podAnnotations": {"prometheus.io/scrape": "false"},
                "affinity": {"nodeAffinity": {}}, "env": [{"name": "A", "value": "b"}],
                "envFrom": [{"secretRef": {"name": "s3"}}],
                "extraVolumes": [{"name": "keytab", "secret": {"secretName": "keytab"}}],
                "extraVolumeMounts": [{"name": "keytab", "mountPath": "/mnt/secrets/keytab"}]}
        path = folder_of({"v": json.dumps({
            "brokers": role, "labels": {"team": "events"}, "podSecurityContext": {"runAsUser": 7},
            "serviceAccount": {"create": True, "annotations": {"role": "arn"}},
            "metricsSecret": "metrics"})})
        made = {(each["kind"], each["metadata"]["name"]): each for each in json.loads(site.shell(
            f"helm template {CHART} --values {path}/v | "
            "kubectl apply --dry-run=server --warnings-as-errors -o json -f -"))["items"]}
        assert all(each["metadata"]["labels"]["team"] == "events" for each in made.values())
        assert made["ServiceAccount", "craft"]["metadata"]["annotations"]["role"] == "arn"
        pod, other = (made["StatefulSet", f"craft-{name}"]["spec"]["template"]
                      for name in ("broker", "controller"))
        spec, [container] = pod["spec"], pod["spec"]["containers"]
        assert pod["metadata"]["labels"] == dict(app="craft-broker", team="events", tier="data")
        assert pod["metadata"]["annotations"]["prometheus.io/scrape"] == "false"
        assert (spec["serviceAccountName"], spec["priorityClassName"], container["image"],
                spec["securityContext"]["runAsUser"]) == ("craft", "high", "craft:next", 7)
        assert "nodeAffinity" in spec["affinity"] and "required" in str(spec["affinity"])
        assert [container["env"][-1:], container["envFrom"], container["volumeMounts"][-1:]] == [
            role["env"], role["envFrom"], role["extraVolumeMounts"]]
        assert not re.search("required|craft:next|keytab", json.dumps(other))
        for each in pod, other:
            assert {"name": "KAFKA_CRAFT_HTTP_METRICS_TOKEN", "valueFrom": {"secretKeyRef": {
                "name": "metrics", "key": "token"}}} in each["spec"]["containers"][0]["env"]
        policy = made["NetworkPolicy", "craft-controller"]["spec"]
        assert policy["podSelector"] == {"matchLabels": {"app": other["metadata"]["labels"]["app"]}}
        own, http = policy["ingress"]
        assert own["from"][0]["podSelector"]["matchExpressions"][0]["values"] == [
            each["metadata"]["labels"]["app"] for each in (other, pod)]
        assert "ports" not in own
        only = "--set networkPolicyHttpFrom[0].namespaceSelector.matchLabels.team=metrics"
        assert ('9404}]\n      from: [{"namespaceSelector":{"matchLabels":{"team":"metrics"}}}]'
                in site.shell(f"helm template {CHART} {only}"))
        assert http == {"ports": [{"port": 9404, "protocol": "TCP"}]}
        assert "NetworkPolicy" not in site.shell(f"helm template {CHART} --set networkPolicy=false")

        old = f"helm template {CHART} --kube-version 1.32.0 --set racksFromZones=true"
        site.shell(old, refused="needs Kubernetes 1.33")
        site.shell(f"{old},zoneLabelByWebhook=true")
        site.shell(f"helm template {CHART} --set labels.app=mine", refused="label app")


def a_release_of_the_previous_chart_is_upgraded(world: World) -> None:
    """With --reuse-values, so without the defaults of newer values."""
    with contextlib.closing(Site(world, "previous")) as site:
        folder = folder_of({})
        site.shell(f"git archive {LAST} packaging/chart | tar -xC {folder}; cd {folder}\n"
                   f"helm install {CHART} --set controllers.replicas=1,brokers.replicas=1")
        site.settle()
        site.shell("IMAGE=craft:next; " + manual("upgrade"))
        site.settle()
        assert site.shell("kubectl get sts -o 'jsonpath={..image}'") == "craft:next craft:next"


main([secured_with_updates_and_scaling, lost_volumes,
      client_certificates_and_refused_values, rendered_and_applied_as_by_argo_cd_on_openshift,
      the_usual_values_reach_the_pods, a_release_of_the_previous_chart_is_upgraded])
