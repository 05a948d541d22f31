"""What Compose adds to the mail server: backups, spam filtering, imports and certbot."""
import json
import os
import socket
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest

from engine import HOST
from lib.domain_keys import certificate, presented
from lib.imapc import Client, insecure_tls
from projects import ANN, PASSWORD, STRANGER, Project, eventually, from_manual, message, smtp
from tidemark import certificates

# rspamd's test pattern for the action "add header".
SPAM = "YJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X\n"
HOSTS = "mail.example.org", "mail.customer.example"


def check_spam(p: Project) -> None:
    """Spam goes to Junk, and what a user moves there is stored in Redis."""
    words = " ".join(uuid.uuid4().hex[:9] for _ in range(50))
    with smtp("127.0.0.1") as s:
        for subject, text in ("spam", SPAM), ("missed", words):
            s.sendmail(STRANGER, ANN, message(STRANGER, ANN, subject) + text)
    eventually(lambda: p.find("spam", folder="Junk") and p.find("missed"))
    with Client("127.0.0.1", 993, tls=insecure_tls()) as c:
        c.login(ANN, PASSWORD)
        c.select()
        c.okay("MOVE * Junk")
    eventually(lambda: p.execute("mta", "redis-cli hget RS learns_spam").stdout.strip() == "1")


def check_postsrsd(p: Project) -> None:
    pid = p.execute("mta", "grep -lx postsrsd /proc/*/comm; true").stdout.split("/")[2]
    assert " 1024 " in p.execute("mta", "grep 'open files' /proc/%s/limits" % pid).stdout
    p.execute("mta", "kill -STOP " + pid)
    assert not p.engine.is_healthy(p.container("mta"))
    p.execute("mta", "kill -CONT " + pid)
    p.wait_healthy("mta")


def import_maildir(p: Project) -> None:
    maildir = p.root / "vmail" / ANN
    for name in "cur", "new", "tmp":
        (maildir / name).mkdir(parents=True)
    (maildir / "cur/1.a.host:2,S").write_text(message(STRANGER, ANN, "imported"))
    p.shell(from_manual("maildir:").replace("-C /var -c", "-C %s -c" % p.root))
    p.subjects.append("imported")


def test_from_nothing_to_a_restored_off_site_copy(one: Project) -> None:
    far = one.root / "far"
    far.mkdir()
    os.chown(far, 10001, 10001)
    one.mount("mail", "%s:/far" % far)
    one.set(BACKUP_MINUTES=1, SRS_DOMAIN="srs.example")
    one.engine.run("bash", "-ec", from_manual(">>.env"), cwd=one.root)
    one.wait_healthy()
    for service in one.services:
        assert one.inspect(service, "{{.HostConfig.LogConfig.Size}}").endswith("MB")
    one.add_ann()
    import_maildir(one)
    (one.folder / "offsite.env").write_text("RESTIC_REPOSITORY=/far/r\nRESTIC_PASSWORD=a$b c\n")
    one.shell(from_manual("offsite init"))
    check_postsrsd(one)
    one.receive()

    def newest_copy() -> int:
        return int(one.execute("mail", "cat /var/lib/tidemark/mail/offsite || echo 0").stdout)
    received = int(one.execute("mail", "date +%s").stdout)
    check_spam(one)
    eventually(lambda: newest_copy() > received)

    one.kill(*one.services)
    one.engine.podman("volume", "rm", "--all")
    one.shell(from_manual("offsite restore") + from_manual("mail tidemark restore"))
    one.up("mail")
    one.check_mailbox()


@pytest.fixture
def pebble(one: Project) -> Iterator[Path]:
    """Returns the directory of the certificate with which Pebble serves its API."""
    folder = one.root / "pebble"
    certificates.make_missing(str(folder), [HOST])
    (folder / "ca.pem").chmod(0o644)
    (folder / "config").write_text(json.dumps({"pebble": {
        "listenAddress": HOST + ":14000", "httpPort": 80, "tlsPort": 443,
        "certificate": "server.pem", "privateKey": "server.key"}}))
    one.internet.publish("".join("%s. 60 IN A %s\n" % (host, HOST) for host in HOSTS))
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "pebble", "-config", "config",
                           "-dnsserver", HOST + ":53"], cwd=folder,
                          env={"PATH": "/usr/bin", "PEBBLE_VA_NOSLEEP": "1",
                               "PEBBLE_WFE_NONCEREJECT": "0"}) as process:
        try:
            eventually(lambda: socket.create_connection((HOST, 14000)).close() is None)
            yield folder
        finally:
            process.kill()


def issued(p: Project, name: str) -> str:
    return p.execute("certbot", "cat /etc/letsencrypt/live/%s/cert.pem" % name, check=False).stdout


def wait_until_presented(pem: str, host: str) -> None:
    for port in 443, 465, 993, 8443:
        eventually(lambda: presented(port, host) == pem)


def test_certbot_gets_and_renews_certificates(one: Project, pebble: Path) -> None:
    own, customer = HOSTS
    one.set(MAIL_HOSTNAME=own, POSTMASTER=ANN, ACME_SERVER="https://%s:14000/dir" % HOST)
    one.up()
    one.mount("certbot", "%s/ca.pem:/etc/ssl/certs/ca-certificates.crt:ro" % pebble)
    one.shell(from_manual("certbot.yaml"))
    first = eventually(lambda: issued(one, "server"))
    wait_until_presented(first, own)
    eventually(lambda: "next check is in 12h" in one.log("certbot"))

    one.tidemark("domain add customer.example")
    one.shell(from_manual("certbot certonly"))
    wait_until_presented(issued(one, customer), customer)

    # The customer's renewal falls into an outage of the node, and arrives at the next check.
    one.kill("mail")
    one.execute("certbot", "certbot renew --force-renewal --no-random-sleep-on-renew")
    one.up("mail")
    assert issued(one, "server") != first
    assert presented(993, customer) != issued(one, customer)
    one.engine.podman("restart", one.container("certbot"))
    wait_until_presented(issued(one, "server"), own)
    wait_until_presented(issued(one, customer), customer)

    bad = certificate(own)["key"] + certificate(own)["certificate"]
    refused = one.execute("mail", "install-certificate", stdin=bad, check=False)
    assert refused.returncode == 1 and "does not belong" in refused.stderr
