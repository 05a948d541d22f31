"""The Helm chart on a real API server with its controllers. Podman stands in for the kubelet."""
import base64
import http.client
import json
import os
import secrets
import subprocess

import pytest

from lib.server import ROOT
from projects import eventually, from_manual
from tidemark import certificates, programs

CHART = ROOT + "/ops/containers/chart"
REQUIRED = "image=a,hostname=b,secret=c,etcd.urls={http://etcd:2379},etcd.plainHttp=true"
CLIENT_PORTS = {143, 443, 993, 4190, 8443}
DAEMONS = (
    "$ETCD --data-dir etcd",
    "kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 "
    "--advertise-address 192.0.2.1 --service-cluster-ip-range 198.51.100.0/24 "
    "--tls-cert-file server.pem --tls-private-key-file server.key --token-auth-file tokens "
    "--service-account-issuer test --service-account-key-file client.pem "
    "--service-account-signing-key-file client.key",
    "kube-controller-manager --kubeconfig config --secure-port 0 --leader-elect=false "
    "--controllers statefulset,disruption,serviceaccount")
CONFIGURE = """
echo $TOKEN,test,1,system:masters >tokens
kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority ca.pem
kubectl config set-credentials test --token $TOKEN
kubectl config set-context test --cluster test --user test
kubectl config use-context test
"""


class Kubernetes:
    def __init__(self, tools, folder):
        self.folder, self.daemons = folder, []
        self.env = {"PATH": "%s:/usr/bin" % tools, "HOME": str(folder),
                    "KUBECONFIG": str(folder / "config"), "TOKEN": secrets.token_hex(),
                    "ETCD": programs.etcd("etcd")}
        (folder / "ops").symlink_to(ROOT + "/ops")
        certificates.make_missing(str(folder))
        self.shell(CONFIGURE)

    def spawn(self, command):
        with open(self.folder / "log", "a") as log:
            self.daemons.append(subprocess.Popen(
                "exec setpriv --pdeathsig KILL " + command, shell=True, cwd=self.folder,
                env=self.env, stdout=log, stderr=log))

    def shell(self, commands, stdin="", check=True):
        r = subprocess.run(["bash", "-ec", commands], cwd=self.folder, env=self.env, text=True,
                           input=stdin, capture_output=True, timeout=300)
        assert r.returncode == 0 or not check, r.stderr
        return r.stdout + r.stderr * bool(r.returncode)

    def get(self, what):
        return json.loads(self.shell("kubectl get -o json " + what))

    def pods(self):
        return eventually(lambda: len(pods := self.get("pods")["items"]) == 3 and pods)

    def sources(self):
        """Returns the peers that may connect to each open port; None means all."""
        return {port["port"]: rule.get("from") for rule in
                self.get("networkpolicy mail")["spec"]["ingress"] for port in rule["ports"]}


@pytest.fixture
def cluster(tools, engine, tmp_path):
    """The chart is installed as the manual says, under the strictest pod security standard."""
    k = Kubernetes(tools, tmp_path)
    etcd, api_server, controllers = DAEMONS
    try:
        k.spawn(etcd)
        k.spawn(api_server)
        eventually(lambda: k.shell("kubectl get --raw /readyz", check=False) == "ok")
        k.spawn(controllers)
        eventually(lambda: k.get("serviceaccounts")["items"])
        k.shell("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
        k.shell(from_manual(">cluster.key") + from_manual("helm install").split("kubectl exec")[0])
        yield k
    finally:
        for daemon in k.daemons:
            daemon.kill()
            daemon.wait()


def volume_of(k, pod, name):
    """Returns a directory with the owner and the modes that a kubelet gives to the volume."""
    folder = k.folder / ("%s-%s" % (pod["hostname"], name))
    folder.mkdir()
    os.chown(folder, 0, pod["securityContext"]["fsGroup"])
    folder.chmod(0o2775)
    secret, = (volume.get("secret") for volume in pod["volumes"] if volume["name"] == name)
    if secret:
        (folder / "..1").mkdir()
        (folder / "..data").symlink_to("..1")
        for file, data in k.get("secret " + secret["secretName"])["data"].items():
            (folder / file).symlink_to("..data/" + file)
            (folder / file).write_bytes(base64.b64decode(data))
            (folder / file).chmod(secret["defaultMode"])
    return folder


def run_pod(k, engine, pod):
    container, = pod["containers"]
    engine.podman(
        "run", "-d", "--name", pod["hostname"], "--hostname", pod["hostname"], "--network", "pods",
        "--network-alias", "%(hostname)s.%(subdomain)s" % pod, "--cap-drop", "all", "--read-only",
        "--read-only-tmpfs=false", "--user=%(runAsUser)d:%(runAsGroup)d" % pod["securityContext"],
        *("--sysctl=%(name)s=%(value)s" % s for s in pod["securityContext"]["sysctls"]),
        *("--env=%(name)s=%(value)s" % variable for variable in container["env"]),
        *("--volume=%s:%s:%s" % (volume_of(k, pod, m["name"]), m["mountPath"],
                                 "ro" if m.get("readOnly") else "rw")
          for m in container["volumeMounts"]), "localhost/tidemark")


def passes(engine, pod, probe):
    container, = pod["containers"]
    request = container[probe]["httpGet"]
    port, = (p["containerPort"] for p in container["ports"] if p["name"] == request["port"])
    ip = engine.podman("inspect", "--format", "{{.NetworkSettings.Networks.pods.IPAddress}}",
                       pod["hostname"])
    assert ip, "the pod has exited"
    c = http.client.HTTPConnection(ip, port, timeout=60)
    c.request("GET", request["path"])
    return c.getresponse().status == 200


def test_the_policies_close_lmtp_and_allow_one_eviction(cluster):
    labels = cluster.pods()[0]["metadata"]["labels"]
    own = cluster.get("networkpolicy mail")["spec"]["podSelector"]
    assert own["matchLabels"].items() <= labels.items()
    assert cluster.sources() == {**dict.fromkeys(CLIENT_PORTS),
                                 **dict.fromkeys((7143, 7144, 7145), [{"podSelector": own}])}
    assert {p["port"] for p in cluster.get("service mail")["spec"]["ports"]} == CLIENT_PORTS
    rules, = cluster.pods()[0]["spec"]["affinity"]["podAntiAffinity"].values()
    assert rules == [{"topologyKey": "kubernetes.io/hostname", "labelSelector": own}]

    ready = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
    cluster.shell("kubectl patch pod mail-{0,1,2} --subresource status -p '%s'" % json.dumps(ready))
    eventually(lambda: cluster.get("pdb mail")["status"]["disruptionsAllowed"] == 1)
    for pod, answer in ("mail-0", "Success"), ("mail-1", "disruption budget"):
        assert answer in cluster.shell(
            "kubectl create --raw /api/v1/namespaces/default/pods/%s/eviction -f -" % pod,
            json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}),
            check=False)


def test_the_pods_form_a_cluster_and_hand_over(cluster, engine):
    mta = [{"podSelector": {"matchLabels": {"app": "postfix"}}}]
    standby = [{"ipBlock": {"cidr": "203.0.113.7/32"}}]
    cluster.shell("kubectl create secret tls public --cert server.pem --key server.key")
    cluster.shell("helm upgrade mail ops/containers/chart --reuse-values -f -", json.dumps({
        "allow": {"mta": mta, "standby": standby},
        "tlsSecret": "public", "service": {"type": "LoadBalancer"},
        "env": {"TIDEMARKD_MTA_NETWORKS": "postfix", "TIDEMARKD_QUOTA_MESSAGES": 10000000}}))
    assert cluster.sources()[1024] == mta
    port, = cluster.get("service mail-standby")["spec"]["ports"]
    assert cluster.sources()[port["targetPort"]] == standby
    # Only pods that are ready are replaced automatically.
    cluster.shell("kubectl delete statefulset,pods --all; helm rollback mail 2")
    pods = [pod["spec"] for pod in cluster.pods()]

    engine.podman("network", "create", "pods")
    for pod in pods:
        run_pod(cluster, engine, pod)
    engine.podman("run", "-d", "--name", "etcd", "--hostname", "etcd", "--network", "pods",
                  "--env", "MEMBERS=etcd", "localhost/tidemark-etcd")
    for pod in pods:
        for probe in "startupProbe", "livenessProbe", "readinessProbe":
            eventually(lambda: passes(engine, pod, probe))
    settings = engine.podman("exec", "mail-0", "tidemark", "mta", "postfix", "--host", "mail-mta-0")
    for port in cluster.get("service mail-mta-0")["spec"]["ports"]:
        assert "inet:mail-mta-0:%d" % port["port"] in settings

    hook = pods[2]["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
    engine.podman("exec", "mail-2", *hook)
    engine.podman("stop", "--time", "60", "mail-2")
    assert engine.podman("inspect", "--format", "{{.State.ExitCode}}", "mail-2") == "0"
    report = json.loads(engine.podman("exec", "mail-0", "tidemark", "node", "report"))
    assert [n["leads"] for n in report["nodes"] if n["address"].startswith("mail-2")] == [0]


@pytest.mark.parametrize("value, complaint", [
    ("image=", "set image"), ("secret=", "set secret"), ("replicas=2", "at least 3"),
    ("etcd.plainHttp=false", "set either"), ("etcd.tlsSecret=etcd", "set either")])
def test_incomplete_values_are_refused(tools, value, complaint):
    r = subprocess.run([tools / "helm", "template", CHART, "--set", REQUIRED, "--set", value],
                       capture_output=True, text=True)
    assert r.returncode != 0 and complaint in r.stderr


def test_the_chart_passes_lint_with_tls_to_etcd(tools):
    subprocess.run([tools / "helm", "lint", "--strict", CHART, "--set", REQUIRED, "--set",
                    "etcd.plainHttp=false,etcd.tlsSecret=etcd"], check=True)
