"""`tidemark cold`, the metrics and the advice of `tidemark status`, and reloads of the stores."""
import os
import random

import pytest

from lib import imapc
from lib.bitflips import append_all, bodies, random_mail, run_script
from lib.cold_commands import cold, health_problems, node_reports, wait_packed
from lib.cold_stores import S3Mock, cold_section, flipped
from lib.packing import reload_with
from lib.s3_signing import write_credentials
from lib.server import Server
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

DAILY = {"min-age": 0, "min-size": 0}  # no round repeats the listing during a test
RULES = """<LifecycleConfiguration>
<Rule><ID>all</ID><Filter/><Status>Enabled</Status><Expiration><Days>9</Days></Expiration></Rule>
<Rule><ID>off</ID><Status>Disabled</Status><Expiration><Days>9</Days></Expiration></Rule>
<Rule><ID>logs</ID><Filter><Prefix>logs/</Prefix></Filter><Status>Enabled</Status>
  <Transition><StorageClass>GLACIER</StorageClass></Transition></Rule>
<Rule><ID>versions</ID><Status>Enabled</Status><NoncurrentVersionExpiration><NoncurrentDays>9
  </NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"""


@pytest.fixture
def site(tmp_path):
    """A server that has received its store by a reload, and has one pack."""
    server = Server(extra="partitions: 2\n")
    with S3Mock(tmp_path) as mock:
        try:
            server.start().admin.add("joe", "password")
            with imapc.Client(server.host, server.ports["imap"]) as c:
                c.login("joe", "password")
                mails = [random_mail(random.Random(i), 30_000) for i in range(40)]
                append_all(c, mails)
                assert server.stop() == 0  # so that the first scan finds all messages
            server.start()
            assert not [name for name in server.admin.metrics() if "cold_bytes" in name]
            reload_with(server, cold_section({"main": mock.store}, test=DAILY, cache=0))
            wait_packed(server.admin, mails)
            yield server, mock, mails
            assert server.stop() == 0
        finally:
            server.remove()


def pack_of(mock):
    return max(mock.objects, key=lambda name: len(mock.objects[name]))


def test_a_check_finds_missing_and_damaged_packs_until_they_are_restored(site):
    server, mock, mails = site
    name = pack_of(mock)
    text, report = cold(server.admin, "status")
    assert "store main (receives new packs)" in text and "paused" not in text
    assert 0 < len(mock.objects[name]) - report["total"]["stores"]["main"]["live_bytes"] < 100

    intact = mock.objects.pop(name)
    mock.objects[name[:-32] + "0" * 32], mock.lifecycle = b"x", RULES
    text, _ = cold(server.admin, "check", code=3)
    assert "MISSING: store main, object " + name in text and "1 unknown object" in text
    assert text.count("lifecycle rule") == 1 and '"all" deletes packs' in text

    mock.objects[name], mock.lifecycle = flipped(intact), None
    text, _ = cold(server.admin, "check", "--read", code=3)
    assert "DAMAGED: store main, object " + name in text and "1 message is unreadable" in text
    series = 'tidemark_cold_unreadable_pack{store="main",object="%s",state="damaged"}' % name
    wait_until(lambda: series in server.admin.metrics())
    assert "1 pack is missing or damaged" in health_problems(server.admin)

    mock.objects[name] = intact
    assert "40 messages verified" in cold(server.admin, "check", "--read")[0]
    metrics = server.admin.metrics()
    assert metrics["tidemark_cold_missing"] == 0 and series not in metrics
    assert metrics['tidemark_cold_heartbeat_age_seconds{store="main"}'] < 3600
    assert metrics['tidemark_cold_requests_total{store="main",method="PUT",result="ok"}'] == \
        mock.requests["PUT"]
    for body in {"read": 1}, {"other": True}, []:
        assert server.admin.request("POST", "/cold/check", body)[0] == 400


@pytest.mark.slow
def test_new_credentials_are_reloaded_and_a_failing_store_is_reported(site, tmp_path):
    server, mock, mails = site
    section = cold_section({"main": mock.store}, test=DAILY, cache=0)
    mock.secret = "new"
    assert "INCOMPLETE" in cold(server.admin, "check", code=3)[0]
    assert "SignatureDoesNotMatch" in cold(server.admin, "status")[0]
    (tmp_path / "tidemarkd.yaml").write_text(  # as if ops/run had started it
        'admin: {listen: "127.0.0.1:%d"}\n' % server.ports["admin"])
    assert "object store main does not work" in run_script("status", "--data", tmp_path)[1]
    assert "object store main does not work" in health_problems(server.admin)
    write_credentials(tmp_path, secret="new")
    reload_with(server, section)
    os.remove(mock.store["credentials"])
    reload_with(server, section)
    server.wait_log("keeping the current cold settings")
    with imapc.Client(server.host, server.ports["imap"]) as c:
        c.login("joe", "password")
        assert bodies(c) == mails
    assert node_reports(server.admin)[0]["stores"][0]["failure"] == ""


@pytest.mark.slow
def test_a_stalled_store_delays_neither_the_admin_port_nor_the_shutdown(site):
    server, mock, _ = site
    reload_with(server, cold_section({"main": mock.store}, test=DAILY, timeout="5m"))
    mock.fail("stall", methods=["LIST"])
    server.admin.checked("POST", "/cold/check", {"read": True})
    wait_until(lambda: mock.in_flight > 0)
    assert node_reports(server.admin)[0]["check"]["running"]
    assert server.stop() == 0
