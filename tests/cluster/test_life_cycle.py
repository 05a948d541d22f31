"""A cluster in containers: one start command (D6), empty volumes (D7), and the admin API alone."""
import base64
import http.client
import json
import os
import shutil
import signal
import socket
import uuid

import pytest

from lib.imapc import Lit
from lib.server import with_hooks
from lib.waiting import let_time_pass, wait_until
from loads import STALL_LIMIT, Tally
from pods import ETCD, TOKEN, Pods, private_network
from tidemark import programs
from tidemark.cluster.etcds import Etcds
from tidemark.etcd import Etcd

pytestmark = pytest.mark.ci

REFUSED = 78
ALONE = {"cluster_initial_peers": "mail-0.mail"}
STANDALONE = {"cluster_" + option: ""
              for option in ("bind", "key", "etcd", "etcd_plain_http", "initial_peers")}


@pytest.fixture
def pods(tmp_path):
    with private_network():
        made = Pods(tmp_path)
        yield made
        made.end()


def mailbox(pods, pod):
    with pods.imap(pod) as c:
        return (c.select().codes()["UIDVALIDITY"],
                c.okay("FETCH 1:* BODY.PEEK[]").one("FETCH").raw)


def with_mail(pods, **options):
    """Starts three nodes simultaneously, and returns the state of a mailbox."""
    pods.start_etcd()
    pods.start(0, 1, 2, **options)
    pods.wait_whole(1, 2, 3)
    pods.admin(0).add("ann", "a long password")
    with pods.imap(1) as c:
        c.okay("APPEND INBOX ", Lit(b"Subject: kept\r\n\r\ntext\r\n"))
    return mailbox(pods, 2)


def succeeds(done):
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.slow
def test_a_failover_on_a_stock_etcd(pods):
    pods.partitions = 16
    with_mail(pods)
    let_time_pass(30, "the watches have been silent several times")
    leader = pods.nodes(0)[pods.admin(0).checked("GET", "/cluster/owner/ann")["leader"]]
    pod = int(leader["address"].removeprefix("mail-")[0])
    tally = Tally(pods.imap((pod + 1) % 3))
    tally.wait_for_more()
    pods.kill(pod)
    tally.wait_for_more()
    tally.end()
    print("longest stall %.2f s" % tally.longest)
    assert tally.longest < STALL_LIMIT


def test_founding_waits_for_etcd_and_for_every_peer(pods):
    pods.start(0, 1)
    pods.wait_log(0, "etcd does not answer")
    pods.start_etcd()
    pods.wait_log(0, "mail-2.mail:7143 is not reachable")
    pods.start(2, cluster_initial_peers="mail-0.mail mail-2.mail")
    pods.wait_log(0, "mail-2.mail:7143 has a different cluster key or different")
    pods.stop(2)
    assert not pods.etcd.below("/tidemark/")
    pods.start(2)
    pods.wait_whole(1, 2, 3)
    pods.start(3, cluster_initial_peers="mail-3.mail")
    pods.wait_log(3, "etcd is not empty")
    pods.stop(3)
    pods.start(3, cluster_advertise="mail-1.mail")
    pods.wait_log(3, "a process still answers there")
    assert set(pods.nodes(0)) == {1, 2, 3}


@pytest.mark.parametrize("point, loses_volume", [
    ("setup.rows", False),
    pytest.param("setup.rows", True, marks=pytest.mark.slow),
    pytest.param("setup.identity", False, marks=pytest.mark.slow)])
def test_founding_survives_a_crash(pods, point, loses_volume):
    if not with_hooks():
        pytest.skip("this build has no crash points")
    pods.start_etcd()
    pods.start(0, env={"TIDEMARK_CRASH_AT": point + ":1"})
    pods.start(1, env={"TIDEMARK_CRASH_AT": "setup.claimed:1"})
    pods.start(2)
    assert pods.processes[0].wait(120) != 0
    if loses_volume:
        pods.empty(0)
    pods.start(0)
    assert pods.processes[1].wait(120) != 0
    pods.start(1)
    pods.wait_whole(1, 2, 3)


@pytest.mark.slow
def test_a_node_finds_its_cluster_among_others_over_tls(pods):
    etcds = Etcds(str(pods.folder / "tls"))
    etcds.set_up(3379, 1, "token")
    pods.spawn("etcd", [programs.etcd("etcd"),
                        *(pods.folder / "tls/1/arguments").read_text().splitlines()], {})
    tls = dict(ALONE, cluster_etcd=etcds.url(1), cluster_etcd_plain_http="",
               cluster_etcd_ca=etcds.folder + "/ca.pem",
               cluster_etcd_key=etcds.folder + "/client.key",
               cluster_etcd_cert=etcds.folder + "/client.pem")
    pods.start(0, **tls)
    pods.wait_whole(1)
    other = "/tidemark/%s/" % uuid.UUID(int=0)
    Etcd([etcds.url(1)], etcds.folder, 60).put_all(
        [(other + "meta", "{}"), *((other + "part/%05d" % p, "{}") for p in range(1500))])
    pods.start(1, **tls)
    pods.wait_whole(1, 2)


def test_a_wiped_etcd_founds_nothing_while_one_peer_has_data(pods):
    before = with_mail(pods)
    pods.empty("etcd", 0, 1)
    pods.start_etcd()
    pods.start(0, 1)
    pods.wait_log(0, "mail-2.mail:7143 does not answer that it is empty")
    wait_until(lambda: pods.view(2)["coordinator"]["health"] == "stopped", step=0.2)
    assert "--accept-loss" in pods.node_command(2, "recover", "--etcd", ETCD).stderr
    assert not pods.etcd.below("/tidemark/")
    succeeds(pods.node_command(2, "recover", "--etcd", ETCD, "--accept-loss"))
    pods.wait_whole(3, 4, 5)
    after = mailbox(pods, 0)
    assert after[0] != before[0] and after[1] == before[1]


@pytest.mark.slow
def test_a_wiped_etcd_is_recovered_from_reports_without_a_loss(pods):
    before = with_mail(pods)
    assert "has not found etcd wiped" in pods.node_command(0, "recover", "--etcd", ETCD).stderr
    pods.empty("etcd")
    pods.kill(0, 1, 2)
    pods.start_etcd()
    pods.start(0, 1, 2)
    reports = [pods.folder / ("report%d" % pod) for pod in range(3)]
    for pod, report in enumerate(reports):
        wait_until(lambda: pods.view(pod).get("coordinator", {}).get("health") == "stopped")
        report.write_text(succeeds(pods.node_command(pod, "report")))
    assert "if etcd has lost its data" in pods.node_command(0, "status").stderr
    succeeds(pods.node_command(0, "recover", "--etcd", ETCD, *reports[1:]))
    pods.wait_whole(1, 2, 3)
    assert mailbox(pods, 1) == before


@pytest.mark.slow
def test_only_an_operator_founds_a_cluster_from_restored_data(pods):
    def run(*arguments, **options):
        pods.start(1, arguments=arguments, **options)
        return pods.processes[1].wait(120)
    assert run("--found-cluster") == 1 and "not the data directory" in pods.log(1)
    before = with_mail(pods)
    pods.stop(1)
    pods.empty("etcd", 0, 2)
    pods.start_etcd()
    assert run("--found-cluster") == 1 and "was part of a cluster" in pods.log(1)
    assert run("--restored", **STANDALONE) == 0
    pods.start(0, 2)
    assert run() == 1 and "--found-cluster" in pods.log(1)
    assert run("--found-cluster", **ALONE) == 1 and "not in cluster.initial-peers" in pods.log(1)
    assert not pods.etcd.below("/tidemark/")
    assert run("--found-cluster") == 0
    assert run("--found-cluster") == 1 and "etcd is not empty" in pods.log(1)
    pods.start(1)
    pods.wait_whole(1, 2, 3)
    after = mailbox(pods, 0)
    assert after[0] != before[0] and after[1] == before[1]


def test_a_container_reports_that_its_backups_have_ceased(pods):
    def health():
        pods.start(0, **STANDALONE)
        wait_until(lambda: pods.view(0).get("ready"))
        found = str(pods.admin(0).checked("GET", "/cluster/health"))
        pods.stop(0)
        return found
    assert "there is no backup" in health()
    (pods.volume(0) / "copied").touch()
    assert "tidemark backup" not in health()
    os.utime(pods.volume(0) / "copied", (1e9, 1e9))
    assert "the hourly job that runs `tidemark backup`" in health()


def test_an_empty_volume_replaces_its_node(pods):
    before = with_mail(pods)
    pods.empty(0)
    pods.set_host("mail-0.mail", "192.0.2.20")
    pods.start(0)
    wait_until(lambda: set(pods.nodes(1)) == {2, 3, 4}, step=0.1)
    assert pods.nodes(1)[4]["holds"] == 3
    pods.wait_whole(2, 3, 4)
    assert mailbox(pods, 0) == before
    pods.put_back(0)
    pods.start(0)
    assert pods.processes[0].wait(120) == REFUSED
    assert "with an empty data directory" in pods.log(0)


@pytest.mark.slow
def test_two_empty_volumes_are_filled_from_the_third(pods):
    pods.partitions = 256
    before = with_mail(pods)
    pods.empty(0, 1)
    pods.start(0, 1)
    pods.wait_whole(3, 4, 5)
    assert mailbox(pods, 0) == before


@pytest.mark.slow
def test_a_crashed_survivor_waits_for_the_operator(pods):
    before = with_mail(pods)
    pods.kill(0, 1, 2)
    pods.empty(0, 1)
    pods.start(0, 1, 2)
    wait_until(lambda: sum("awaited" in p for p in pods.view(2).get("partitions", [])) == 3,
               step=0.2)
    assert {1, 2} < set(pods.nodes(2))
    for lost in "1", "2":
        succeeds(pods.node_command(2, "remove", "--lost", lost))
    pods.wait_whole(3, 4, 5)
    after = mailbox(pods, 0)
    assert after[0] != before[0] and after[1] == before[1]


def test_three_empty_volumes_wait_for_the_old_disks(pods):
    before = with_mail(pods)
    pods.empty(0, 1, 2)
    pods.start(0, 1, 2)
    wait_until(lambda: any("now decides" in pods.log(pod).partition("replaces=")[2]
                           for pod in range(3)), step=0.2)
    wait_until(lambda: pods.node_command(0, "status").stderr.count("containers.md") == 3, step=1)
    assert set(pods.nodes(0)) == {1, 2, 3, 4, 5, 6} and not pods.view(0)["ready"]
    stays = pods.view(2)["node"]
    pods.put_back(0, 1)
    pods.start(0, 1)
    pods.wait_whole(1, 2, stays)
    assert mailbox(pods, 2) == before


def test_the_admin_api_is_enough_to_manage_nodes(pods):
    before = with_mail(pods, env={"TIDEMARK_PROTOCOL": "9"})
    pods.kill(0, 1, 2)
    pods.start(0, 1, 2, 3)
    pods.wait_whole(1, 2, 3, 4)
    succeeds(pods.node_command(0, "finalize"))
    wait_until(lambda: pods.view(1)["coordinator"]["protocol"] > 9)
    assert "no node 9" in pods.node_command(0, "drain", "--node", "9").stderr
    assert "drain it first" in pods.node_command(0, "remove", "--node", "2").stderr
    succeeds(pods.node_command(0, "drain", "--node", "2"))
    succeeds(pods.node_command(0, "remove", "--node", "2"))
    assert pods.processes[1].wait(120) == REFUSED
    wait_until(lambda: pods.node_command(3, "status").returncode == 0, step=1)
    pods.kill(2)
    wait_until(lambda: "pod or process of node 3" in str(
        pods.admin(0).checked("GET", "/cluster/health")), step=0.5)
    advice = pods.node_command(0, "status").stderr
    assert "pod or process of node 3" in advice
    assert not any(word in advice for word in ("systemctl", "journalctl", "node restart"))
    succeeds(pods.node_command(0, "remove", "--lost", "3"))
    assert mailbox(pods, 3) == before


def request(source, port, path, headers, body=None):
    c = http.client.HTTPConnection("192.0.2.10", port, 60, (source, 0))
    try:
        c.request("POST" if body else "GET", path, body and json.dumps(body), {
            "Content-Type": "application/json", "X-Tidemark-Console": "1",
            "X-Forwarded-For": "127.0.0.1", "X-Forwarded-Proto": "https", **headers})
        return c.getresponse()
    finally:
        c.close()


def is_admitted_as_mta(source):
    with socket.create_connection(("192.0.2.10", 7151), 60, (source, 0)) as s:
        return s.recv(100) != b""


def test_an_ingress_an_mta_and_plain_etcd_get_only_their_own_rights(pods):
    ingress, other = "192.0.2.50", "192.0.2.51"
    pods.set_host("postfix", "192.0.2.60", "192.0.2.61")
    pods.start_etcd()
    pods.start(0, **ALONE, proxy_ingress=ingress, console_listen="*:1081", jmap_listen="*:8080",
               mta_sasl="*:7151", mta_networks="missing, postfix", env={"RESOLV_MULTI": "on"})
    pods.wait_whole(1)
    pods.wait_log(0, "port=7151")
    pods.admin(0).add("ann", "a long password")
    basic = {"Authorization": "Basic " + base64.b64encode(b"ann:a long password").decode()}
    assert request(ingress, 8080, "/.well-known/jmap", basic).status == 200
    assert request(other, 8080, "/.well-known/jmap", basic).status == 403
    assert request(other, 1081, "/api/session", {}, {"token": TOKEN}).status == 403
    assert request(ingress, 1081, "/api/accounts", {}).status == 401
    signed_in = request(ingress, 1081, "/api/session", {}, {"token": TOKEN})
    cookie = {"Cookie": signed_in.getheader("Set-Cookie").partition(";")[0]}
    assert request(ingress, 1081, "/api/accounts", cookie).status == 200

    # The secret in etcd is not enough to make a cookie: it also depends on the cluster key.
    (pods.folder / "key").write_text("2 " + "cd" * 32)
    pods.processes[0].send_signal(signal.SIGHUP)
    wait_until(lambda: request(ingress, 1081, "/api/accounts", cookie).status == 401)

    wait_until(lambda: is_admitted_as_mta("192.0.2.60") and is_admitted_as_mta("192.0.2.61"))
    assert not is_admitted_as_mta(ingress)
    pods.set_host("postfix", "192.0.2.62")
    wait_until(lambda: is_admitted_as_mta("192.0.2.62"), step=0.2)
    assert not is_admitted_as_mta("192.0.2.60")
    pods.set_host("postfix")
    wait_until(lambda: not is_admitted_as_mta("192.0.2.62"), step=0.2)
    pods.stop(0)


def test_a_recorded_node_rejoins_empty_but_creates_no_empty_cluster(pods):
    def start(*numbers, **more):
        for n in numbers:
            pods.start(n, installation_record=pods.folder / ("record-%d" % n), **more)
    pods.start_etcd()
    start(0, 1, 2)
    pods.wait_whole(1, 2, 3)
    pods.empty(2)
    start(2)
    pods.wait_whole(1, 2, 4)
    assert (pods.folder / "record-2").read_text().endswith("node 4\nrole cluster\n")

    pods.kill(0, 1, 2, "etcd")
    for name in 0, 1, 2, "etcd":
        shutil.rmtree(pods.volume(name))
    pods.start_etcd()
    start(0, 1, 2)
    for n in range(3):
        pods.wait_log(n, "--forget-installation")
        pods.stop(n)
        start(n, arguments=["--forget-installation"])
        assert pods.processes[n].wait(120) == 0
    start(0, 1, 2)
    pods.wait_whole(1, 2, 3)
