"""Nodes whose options differ are reported, and deliver no mail past a filter."""
import json
import subprocess
from pathlib import Path

import pytest

import releases
from lib.clusters import ROOT
from lib.cold_commands import health_problems
from lib.mails import simple_mail
from lib.managesievec import Sieve, needs_worker
from lib.ports import free_ports
from lib.server import binary
from lib.waiting import wait_until

pytestmark = pytest.mark.ci

LIMIT = 90.0  # seconds


def restart_with(cluster, node, lines):
    with Path(cluster.dir, "node%d" % node, "tidemarkd.yaml").open("a") as f:
        print(*lines, sep="\n", file=f)
    cluster.restart(node)
    cluster.wait_healthy()


def assert_warns(cluster, warning):
    def is_shown():
        shown = subprocess.run([ROOT + "/ops/status", "--dir", cluster.dir], env=cluster.env,
                               text=True, capture_output=True)
        return (shown.returncode == 0 and json.loads(shown.stdout)["healthy"] and
                " ".join(shown.stderr.split()).count("warning " + warning) == 1)
    wait_until(lambda: warning in health_problems(cluster.admin(2)), LIMIT)
    wait_until(is_shown, LIMIT)


@needs_worker
def test_a_node_without_sieve_defers_while_another_has_it(make_cluster):
    def deliver(address, node=2):
        with cluster.lmtp(node) as c:
            c.lhlo()
            (rcpt,), (final,) = c.deliver([address], simple_mail())
        return final.code if rcpt.code == 250 else rcpt.code

    def put(user, path, body):
        admin.checked("PUT", "/accounts/%s/%s" % (user.name, path), body)

    cluster = make_cluster(partitions=1)
    port, relay = free_ports(2)
    restart_with(cluster, 3, ["sieve: {enabled: true}",
                              "managesieve: {listen: '127.0.0.1:%d'}" % port,
                              "sending: {relay: 'smtp://127.0.0.1:%d'}" % relay])
    assert_warns(cluster, "sending.relay, sieve.enabled differ: one value on nodes 1, 2; "
                          "another on node 3")
    admin = cluster.admin(3)
    users = filtered, forwarding, away, inactive, back, plain = [
        cluster.account() for _ in range(6)]
    for user in filtered, inactive:
        c = Sieve("127.0.0.1", port)
        assert c.login(user.name, user.password).ok
        c.okay("PUTSCRIPT", "rules", "discard;")
        c.okay("SETACTIVE", "rules" if user is filtered else "")
        c.close()
    put(forwarding, "forwarding", {"to": ["far@outside.example"]})
    put(away, "vacation", {"isEnabled": True})
    put(back, "vacation", {"isEnabled": True, "toDate": "2001-01-01T00:00:00Z"})
    assert [deliver(user.name) for user in users] == [451, 451, 451, 250, 250, 250]
    assert deliver(filtered.name, node=3) == 250
    assert "lacks sieve.enabled" in str(admin.checked("GET", "/accounts/" + filtered.name))

    admin.checked("POST", "/aliases",
                  {"name": "team@example.org", "targets": [plain.name, filtered.name]})
    with cluster.lmtp(2) as c:
        c.lhlo()
        replies, _ = c.deliver(["team@example.org", back.name, filtered.name + "+x"], simple_mail())
    assert [reply.code for reply in replies] == [451, 250, 451]
    assert [len(cluster.connect(1, user, "INBOX").okay("UID FETCH 1:* FLAGS").by_uid())
            for user in (plain, back)] == [1, 2]

    cluster.restart(2)
    assert deliver(filtered.name) == 451
    assert not cluster.connect(1, filtered, "INBOX").okay("UID FETCH 1:* FLAGS").by_uid()

    cluster.wait_healthy()
    cluster.kill(3)
    for user in users:
        wait_until(lambda: deliver(user.name) == 250, LIMIT, step=0.5)
    assert "differ" not in health_problems(cluster.admin(2))

    # After a start, a peer that stays silent is no reason to defer.
    cluster.ops("stop", "--node", 2)
    deferrals = str(cluster.log(2)).count("lacks sieve.enabled")
    cluster.start(2)
    with cluster.lmtp(2) as impatient:
        impatient.lhlo()
        impatient.sock.sendall(b"MAIL FROM:<>\r\nRCPT TO:<%s>\r\n" % filtered.name.encode())
    wait_until(lambda: deliver(filtered.name) == 250, LIMIT)
    assert str(cluster.log(2)).count("lacks sieve.enabled") == deferrals > 0


@pytest.mark.slow
@needs_worker
def test_an_older_node_counts_as_unknown(make_cluster):
    cluster = make_cluster(partitions=1, program=releases.program(10))
    cluster.env["TIDEMARKD"] = binary()
    restart_with(cluster, 2, ["sieve: {enabled: true}"])
    assert "differ" not in health_problems(cluster.admin(2))
    restart_with(cluster, 3, [])
    assert_warns(cluster, "sieve.enabled differs: one value on node 2; another on node 3; "
                          "unknown on node 1")
