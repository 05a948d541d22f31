"""ops/monitoring: what Prometheus makes of the metrics. Each alert rings when it should, and else
does not; each picture of the dashboard has data."""
import contextlib
import json
import math
import os
import re
import subprocess
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

import pytest
import yaml

from lib.lmtpc import Lmtp
from lib.ports import free_ports
from lib.server import ROOT
from monitoring import ALERTS, FOLDER, tool

pytestmark = pytest.mark.tidemark_only


HOUR, DAY = 3600, 86400  # the clock of promtool begins at 0
NODES = '{job="tidemark",instance="%s"}'
A, B = NODES % "a:1081", NODES % "b:1081"


def disk(slow, all_of_them=1000):
    """Some of the syncs took over 100 ms."""
    return {'tidemark_log_fsync_seconds_bucket{job="tidemark",instance="a",le="%s"}' % le:
            "0+%dx600" % count for le, count in (
                ("0.1", all_of_them - slow), ("0.2", all_of_them), ("+Inf", all_of_them))}


def counters(name, label, **rates):
    """Counters of one node that rise by so much each minute."""
    return {'%s{job="tidemark",instance="a",%s="%s"}' % (name, label, value.replace("_", "-")):
            "0+%gx600" % rate for value, rate in rates.items()}


def mail(**rates):
    return counters("tidemark_lmtp_deliveries_total", "outcome", **rates)


def free_space(percent):
    return {"tidemark_disk_free_bytes" + A: "%dx600" % percent,
            "tidemark_disk_total_bytes" + A: "100x600"}


def builds(*names):
    return {'tidemark_build_info{job="tidemark",instance="%d",build="%s"}' % at: "1x600"
            for at in enumerate(names)}


def digests(**options):
    return {'tidemark_option_digest{job="tidemark",instance="%d",option="%s"}' % (node, option):
            "%sx600" % value for option in options for node, value in enumerate(options[option])}


def backups(*nodes):
    """Each node has the hours of its partitions' backups, or one hour if it is an older release."""
    found = {}
    for node, hours in enumerate(nodes):
        labels, is_older = 'job="tidemark",instance="%d"' % node, isinstance(hours, int)
        found["tidemark_backup_time_seconds{%s}" % labels] = hours if is_older else max(hours)
        for partition, hour in enumerate([] if is_older else hours):
            found['tidemark_backup_partition_time_seconds{%s,partition="%d"}'
                  % (labels, partition)] = hour
    return {series: "%dx600" % (hour * HOUR) for series, hour in found.items()}


# Alert -> what makes it ring, then cases that do not; one value a minute for ten hours.
CASES = {
    "NodeDown": ({"up" + A: "0x600"}, {"up" + A: "1x600", 'up{job="other"}': "0x600"}),
    "LinkBad": ({'tidemark_link_state{link="1-2"}': "3x598 1 3"},
                {'tidemark_link_state{link="1-2"}': "0x599 3"}),
    "NodeSlow": ({'tidemark_slow_node_state{slow_node="3"}': "2x598 1 3"},
                 {'tidemark_slow_node_state{slow_node="3"}': "_x600 2"}),
    "NodesCutOff": ({"tidemark_peers_silent" + A: "1x600"}, {"tidemark_peers_silent" + A: "0x600"}),
    "PartitionWithoutLeader": ({"tidemark_partitions_unavailable" + A: "3x600"},
                               {"tidemark_partitions_unavailable" + A: "0x300 8 0x299"}),
    "PortBlocked": ({'tidemark_lane_blocked_peers{lane="bulk",direction="out"}': "1x600"},
                    {'tidemark_lane_blocked_peers{lane="bulk",direction="out"}': "0x599 1"}),
    "DiskNotWorking": ({"tidemark_disk_probe_ok" + A: "0x600"},
                       {"tidemark_disk_probe_ok" + A: "1x599 0"}),
    "PartitionCannotCommit": ({"tidemark_partitions_stalled" + A: "0x599 2"},
                              {"tidemark_partitions_stalled" + A: "2x599 0"}),
    "CopyDamaged": ({"tidemark_partitions_damaged" + A: "1x600"},
                    {"tidemark_partitions_damaged" + A: "0x600"}),
    "ChangesSetAside": ({'tidemark_aside_items{reason="discarded"}': "1x600"},
                        {'tidemark_aside_items{reason="replaced"}': "1x600"}),
    "MessagesLost": ({"tidemark_scrub_affected_messages" + A: "0x580 1x20"},
                     {"tidemark_scrub_affected_messages" + A: "0x600"}),
    "DataDamaged": ({"tidemark_scrub_damaged" + A: "1x600"},
                    {"tidemark_scrub_damaged" + A: "0x580 1x20"}),
    "ScrubOverdue": ({"tidemark_scrub_due_time_seconds" + A: "%dx600" % HOUR},
                     {"tidemark_scrub_due_time_seconds" + A: "0x600"}),
    "ColdPackUnreadable": ({"tidemark_cold_unreadable_pack" + A: "_x599 1"},
                           {"tidemark_cold_unreadable_pack" + A: "1x500"}),
    "ColdReadsFailing": ({"tidemark_cold_read_failures_total" + A: "0x598 1 1"},
                         {"tidemark_cold_read_failures_total" + A: "0x500 9x100"}),
    "ColdStoreWrong": ({"tidemark_cold_store_wrong" + A: "0x599 1",
                        "tidemark_cold_store_unconfigured" + A: "0x600"},
                       {"tidemark_cold_store_wrong" + A: "0x600",
                        "tidemark_cold_store_unconfigured" + A: "1x500 0x100"}),
    "ColdRuleDeletesPacks": ({"tidemark_cold_rules_deleting" + A: "0x599 1"},
                             {"tidemark_cold_rules_deleting" + A: "1x500 0x100"}),
    "ColdRulesDoubtful": ({"tidemark_cold_rules_archiving" + A: "0x600",
                           "tidemark_cold_rules_unreadable" + A: "1x600"},
                          {"tidemark_cold_rules_archiving" + A: "0x600",
                           "tidemark_cold_rules_unreadable" + A: "0x590 1x10"}),
    "ColdUnknownObjects": ({"tidemark_cold_unknown_total" + A: "0x100 1x500"},
                           {"tidemark_cold_unknown_total" + A: "1x600"}),
    "ColdHeartbeatOld": ({"tidemark_cold_heartbeat_age_seconds" + A: "%d+60x600" % (2 * DAY)},
                         {"tidemark_cold_heartbeat_age_seconds" + A: "%d+60x600" % DAY}),
    "ColdBacklog": ({"tidemark_cold_due_bytes" + A: "5000x600"},
                    {"tidemark_cold_due_bytes" + A: "5000-1x600"},
                    {"tidemark_cold_due_bytes" + A: "0x600"}),
    "ColdExpiredPacks": ({"tidemark_cold_expired_bytes" + A: "9x600"},
                         {"tidemark_cold_expired_bytes" + A: "0x590 9x10"}),
    "CopiesMissing": ({"tidemark_partitions_short_of_copies" + A: "9x600"},
                      {"tidemark_partitions_short_of_copies" + A: "0x580 9x10 0x10"}),
    "SingleCopy": ({"tidemark_partitions_single_copy" + A: "9x600"},
                   {"tidemark_partitions_single_copy" + A: "0x597 9x2"}),
    "DiskFull": ({"tidemark_log_full" + A: "1x600"}, {"tidemark_log_full" + A: "0x600"}),
    "DiskFillsUp": ({"tidemark_disk_free_bytes" + A: "1500000-1000x600"},
                    {"tidemark_disk_free_bytes" + A: "9900000-1000x600"}),
    "DiskAlmostFull": (free_space(6), free_space(12)),
    "SlowDisk": (disk(slow=50), disk(slow=5)),
    "CertificateExpires": (
        {'tidemark_certificate_expiry_time_seconds{use="etcd"}': "%dx600" % (13 * DAY)},
        {'tidemark_certificate_expiry_time_seconds{use="etcd"}': "%dx600" % (15 * DAY)}),
    "DomainCertificateExpires": tuple(
        {"tidemark_domain_certificate_expiry_time_seconds" + A: "%dx600" % (days * DAY)}
        for days in (13, 15)),
    "DomainKeysOutdated": ({"tidemark_domain_keys_outdated" + A: "1x600"},
                           {"tidemark_domain_keys_outdated" + A: "0x600"}),
    "AllMailRefused": (mail(delivered=0, unknown_recipient=1),
                       mail(delivered=5, unknown_recipient=5), mail(delivered=0, refused=0.1)),
    "SendingLimitReached": (counters("tidemark_sending_limited_total", "limit", account=1),
                            counters("tidemark_sending_limited_total", "limit", account=0)),
    "RelayUnavailable": (counters("tidemark_jmap_mails_total", "outcome", unavailable=1),
                         counters("tidemark_jmap_mails_total", "outcome", sent=9, unavailable=0.1)),
    "LdapEntriesVanished": ({"tidemark_ldap_vanished" + A: "1x600"},
                            {"tidemark_ldap_vanished" + A: "0x600"}),
    "PasswordServerDown": (counters("tidemark_users_answers_total", "answer", yes=0, unavailable=1),
                           counters("tidemark_users_answers_total", "answer", no=9, unavailable=1)),
    "MailDeferred": (mail(delivered=90, deferred=10), mail(delivered=99, deferred=1, refused=50),
                     mail(delivered=0, deferred=0.2),  # the retries of one message
                     mail(delivered=90, deferred=10)
                     | {"tidemark_lmtp_deferred_over_quota_total" + A: "0+10x600"},
                     mail(delivered=90, deferred=10) | {"tidemark_log_full" + A: "1x590 0x9"}),
    "MailRefused": (mail(delivered=80, refused=20), mail(delivered=99, refused=1, deferred=50),
                    mail(delivered=0, refused=0.02)),
    "ClientMemoryShort": ({'tidemark_client_memory_refusals_total{limit="node"}': "0+1x600"},
                          {'tidemark_client_memory_refusals_total{limit="node"}': "5x600",
                           'tidemark_client_memory_refusals_total{limit="account"}': "0+9x600"}),
    "ManyUnknownRecipients": (mail(delivered=5, unknown_recipient=5),
                              mail(delivered=50, unknown_recipient=5)),
    "LoginsUnavailable": (counters("tidemark_auth_attempts_total", "outcome", ok=1, unavailable=1),
                          counters("tidemark_auth_attempts_total", "outcome", ok=99,
                                   unavailable=1)),
    "ManyFailedLogins": ({'tidemark_auth_attempts_total{job="x",outcome="failed"}': "0+90x600"},
                         {'tidemark_auth_attempts_total{job="x",outcome="failed"}': "0+30x600",
                          'tidemark_auth_attempts_total{job="x",outcome="ok"}': "0+9000x600"}),
    "EtcdAway": ({"tidemark_coordinator_health" + A: "1x600"},
                 {"tidemark_coordinator_health" + A: "0x600"}),
    "EtcdShortOfMembers": ({"tidemark_etcd_members_missing" + A: "0x600",
                            "tidemark_etcd_members_silent" + A: "1x600"},
                           {"tidemark_etcd_members_missing" + A: "0x600",
                            "tidemark_etcd_members_silent" + A: "0x600"}),
    "DoubleTakeover": ({"tidemark_double_takeover" + A: "1x600"},
                       {"tidemark_double_takeover" + A: "0x600"}),
    "VersionsDiffer": (builds("x", "y", "y"), builds("y", "y", "y")),
    "BackupOld": (backups(5), backups(8), backups([8, 8], [0, 0]), backups([8, 0], [5, 8]),
                  backups([8, 0], 8)),
    "BackupIncomplete": ({"tidemark_backup_incomplete" + A: "1x600"},
                         {"tidemark_backup_incomplete" + A: "0x600"}),
    "StandbyBehind": ({"tidemark_standby_lag_seconds" + A: "0+60x600"},
                      {"tidemark_standby_lag_seconds" + A: "1x600"}),
    "SiteStopped": ({"tidemark_standby_switching" + A: "1x600"},
                    {"tidemark_standby_switching" + A: "0x600"}),
    "OffsiteOld": ({"tidemark_offsite_time_seconds" + A: "0x600"},
                   {"tidemark_offsite_time_seconds" + A: "%dx600" % (5 * HOUR),
                    "tidemark_offsite_time_seconds" + B: "-1x600"}),
    "ErasureOverdue": ({"tidemark_erasure_pending_seconds" + A: "86400+60x600",
                        "tidemark_erasure_deadline_seconds" + A: "86400x600"},
                       {"tidemark_erasure_pending_seconds" + A: "86400+60x600",
                        "tidemark_erasure_deadline_seconds" + A: "0x600"}),
    "ClockWrong": ({"tidemark_clock_jump_seconds" + A: "-3600x600"},
                   {"tidemark_clock_jump_seconds" + A: "0x600",
                    "tidemark_clock_ahead_seconds" + A: "0x600"}),
    "NodeUnencrypted": ({"tidemark_disk_encrypted" + A: "0x600",
                         "tidemark_disk_encrypted" + B: "1x600"},
                        {"tidemark_disk_encrypted" + A: "0x600",
                         "tidemark_disk_encrypted" + B: "0x600"}),
    "OptionsDiffer": (digests(a=[7, 7, 9], b=[1, 1, 1]), digests(a=[7, 7, 7], b=[2**48 - 1] * 2),
                      digests(a=[7, 7, "7x590 9"])),
    "PushFailing": (counters("tidemark_push_requests_total", "outcome", accepted=1, failed=9),
                    counters("tidemark_push_requests_total", "outcome", accepted=90, failed=9),
                    counters("tidemark_push_requests_total", "outcome", accepted=0, failed=1)),
    "QueueIsStuck": tuple(
        {'tidemark_queue_oldest_job_seconds{folder="%s"}' % folder: "%dx600" % age}
        for folder, age in (("INBOX", 4000), ("INBOX", 3000), ("Failed", 4000))),
    "SearchIndexBehind": ({"tidemark_search_index_behind_seconds" + A: "0+60x600"},
                          {"tidemark_search_index_behind_seconds" + A: "30x600"}),
}


def in_job(series, suffix):
    """Returns the name of the series with a suffix in its job label."""
    name, _, labels = series.rstrip("}").partition("{")
    if 'job="' not in labels:
        labels = 'job="tidemark",' + labels
    return "%s{%s}" % (name, re.sub(r'job="(\w+)"', r'job="\1-%s"' % suffix, labels))


def test_each_alert_rings_when_it_should(tmp_path):
    """Is the alert firing after ten hours? Each case is a cluster of its own."""
    inputs, checks = [], []
    for alert, cases in CASES.items():
        for i, series in enumerate(cases):
            suffix = "%s%d" % (alert, i)
            inputs += [{"series": in_job(name, suffix), "values": v} for name, v in series.items()]
            checks.append({"expr": 'count(ALERTS{alertname="Tidemark%s",alertstate="firing",'
                                   'job=~".*-%s"})' % (alert, suffix), "eval_time": "600m",
                           "exp_samples": [{"labels": "{}", "value": 1}] * (i == 0)})
    path = tmp_path / "tests.yml"
    path.write_text(json.dumps({"rule_files": [ALERTS], "evaluation_interval": "5m", "tests": [
        {"interval": "1m", "input_series": inputs, "promql_expr_test": checks}]}))
    r = subprocess.run([tool("promtool"), "test", "rules", path], capture_output=True, text=True,
                       timeout=300)
    assert r.returncode == 0, r.stdout + r.stderr


def test_the_backup_alert_has_the_labels_of_a_node_and_names_what_lacks_a_backup(tmp_path):
    """Routes, silences and inhibitions match `instance`, and any other label of the target."""
    old = "Node %d has not been backed up in the last three hours"
    partial = "The backup of node %d does not cover the cluster"
    lacking = "; partitions without a backup: 1 2"
    cases = [(backups([8, 5, 0], [0, 0, 0]), {1: old + lacking}),
             (backups([5, 5], [0, 0]), dict.fromkeys((0, 1), old + lacking.replace("1 2", "0 1"))),
             (backups([8, 5, 0], [8, 0, 0]), dict.fromkeys((0, 1), partial + lacking)),
             (backups([8, 8], [0, 0]), {}),
             (backups([8, 0], 5), {1: old})]
    with open(ALERTS) as f:
        rule, = [r for r in yaml.safe_load(f)["groups"][0]["rules"]
                 if r.get("alert") == "TidemarkBackupOld"]
    path = tmp_path / "tests.yml"
    path.write_text(json.dumps({"rule_files": [ALERTS], "evaluation_interval": "30m", "tests": [
        {"interval": "1m", "input_series": [{"series": s.replace("{", '{team="mail",'), "values": v}
                                            for s, v in series.items()],
         "alert_rule_test": [{"alertname": rule["alert"], "eval_time": "600m", "exp_alerts": [
             {"exp_labels": {**rule["labels"], "job": "tidemark", "team": "mail",
                             "instance": str(node)},
              "exp_annotations": {**rule["annotations"], "summary": summary % node}}
             for node, summary in summaries.items()]}]}
        for series, summaries in cases]}))
    r = subprocess.run([tool("promtool"), "test", "rules", path], capture_output=True, text=True,
                       timeout=300)
    assert r.returncode == 0, r.stdout + r.stderr


def test_each_alert_has_a_test():
    with open(ALERTS) as f:
        text = f.read()
    assert re.findall(r"- alert: Tidemark(\w+)", text) == list(CASES)


# --- the dashboard

SETTLE_LIMIT = 60.0  # seconds


def queries():
    with open(os.path.join(FOLDER, "dashboard.json")) as f:
        return {p["title"]: t["expr"] for p in json.load(f)["panels"] for t in p["targets"]}


@pytest.fixture
def prometheus(server, tmp_path):
    """ask(query) -> [value]: of a Prometheus that looks at the server each second."""
    port = free_ports(1)[0]
    config = tmp_path / "prometheus.yml"
    config.write_text(json.dumps({
        "global": {"scrape_interval": "1s"}, "rule_files": [ALERTS], "scrape_configs": [
            {"job_name": "tidemark", "static_configs": [
                {"targets": ["127.0.0.1:%d" % server.ports["admin"]]}]}]}))
    p = subprocess.Popen([tool("prometheus"), "--config.file=%s" % config,
                          "--storage.tsdb.path=%s" % (tmp_path / "data"),
                          "--web.listen-address=127.0.0.1:%d" % port],
                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def ask(query):
        query = query.replace("$job", "tidemark").replace("$__rate_interval", "10s")
        url = "http://127.0.0.1:%d/api/v1/query?%s" % (port, urllib.parse.urlencode(
            {"query": query}))
        with urllib.request.urlopen(url, timeout=30) as answer:
            return [float(r["value"][1]) for r in json.load(answer)["data"]["result"]]
    yield ask
    p.terminate()
    p.wait(30)


def work(server, account, connect):
    """What there is on any day."""
    connect(account, select="INBOX").okay("NOOP")
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        m.deliver([account.name], b"Subject: x\r\n\r\nx\r\n")


def test_each_picture_of_the_dashboard_has_data(server, account, connect, prometheus):
    missing, end = queries(), time.monotonic() + SETTLE_LIMIT
    while missing:
        assert time.monotonic() < end, missing
        work(server, account, connect)
        with contextlib.suppress(urllib.error.URLError, ConnectionError):  # it begins
            missing = {title: query for title, query in missing.items()
                       if not any(math.isfinite(v) for v in prometheus(query))}
        time.sleep(0.2)


def test_the_dashboard_is_that_of_the_panels():
    made = subprocess.run([sys.executable, "-m", "tidemark.dashboard"], stdout=subprocess.PIPE,
                          env=dict(os.environ, PYTHONPATH=os.path.join(ROOT, "ops", "python")),
                          text=True, timeout=120).stdout
    with open(os.path.join(FOLDER, "dashboard.json")) as f:
        assert f.read() == made


def test_a_page_has_the_same_pictures(server, account, connect, tmp_path):
    work(server, account, connect)
    page = tmp_path / "status.html"
    (tmp_path / "tidemarkd.yaml").write_text(  # as if ops/run had started it
        'admin: {listen: "127.0.0.1:%d"}\n' % server.ports["admin"])
    r = subprocess.run([os.path.join(ROOT, "ops", "status"), "--data", tmp_path, "--html", page,
                        "--seconds", "1"], capture_output=True, text=True, timeout=120)
    assert r.returncode == 0, r.stderr
    text = page.read_text()
    assert "1 node, " in text and "healthy" in text
    # tests/cluster/test_console_pages.py checks what a browser draws from this data.
    data = json.loads(re.search(r'id="data">(.*?)</script>', text)[1])
    assert [panel["title"] for panel in data["panels"]] == list(queries())
    metrics = data["samples"][-1]["nodes"][0]["metrics"]
    assert len(metrics) == len(data["panels"])
    assert metrics["tidemark_lmtp_deliveries_total"]["delivered"] > 0
