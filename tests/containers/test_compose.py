"""Both Compose files, from empty volumes. A start is expensive, so each test has several checks."""
import json
import shutil
import socket
import ssl
import subprocess

import pytest

from engine import HOST
from lib.browser import Browser
from lib.consolec import Console
from lib.consoles import sign_in
from lib.server import ROOT, binary
from projects import (ANN, DOMAIN, PASSWORD, STRANGER, Project, address_of, eventually, from_manual,
                      message, smtp)
from tidemark import certificates

# A debug build plays an earlier release. Its protocol has no DKIM keys, so `finalize` is visible.
EARLIER_IMAGE = """FROM localhost/tidemark
COPY tidemarkd /usr/sbin/
ENV TIDEMARK_PROTOCOL=9
"""


@pytest.fixture
def three(engine, internet, tmp_path):
    return Project(engine, internet, tmp_path, "three-nodes")


def start_earlier_release(p):
    context = p.root / "earlier"
    context.mkdir()
    shutil.copy(binary(), context / "tidemarkd")
    (context / "Containerfile").write_text(EARLIER_IMAGE)
    p.engine.podman("build", "-t", "localhost/tidemark:earlier", context)
    for image in "localhost/tidemark-mta", "localhost/tidemark-etcd":
        p.engine.podman("tag", image, image + ":earlier")
    p.set(TAG="earlier")
    p.up()
    p.add_ann()
    p.receive()


def upgrade(p, *services):
    p.set(TAG="latest")
    commands = from_manual("--force-recreate").removeprefix("podman-compose build")
    p.shell(commands.replace("mail mta", " ".join(services)))
    p.wait_healthy(*services)
    assert all(p.inspect(service, "{{.ImageName}}").endswith(":latest") for service in services)


def check_console(folder):
    with Browser(str(folder)) as browser:
        browser.call("Security.setIgnoreCertificateErrors", ignore=True)
        browser.open("https://127.0.0.1:8443/")
        sign_in(browser, ANN, PASSWORD)
        browser.click("Domains")
        browser.see(DOMAIN)


def check_strangers(p, mta):
    """Through a published port, the test has the address of the network's gateway."""
    for host, port, code in ("127.0.0.1", 25, 554), (p.ip(mta), 10025, 450):
        with smtp(host, port) as c:
            c.ehlo()
            c.mail(ANN)
            assert c.rcpt(STRANGER)[0] == code
    assert p.internet.signer(p.receive(sender=ANN)) is None


def check_new_certificate(p):
    certificates.make_missing(str(p.folder))
    p.shell("mv server.key privkey.pem; mv server.pem fullchain.pem\n" + from_manual("privkey"))
    context = ssl.create_default_context(cafile=p.folder / "ca.pem")

    def verifies(port):
        with socket.create_connection(("127.0.0.1", port), 60) as s:
            context.wrap_socket(s, server_hostname="localhost").close()
        return True
    for port in 443, 465, 993, 8443:
        eventually(lambda: verifies(port))


def test_the_manual_leads_from_nothing_to_a_signed_message(one):
    one.engine.run("bash", "-ec", from_manual(">>.env"), cwd=one.root)
    one.wait_healthy()
    for command in from_manual("domain add").splitlines():
        one.shell(command.replace("exec", "exec -T"), stdin=PASSWORD + "\n")
    one.publish_dns()
    check_console(one.root)
    commands = from_manual("smtps:").replace("-u " + ANN, "-u %s:%s" % (ANN, PASSWORD))
    send, read = commands.strip().rsplit("\n", 1)
    one.shell(send)
    assert "Subject: First" in eventually(lambda: one.shell(read, check=False))
    assert one.internet.signer(one.find("First")[0])[0] == DOMAIN
    assert " 993 mail.example.org." in one.tidemark("domain dns " + DOMAIN)
    one.check_submission()
    one.check_relay()
    check_strangers(one, "mta")
    check_new_certificate(one)


def test_one_node_survives_an_upgrade_kills_and_the_loss_of_its_volume(one):
    start_earlier_release(one)
    one.set(SRS_DOMAIN="srs.example")
    upgrade(one, "mail", "mta")
    one.publish_dns()

    # Mail waits in the queue while the node is down, and while the MTA is replaced.
    one.execute("mta", "postconf defer_transports=lmtp && postfix reload")
    eventually(lambda: one.execute("mta", "postfix status", check=False).returncode == 0)
    with smtp("127.0.0.1") as c:
        c.sendmail(STRANGER, ANN, message(STRANGER, ANN, "queued"))
    assert not one.find("queued")
    old_address = one.ip("mail")
    one.kill("mail", "mta")
    one.shell("podman-compose up -d mta")
    eventually(lambda: one.engine.is_healthy(one.container("mta")))
    one.execute("mta", "postqueue -f")
    one.up("mail")
    assert one.ip("mail") != old_address
    eventually(lambda: one.execute("mta", "postqueue -f") and one.find("queued"))
    one.check_relay()

    # The container restarts if one of its daemons dies.
    one.execute("mta", "kill -KILL $(</var/spool/postfix/pid/master.pid)", check=False)
    eventually(lambda: one.inspect("mta", "{{.RestartCount}}") != "0")
    one.wait_healthy("mta")

    one.back_up()
    one.kill("mail")
    one.engine.podman("volume", "rm", "one-node_data")
    assert "records an installation" in one.shell(
        "timeout 300 podman-compose run --rm --no-deps -T mail start-node 2>&1 || true")
    one.shell(from_manual("mail tidemark restore"))
    one.up("mail")
    one.check_mailbox()
    one.check_submission()

    one.tidemark("domain add srs.example")
    one.tidemark("account forward %s ann@remote.example" % ANN)
    one.receive()
    assert one.internet.received().sender.endswith("=joe@srs.example")


def test_three_nodes_survive_a_kill_and_emptied_volumes(three):
    three.up()
    three.add_ann()
    three.publish_dns()
    token = three.execute("mail-2", "cat /etc/tidemark/secrets/admin-token").stdout.strip()
    console = Console(8443, tls=True).with_token(token)
    for node in range(3):
        three.check_submission(node)
        three.check_relay(node)
    check_strangers(three, "mta-0")
    connect = "timeout 5 bash -c '</dev/tcp/%s/2379'" % three.ip("etcd-0")
    three.execute("mail-0", connect)
    assert three.execute("mta-0", connect, check=False).returncode != 0

    def node_ids():
        return {n["id"] for n in console.get("/cluster")["nodes"] if n["state"] != "removed"}
    before = node_ids()
    three.kill("etcd-1", "mail-1")
    three.receive(2)
    with smtp(address_of(1)) as c:
        c.ehlo()
        assert 451 in (c.mail(STRANGER)[0], c.rcpt(ANN)[0])
    three.engine.podman("volume", "rm", "three-nodes_data-1", "three-nodes_etcd-1")
    three.up("etcd-1", "mail-1")
    eventually(lambda: len(node_ids()) == 3 and node_ids() != before)
    three.check_relay(1)

    # Now both quorums need the replacements.
    three.kill("etcd-0", "mail-0")
    three.receive(1)
    three.check_mailbox(1)
    three.up("etcd-0", "mail-0")

    # An empty etcd member starts while the others are silent.
    three.shell("podman-compose down; podman volume rm three-nodes_etcd-0")
    three.shell("podman-compose up -d etcd-0")
    eventually(lambda: "waiting for a quorum" in three.log("etcd-0"))
    three.up()
    three.receive()
    three.check_mailbox()

    three.back_up()
    three.kill(*three.services)
    three.shell("podman volume rm three-nodes_{etcd,data}-{0,1,2}")
    three.shell(from_manual("--found-cluster"))
    three.wait_healthy(*three.nodes)
    three.check_mailbox(2)


def test_a_standby_follows_through_the_published_port_and_takes_over(one, tmp_path):
    one.up("mail")
    one.add_ann()
    token, = json.loads(one.tidemark("standby token --advertise " + HOST))["tokens"]
    far = Project(one.engine, one.internet, tmp_path / "far", "one-node")
    far.name, far.folder = "far", far.folder.rename(far.folder.with_name("far"))
    far.set(ADMIN_PORT=1444, CONSOLE_PORT=8444, IMAP_PORT=144, IMAPS_PORT=994, JMAP_PORT=444,
            SIEVE_PORT=4191, STANDBY_PORT=7150)
    join = from_manual("--standby join")
    far.shell(join, stdin=token + "\n")
    far.shell("podman-compose up -d mail")
    eventually(lambda: "following" in far.tidemark("standby status", check=False))
    far.shell("podman-compose stop mail")
    assert '"lossless":true' in far.shell(join.replace("join", "switch"))
    far.up("mail")
    assert ANN in far.tidemark("account list")
    assert "retired" in one.shell(
        "podman cp {0}:/etc/tidemark/tls/server.pem .; podman cp {0}:/etc/tidemark/secrets .; "
        "SSL_CERT_FILE=server.pem {1}/ops/standby status --admin https://localhost:1443 "
        "--token secrets/admin-token".format(one.container("mail"), ROOT), check=False)


def test_three_nodes_are_upgraded_one_by_one(three):
    start_earlier_release(three)
    for node in range(3):
        upgrade(three, *("%s-%d" % (kind, node) for kind in ("etcd", "mail", "mta")))
        three.receive(node)
    assert "DKIM1" not in three.tidemark("domain dns " + DOMAIN)
    three.tidemark("node finalize")
    eventually(lambda: "DKIM1" in three.tidemark("domain dns " + DOMAIN))
    three.publish_dns()
    three.check_submission(2)
    three.check_mailbox()


@pytest.mark.parametrize("name", ["one-node", "three-nodes"])
def test_docker_compose_accepts_the_file_and_finds_only_public_ports(tools, name):
    r = subprocess.run([tools / "docker-compose", "-f", "compose.yaml", "-f", "../certbot.yaml",
                        "config", "--format", "json"], text=True,
                       cwd=ROOT + "/ops/containers/" + name, capture_output=True)
    assert (r.returncode, r.stderr) == (0, "")
    services = json.loads(r.stdout)["services"].values()
    ports = [port for service in services for port in service.get("ports", [])]
    assert {port["target"] for port in ports} - {1443} == {
        25, 80, 143, 443, 465, 587, 993, 4190, 7149, 8443}
    assert [port["host_ip"] for port in ports if port["target"] == 1443] == ["127.0.0.1"]
