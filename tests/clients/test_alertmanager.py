"""ops/monitoring/alertmanager.yml: one cause sends one notification, and hides no other cause. The
advice of an alert finds the cause in the log."""
import json
import os
import re
import subprocess
import urllib.request

import pytest
import yaml

from lib import http_users, imapc
from lib.jmap_sender import new_sender, serve_sending
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.ports import free_ports
from lib.server import ROOT
from lib.smtp_relay import Relay
from lib.waiting import wait_until
from monitoring import ALERTS, FOLDER, tool

CONFIG = os.path.join(FOLDER, "alertmanager.yml")
PACKAGE = "prometheus-alertmanager"
# Log messages in the advice that take too long to cause, and the files that log them.
RARE_MESSAGES = {"memory limit reached": "storage/base/memory_budget.c",
                 "erasure is delayed": "storage/erase/eraser.c",
                 "a push service did not accept a message": "server/push/push_sender.c"}

pytestmark = pytest.mark.tidemark_only


def rules():
    with open(ALERTS) as f:
        return {r["alert"].removeprefix("Tidemark"): r
                for r in yaml.safe_load(f)["groups"][0]["rules"] if "alert" in r}


# The alerts that a failure raises, as NAME or NAME@NODE, and those of them that notify.
FAILURES = {
    "dead-node": ("NodeDown@c NodesCutOff@a NodesCutOff@b CopiesMissing@a CopiesMissing@b "
                  "EtcdShortOfMembers@a MailDeferred", "NodeDown@c"),
    "isolated-node": ("NodesCutOff@a NodesCutOff@c PartitionWithoutLeader@c EtcdAway@c "
                      "MailDeferred LoginsUnavailable CopiesMissing@a ErasureOverdue@c "
                      "ClientMemoryShort@c",
                      "NodesCutOff@a NodesCutOff@c PartitionWithoutLeader@c"),
    "bad-link": ("LinkBad NodesCutOff@a NodesCutOff@b PortBlocked@a EtcdShortOfMembers@a",
                 "LinkBad"),
    "bad-link-without-leader": ("LinkBad NodesCutOff@a PartitionWithoutLeader@a",
                                "LinkBad PartitionWithoutLeader@a"),
    "slow-node": ("NodeSlow SlowDisk@c CopiesMissing@a CopiesMissing@b", "NodeSlow"),
    "full-disk": ("DiskFull@a DiskAlmostFull@a DiskFillsUp@a BackupOld@a MailDeferred "
                  "ErasureOverdue@a", "DiskFull@a"),
    "stopped-replica": ("CopyDamaged@a DataDamaged@a ScrubOverdue@a ErasureOverdue@a "
                        "CopiesMissing@b", "CopyDamaged@a"),
    "damaged-message": ("DataDamaged@a ScrubOverdue@a ErasureOverdue@a", "DataDamaged@a"),
    "lost-message": ("MessagesLost@a DataDamaged@a", "MessagesLost@a"),
    "no-memory": ("ClientMemoryShort@a MailDeferred", "MailDeferred"),
    "other-nodes": ("CopyDamaged@a DataDamaged@b ScrubOverdue@c ErasureOverdue@c "
                    "ClientMemoryShort@a",) * 2,
    "object-store": ("ColdReadsFailing@a ColdHeartbeatOld@b ColdBacklog@a ColdExpiredPacks@c",
                     "ColdReadsFailing@a"),
    "no-etcd": ("EtcdAway@a EtcdShortOfMembers@a", "EtcdAway@a"),
    "password-server": ("PasswordServerDown LoginsUnavailable MailDeferred", "PasswordServerDown"),
    "relay": ("RelayUnavailable MailDeferred", "RelayUnavailable"),
    "wrong-domains": ("AllMailRefused ManyUnknownRecipients MailRefused", "AllMailRefused"),
    "several-causes": ("NodeDown@c DiskFull@a DiskAlmostFull@b PartitionWithoutLeader@a "
                       "PasswordServerDown",) * 2,
    "another-cluster": ("NodesCutOff@a",) * 2,
}


def with_templates(program):
    """Returns the command that starts Alertmanager. Debian's build reads its templates from
    /usr/share, so an unpacked one needs a mount namespace."""
    if program.startswith("/usr/"):
        return [program]
    share = os.path.join(os.path.dirname(os.path.dirname(program)), "share")
    start = ["unshare", "--map-root-user", "--mount", "sh", "-c",
             'mount --bind "$0" /usr/share && exec "$@"', share]
    if subprocess.run([*start, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        pytest.skip("mount namespaces are not available")
    return [*start, program]


@pytest.fixture
def alertmanager(tmp_path):
    """The URL of an Alertmanager with the shipped configuration."""
    address = "127.0.0.1:%d" % free_ports(1)[0]
    p = subprocess.Popen([*with_templates(tool(PACKAGE, PACKAGE)), "--config.file=" + CONFIG,
                          "--storage.path=%s" % tmp_path, "--cluster.listen-address=",
                          "--web.listen-address=" + address],
                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    yield "http://" + address
    p.terminate()
    p.wait(30)


def test_one_cause_notifies_once(alertmanager):
    def labels(job, alert):
        name, _, node = alert.partition("@")
        return {"alertname": "Tidemark" + name, "job": job, "test": alert, **known[name]["labels"],
                **({"instance": node} if node else {})}

    def is_posted():
        request = urllib.request.Request(alertmanager + "/api/v2/alerts",
                                         json.dumps(alerts).encode(),
                                         {"Content-Type": "application/json"})
        try:
            return urllib.request.urlopen(request, timeout=30).status == 200
        except OSError:
            return False

    def unmuted():
        found = subprocess.run([tool("amtool", PACKAGE), "--alertmanager.url=" + alertmanager,
                                "alert", "query", "-o", "json"], capture_output=True, check=True)
        return {(a["labels"]["job"], a["labels"]["test"]) for a in json.loads(found.stdout)}

    known = rules()
    alerts = [{"labels": labels(job, alert)} for job, (raised, _) in FAILURES.items()
              for alert in raised.split()]
    wait_until(is_posted)
    wanted = {(job, alert) for job, (_, left) in FAILURES.items() for alert in left.split()}
    wait_until(lambda: unmuted() == wanted)


def test_each_problem_that_an_alert_names_has_an_alert_and_a_rule():
    with open(CONFIG) as f:
        inhibitions = yaml.safe_load(f)["inhibit_rules"]
    labels = [r["labels"] for r in rules().values()]
    for key in "covered_by", "covered_on_node_by":
        for problem in {p for one in labels for p in one.get(key, "").split()}:
            assert any(one.get("problem") == problem for one in labels), problem
            assert any(r["source_matchers"] == ['problem="%s"' % problem]
                       and r["target_matchers"][0].startswith(key + "=~")
                       for r in inhibitions), (key, problem)


def test_failures_are_counted_and_the_advice_finds_them_in_the_log():
    passwords = http_users.Service()
    s = serve_sending(Relay(), more='users: {url: "%s/"}\n' % passwords.url)  # the relay is down
    passwords.close()
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("lmtp: {", "lmtp: {over-quota: defer, "))
    try:
        s.start()
        joe = new_sender(s, "joe")
        joe.send()
        s.admin.checked("PUT", "/accounts/joe/sending", {"day": 1})
        joe.send(b"From: $me\r\nTo: ann@example.com, eva@example.com\r\n\r\n")
        s.admin.checked("PUT", "/accounts/joe/quota", {"messages": 1})
        with Lmtp(s.host, s.ports["lmtp"]) as m:
            m.lhlo()
            m.deliver(["joe@example.org"], simple_mail())
            m.okay("MAIL FROM:<ann@example.com>")
            assert m.cmd("RCPT TO:<joe@forgotten.example>").code == 550
        with imapc.Client(s.host, s.ports["imap"]) as c:
            assert c.cmd("LOGIN ann pw").no
        metrics = s.admin.metrics()
        for name in ('lmtp_deliveries_total{outcome="unknown-recipient"}',
                     "lmtp_deferred_over_quota_total", 'jmap_mails_total{outcome="unavailable"}',
                     'users_answers_total{answer="unavailable"}',
                     'auth_attempts_total{outcome="unavailable"}'):
            assert metrics["tidemark_" + name] > 0, name
        patterns = [found[1] for r in rules().values() for found in re.findall(
            r"""journalctl -u tidemarkd -g (['"])(.*?)\1`""", r["annotations"]["description"])]
        assert len(patterns) >= 8
        for message, path in RARE_MESSAGES.items():
            patterns.remove(message)
            with open(os.path.join(ROOT, path)) as f:
                assert 'log_warn("%s"' % message in f.read()
        for pattern in patterns:
            wait_until(lambda: any(re.search(pattern, line) for line in list(s.logs)))
        assert "not in lmtp.domains" in s.wait_log("joe@forgotten.example")
        assert 'why="the account is over quota"' in s.wait_log('reply="452')
    finally:
        s.remove()
