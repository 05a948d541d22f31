"""A node notices that the machine of a removed node has taken over too. That machine is only an
etcd here; test_two_machines.py has real ones."""
import concurrent.futures
import json
import os
import shutil
import subprocess
from types import SimpleNamespace

import pytest

from lib.browser import Browser
from lib.consoles import open_as_operator
from lib.ports import free_ports
from lib.standbys import run_command
from lib.waiting import wait_until
from tidemark import programs
from tidemark.certificates import make_certificate
from tidemark.etcd import Etcd
from tidemark.etcd_arguments import arguments
from tidemark.messages import Trouble
from tidemark.node import rejoin

pytestmark = pytest.mark.ci

OTHER = "127.0.0.2"
PROBLEM = "both this machine and %s have taken over" % OTHER


@pytest.fixture
def pair(make_cluster, tmp_path):
    """A cluster, and another etcd with the same port and CA."""
    cluster, folder = make_cluster(nodes=2, partitions=2), str(tmp_path)
    for name in ("ca.pem", "ca.key", "client.pem", "client.key"):
        shutil.copy(os.path.join(cluster.dir, "etcd", name), folder)
    make_certificate(folder, "server", [OTHER, "127.0.0.1"])
    client, peer = ("https://%s:%s" % (OTHER, port)
                    for port in (cluster.etcd().urls[0].rpartition(":")[2], *free_ports(1)))
    words = arguments(folder, "other", folder + "/data", (client, peer), "other=" + peer, "other")
    with subprocess.Popen([programs.etcd("etcd"), *words], env={}) as process:
        try:
            other = Etcd([client], folder)
            wait_until(other.is_there, step=0.2)
            yield cluster, other
        finally:
            process.kill()


def take_over_on_both(cluster, other):
    """Makes each etcd list the other machine as removed. Returns the key and the value that undo
    this in `other`."""
    admin, own = cluster.admin(1), cluster.etcd()
    prefix = "/tidemark/%s/" % admin.checked("GET", "/status")["cluster"]
    row = json.loads(own.get(prefix + "node/1"))
    removed = row | {"state": "removed"}
    own.put(prefix + "meta", json.dumps(json.loads(own.get(prefix + "meta")) | {"recovered": 1}))
    own.put(prefix + "node/9", json.dumps(removed | {"address": OTHER + ":1,2,3"}))
    other.put(prefix + "node/1", json.dumps(removed))
    wait_until(lambda: admin.metrics()["tidemark_double_takeover"] == 1, step=0.2)
    return prefix + "node/1", json.dumps(row)


def test_health_status_and_metrics_report_a_double_takeover(pair):
    cluster, other = pair
    admin = cluster.admin(1)
    key, value = take_over_on_both(cluster, other)
    assert (PROBLEM, "problem") in [(p["what"], p["severity"])
                                    for p in admin.checked("GET", "/cluster/health")["problems"]]
    assert PROBLEM in run_command(admin, "status", "--json").stdout
    other.put(key, value)
    wait_until(lambda: admin.metrics()["tidemark_double_takeover"] == 0, step=0.2)


@pytest.mark.slow
def test_the_console_shows_a_double_takeover(pair, tmp_path_factory):
    cluster, other = pair
    take_over_on_both(cluster, other)
    with Browser(tmp_path_factory.mktemp("browser")) as browser:
        open_as_operator(browser, cluster)
        browser.see(PROBLEM[0].upper() + PROBLEM[1:])
        assert browser.errors == []


def test_exactly_one_of_two_concurrent_requests_gets_consent(pair, monkeypatch):
    hosts, etcds = {1: "127.0.0.1", 2: OTHER}, (pair[0].etcd(), pair[1])
    by_url = dict(zip(map(rejoin.client_url, hosts.values()), etcds))
    monkeypatch.setattr(rejoin, "is_listening", lambda *_: True)
    monkeypatch.setattr(rejoin, "node_rows", lambda *_, **__: {
        number: {"address": host + ":1,2,3"} for number, host in hosts.items()})

    def gets_consent(number, uuid):
        machine = SimpleNamespace(address=lambda: hosts[number], uuid=lambda: uuid)
        try:
            rejoin.get_consent(SimpleNamespace(machine=machine, etcd=lambda urls: by_url[urls[0]]),
                               number, hosts[3 - number])
        except Trouble:
            return False
        return True
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for uuid in "abcdefgh":
            assert sum(pool.map(gets_consent, hosts, (uuid, uuid))) == 1
    assert gets_consent(1, "late") and gets_consent(1, "late")
    by_url[rejoin.client_url(hosts[1])] = etcds[1]  # Machine 1 has joined the other's etcd.
    assert not gets_consent(2, "late")
