"""A standalone server and its standby. tests/cluster/test_standby_site.py has a cluster's."""
import concurrent.futures
import contextlib
import filecmp
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import time

import pytest

from lib import disks, erasure, history, jmapc, slowness
from lib.backups import expunge, next_second, rescue, take_copy
from lib.bitflips import (LARGE, SMALL, append_all, assert_consistent, bodies, files, flip,
                          flip_in_mail, random_mail, run_script, scrub, write_to_files)
from lib.cold_commands import wait_packed
from lib.cold_stores import S3Mock, cold_section
from lib.erasure_groups import GROUPS
from lib.imapc import Lit
from lib.lmtpc import Lmtp
from lib.managesievec import Sieve
from lib.packing import FAST, packs, reasons, wait_rounds
from lib.popc import Pop
from lib.ports import free_ports
from lib.server import Admin, binary, with_hooks
from lib.standbys import (PASSWORD, USERS, Link, Site, Traffic, add_users, inboxes, messages,
                          recorded_epochs, run_command, standby_port)
from lib.waiting import let_time_pass, wait_until
from tidemark import admin as tool_admin
from tidemark.backup.saved import settings_in
from tidemark.standby.report import absence_text, combined, unreadable_lines
from tidemark.valid_access import report_valid_access_of

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]


@pytest.fixture
def make_site():
    made = []

    def make(**options):
        site = Site(**options)
        site.link = Link(lambda: standby_port(site.logs))
        made.append(site)
        return site
    yield make
    ends = [(site.stop(), site.log_tail()) for site in made]
    for site in made:
        site.link.close()
        site.remove()
    assert all(code in (0, -signal.SIGKILL) for code, _ in ends), ends


@pytest.fixture
def main(make_site):
    site = make_site().start()
    add_users(site.admin, site.connect)
    return site


@pytest.fixture
def standby(make_site, main):
    site = make_site().join(main.admin, [main.link]).start()
    site.wait_synced()
    return site


def store(site, name, *sizes):
    stored = [random_mail(random, size) for size in sizes]
    with site.connect(name) as c:
        append_all(c, stored)
    return stored


def restart(site):
    assert site.stop() == 0, site.log_tail()
    site.start()


def take_over(standby, action):
    assert standby.stop() == 0, standby.log_tail()
    result = standby.succeed(action)
    standby.start()
    return result


def erase_on_nodes(main, name):
    """This also truncates all logs. Returns the erasure's path."""
    main.admin.delete(name)
    path = "/erasures/%d" % main.admin.checked("POST", "/accounts/%s/erase" % name)["id"]
    # Without hooks, a pass waits up to two minutes for an absent standby, and two may be needed.
    wait_until(lambda: main.admin.checked("GET", path)["nodes"][0]["done"], 400, step=0.2)
    return path


def copy_disk(main):
    shutil.copytree(main.data, main.path("copy"), ignore=shutil.ignore_patterns("reserve"))


def roll_back(main):
    """Leaves the main site stopped, and its link cut."""
    main.link.allowance = 0
    main.stop()
    shutil.rmtree(main.data)
    os.rename(main.path("copy"), main.data)


def outrun_standby(main):
    """Moves all logs beyond the standby's positions, truncates them, and mends the link."""
    for _ in range(8):
        main.admin.checked("POST", "/standby/resume")  # adds an entry to each partition
    stored = store(main, "ann", *[SMALL] * 5)
    erase_on_nodes(main, "eve")
    restart(main)
    main.link.allowance = float("inf")
    return stored


def has_diverged(standby):
    now_ms = time.time() * 1000
    wait_until(lambda: (status := standby.status())["state"] == "diverged" or
               (status["synced_ms"] or 0) > now_ms, step=0.1)
    return standby.status()["state"] == "diverged"


def problems(site):
    return [p["check"] for p in site.admin.checked("GET", "/cluster/health")["problems"]]


def test_a_queue_stays_one_after_a_takeover(main, standby):
    main.admin.checked("PUT", "/accounts/ann/queue", {"queue": True})
    store(main, "ann", SMALL)
    before = main.admin.checked("GET", "/accounts/ann")["queue_folders"]
    standby.wait_synced()
    main.kill()
    take_over(standby, "promote")
    assert standby.admin.checked("GET", "/accounts/ann")["queue_folders"] == before


def test_a_disaster_loses_nothing_before_the_printed_time(main, standby):
    before = inboxes(main.connect)
    main.link.delay, main.link.breaks_after = 0.01, 600000
    traffic = Traffic(main.connect)
    traffic.advance()
    standby.kill()
    standby.refuses("promote", "the main site is running")
    standby.start()
    wait_until(lambda: main.link.breaks > 1)
    synced_ms = time.time() * 1000
    standby.wait_synced()
    standby.wait_synced()
    main.kill()
    standby.kill()
    result = standby.succeed("promote")
    assert result["synced_ms"] > synced_ms and not result["lossless"]
    traffic.assert_kept(standby.start().connect, result["synced_ms"])
    assert all(validity > before[name][0]
               for name, (validity, _) in inboxes(standby.connect).items())
    assert filecmp.cmp(main.data + "/secret", standby.data + "/secret", shallow=False)
    assert standby.status() == {"state": "none"} and standby.stop() == 0
    assert_consistent(standby.data)


def test_a_promotion_lacks_only_the_revocations_that_were_warned_of(main, standby, capsys):
    def warnings():
        done = run_command(main.admin, "account", "secure", "ann")
        assert done.returncode == 0, done.stderr
        return done.stderr

    def access_version(site):
        assert site.stop() == 0
        return next(line["account"]["access_version"] for line in settings_in(binary(), site.data)
                    if line.get("account", {}).get("name") == "eve")

    main.admin.checked("POST", "/tokens", {"name": "panel", "rights": "all"})
    main.admin.checked("PUT", "/accounts/eve/role", {"role": "support"})
    wait_until(lambda: "standby" not in warnings())  # On a busy machine, it may lag.
    assert standby.stop() == 0
    assert "the standby does not have this change" in warnings()
    before = access_version(main)
    standby.succeed("promote")
    report_valid_access_of(tool_admin.Admin("127.0.0.1:%d" % standby.start().ports["admin"]))
    said = capsys.readouterr().err
    assert "later: panel (all)" in said and "later: eve (support)" in said
    assert access_version(standby) > before, "the console sessions must have ended"


def test_requests_succeed_while_the_site_stores_the_progress_of_its_standby(make_site):
    """It stores the first point, and then one each minute. Many partitions widen the race."""
    main = make_site(partitions=32).start()
    standby = make_site(partitions=32).join(main.admin, [main.link])
    main.link.allowance = 0  # The first point must not precede the requests.
    standby.start()
    main.link.allowance = float("inf")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        points = pool.submit(lambda: [standby.wait_synced() for _ in range(3)])
        while not points.done():
            main.admin.checked("POST", "/standby/resume")
        points.result()


def test_a_restore_does_not_readmit_a_removed_standby(main, standby, tmp_path):
    run_command(main.admin, "backup", "--to", tmp_path)
    first = next_second()
    main.admin.checked("DELETE", "/standby")
    run_command(main.admin, "backup", "--to", tmp_path)
    assert main.stop() == 0
    shutil.rmtree(main.data)
    code, said, _ = run_script("restore", "--from", tmp_path, "--to", main.data, "--at", first)
    assert code == 0 and main.start().status() == {"state": "none"}, said


def test_a_switch_there_and_back_keeps_all_mail_and_its_uids(main, standby):
    validities = [validity for validity, _ in inboxes(main.connect).values()]
    reader = main.connect("ann")
    traffic = Traffic(main.connect)
    traffic.advance()
    assert take_over(standby, "switch")["lossless"]
    traffic.assert_kept(standby.connect)
    assert b"BYE" in reader.expect_closed()[-1].raw
    restart(main)
    assert main.status()["main_site"] == "retired" and "site_in_use" in problems(main)
    assert main.admin.request("GET", "/serving")[0] == 503
    with Lmtp(main.host, main.ports["lmtp"]) as mta:
        mta.lhlo()
        mta.okay("MAIL FROM:<sender@example.org>")
        assert mta.cmd("RCPT TO:<ann>").code // 100 == 4
    assert main.admin.request("DELETE", "/standby")[0] == 409
    assert "may have taken over" in run_command(main.admin, "standby", "resume").stderr

    store(standby, "ann", LARGE)
    expected = inboxes(standby.connect)
    assert [validity for validity, _ in expected.values()] == validities
    assert main.stop() == 0
    main.refuses("join", "not empty")
    shutil.rmtree(main.data)
    main.join(standby.admin, [standby.link]).start().wait_synced()
    take_over(main, "switch")
    assert inboxes(main.connect) == expected
    store(main, "ann", SMALL)


def cached_state(site):
    """Returns what a client of ann's INBOX keeps between its sessions."""
    with site.connect("ann") as c:
        codes = c.okay("EXAMINE INBOX (CONDSTORE)").codes()
        return ({name: codes[name][0] for name in ("UIDVALIDITY", "UIDNEXT", "HIGHESTMODSEQ")},
                c.okay("UID FETCH 1:* (FLAGS MODSEQ EMAILID BODY.PEEK[])").by_uid())


def test_a_client_keeps_its_cache_when_the_server_moves_to_new_hardware(main, make_site):
    """The first changes precede the standby, and the last ones reach it only in the switch."""
    store(main, "ann", *[SMALL] * 5)
    with main.connect("ann") as c:
        c.select()
        c.okay("UID STORE 1 +FLAGS (\\Seen work)")
        new = make_site().join(main.admin, [main.link]).start()
        new.wait_synced()
        assert new.stop() == 0
        earlier, _ = cached_state(main)
        c.okay("UID STORE 2 +FLAGS (\\Flagged)")
        c.okay("UID STORE 3,5 +FLAGS (\\Deleted)")
        c.okay("EXPUNGE")
    counters, cached = cached_state(main)
    assert new.succeed("switch")["lossless"]
    assert cached_state(new.start()) == (counters, cached) and list(cached) == [1, 2, 4]

    with new.connect("ann") as c:
        c.okay("ENABLE QRESYNC")
        changes = c.okay("SELECT INBOX (QRESYNC (%(UIDVALIDITY)d %(HIGHESTMODSEQ)d))" % earlier)
        assert list(changes.by_uid()) == [2] and changes.vanished(earlier=True) == [3, 5]
    store(new, "ann", SMALL)
    assert cached_state(new)[1][6]["MODSEQ"][0] > counters["HIGHESTMODSEQ"]


def test_an_interrupted_switch_stays_stopped_until_it_is_canceled(main, standby):
    if not with_hooks():
        pytest.skip("the binary has no crash points")
    stored = store(main, "ann", SMALL)
    standby.stop()
    assert standby.act("switch", TIDEMARK_CRASH_AT="standby.phase").returncode == -signal.SIGKILL
    main.kill()
    c = main.start().connect("ann")
    for size in (SMALL, LARGE):
        assert c.cmd("APPEND INBOX ", Lit(random_mail(random, size), plus=True)).status == "NO"
    assert bodies(c) == stored
    assert main.status()["main_site"] == "stopped" and "site_writable" in problems(main)
    assert main.admin.metrics()["tidemark_standby_switching"] == 1
    assert run_command(main.admin, "standby", "resume").returncode == 0
    stored += store(main, "ann", SMALL)
    assert standby.act("switch", TIDEMARK_CRASH_AT="standby.phase:2").returncode != 0
    assert main.status()["main_site"] == "retired"
    take_over(standby, "switch")
    assert bodies(standby.connect("ann")) == stored


def test_a_removal_during_a_switch_leaves_a_site_that_can_resume(make_site):
    """On a slow disk, both find the site active, and each then changes some of its partitions."""
    if not with_hooks():
        pytest.skip("the binary has no crash points")
    main = make_site(env=slowness.environment()).start()
    add_users(main.admin, main.connect)
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    standby.stop()
    pieces, removals = [], []
    main.link.breaks_at = pieces.append
    standby.act("switch", TIDEMARK_CRASH_AT="standby.phase:1")
    stop_request = [piece for piece in pieces if piece.startswith(b"POST ")][-1]
    main.admin.checked("POST", "/standby/resume")

    def remove_before_the_stop(piece):
        if piece.startswith(b"POST ") and len(piece) == len(stop_request) and not removals:
            removals.append(pool.submit(main.admin.request, "DELETE", "/standby"))
            let_time_pass(0.3, "the removal's first sync must be in progress")
    main.link.breaks_at = remove_before_the_stop
    with concurrent.futures.ThreadPoolExecutor() as pool, slowness.slow_disk(main.process.pid, 1):
        standby.act("switch", TIDEMARK_CRASH_AT="standby.phase:1")
    if removals[0].result()[0] != 204:
        main.admin.checked("POST", "/standby/resume")
        main.admin.checked("DELETE", "/standby")
    assert main.status() == {"state": "none"}
    for name in USERS:
        store(main, name, SMALL)


def test_mistyped_sources_do_not_hide_a_running_site_from_a_promotion(main, standby):
    standby.stop()
    closed = "127.0.0.1:%d" % free_ports(1)[0]
    refused = standby.act("promote", TIDEMARKD_STANDBY_SOURCES=closed)
    assert refused.returncode == 1 and main.link.address + " responds" in refused.stderr
    main.stop()
    done = standby.act("promote", TIDEMARKD_STANDBY_SOURCES=closed)
    assert done.returncode == 0 and closed in done.stderr and main.link.address in done.stderr


def test_a_site_that_has_removed_its_standby_still_prevents_a_promotion(main, standby):
    standby.stop()
    wait_until(lambda: files(main.data, "standby-served"))
    os.remove(main.data + "/standby-served")
    restart(main)
    assert main.status()["main_site"] == "active"
    main.admin.checked("DELETE", "/standby")
    standby.refuses("promote", "fence it first")
    restart(main)
    standby.refuses("promote", "--force")
    standby.succeed("force-promote")


@pytest.mark.parametrize("kind, size", [
    ("bulk/*.bulk", LARGE), pytest.param("state/*.blob", SMALL, marks=pytest.mark.slow)])
@pytest.mark.local_bodies("damages the files that hold bodies")
def test_a_switch_repairs_the_copy_and_names_what_both_sites_have_lost(main, standby, kind, size):
    stored, lost = store(main, "ann", size), store(main, "bob", size)
    if size == SMALL:
        erase_on_nodes(main, "eve")  # The main site would otherwise repair it from its log.
    standby.wait_synced()
    assert standby.stop() == 0 and main.stop() == 0
    for site, message in (standby, stored[0]), (standby, lost[0]), (main, lost[0]):
        flip_in_mail(site.data, kind, message)
    main.start()
    result = standby.succeed("switch")
    assert bodies(standby.start().connect("ann")) == stored
    assert [(m["account"], m["uid"]) for m in result["unreadable"]] == [("bob", 1)]
    named, total = unreadable_lines(result)
    assert "bob" in named and "UID 1" in named and total.startswith("1 message was")


@pytest.mark.slow
@pytest.mark.local_bodies("damages the files that hold bodies")
def test_a_switch_reads_more_suspect_chunks_than_it_queues_at_a_time(main, standby):
    lost = [mail for name in ("ann", "bob") for mail in store(main, name, LARGE, LARGE, LARGE)]
    standby.wait_synced()
    assert standby.stop() == 0 and main.stop() == 0
    for site, mail in itertools.product((main, standby), lost):
        flip_in_mail(site.data, "bulk/*.bulk", mail)
    main.start()
    assert standby.succeed("switch", TIDEMARK_QUEUED_SUSPECTS="1")["unreadable_count"] == len(lost)


@pytest.mark.slow
def test_a_switch_names_a_body_that_was_lost_before_the_standby_joined(main, make_site):
    lost = store(main, "bob", LARGE)
    restart(main)
    flip_in_mail(main.data, "bulk/*", lost[0])
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    assert [m["account"] for m in take_over(standby, "switch")["unreadable"]] == ["bob"]


@pytest.mark.local_bodies("damages the files that hold bodies")
def test_a_switch_verifies_the_newest_bodies_after_the_main_site_has_stopped(main, standby):
    def damage_once_stopped():
        if not damaged and main.status()["main_site"] == "stopped":
            damaged.append(flip_in_mail(standby.data, "bulk/*", stored[0]))
    standby.stop()
    stored, damaged = store(main, "ann", LARGE), []
    main.link.before_piece = damage_once_stopped
    assert standby.succeed("switch")["unreadable"] == [] and damaged
    assert bodies(standby.start().connect("ann")) == stored


@pytest.mark.local_bodies("damages the files that hold bodies")
def test_a_switch_that_cannot_repair_the_copy_leaves_the_main_site_active(main, standby):
    stored = store(main, "ann", LARGE)
    standby.wait_synced()
    standby.stop()
    flip_in_mail(standby.data, "bulk/*", stored[0])
    main.link.breaks_after = 50000  # less than a chunk
    done = standby.act("switch", TIDEMARK_SWITCH_MILLISECONDS="2000")
    assert done.returncode == 1 and "has not changed the main site" in done.stderr
    stored += store(main, "ann", SMALL)
    main.link.breaks_after = None
    take_over(standby, "switch")
    assert bodies(standby.connect("ann")) == stored


@pytest.mark.slow
def test_a_switch_replaces_damaged_rows(main, standby):
    stored = store(main, "ann", LARGE, *[1000] * 50)
    standby.wait_synced()
    standby.stop()
    flip(max(files(standby.data, "state/*.sst"), key=os.path.getsize), 10)
    take_over(standby, "switch")
    assert bodies(standby.connect("ann")) == stored and standby.stop() == 0
    assert_consistent(standby.data)


def test_a_retired_site_is_not_advised_to_make_backups(make_site, tmp_path):
    main = make_site(env={"RUNTIME_DIRECTORY": str(tmp_path)}).start()  # as an installed service
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    standby.stop()
    standby.succeed("switch")
    shown = run_command(main.admin, "status").stderr
    assert "was retired" in shown and "backup" not in shown and "lag" not in shown, shown


def test_a_retired_site_ends_the_sessions_of_every_protocol(make_site):
    main = make_site()
    main.extra += "sieve: {enabled: true}\n"
    for service, port in zip(("jmap", "managesieve"), free_ports(2)):
        main.ports[service] = port
        main.extra += "%s: {listen: '127.0.0.1:%d'}\n" % (service, port)
    main.write_config()
    main.start().admin.add("ann", PASSWORD)
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    phone = main.connect("ann")
    phone.select()
    phone.idle()
    pop, sieve = Pop(main.host, main.ports["pop3"]), Sieve(main.host, main.ports["managesieve"])
    pop.okay("USER ann")
    pop.okay("PASS " + PASSWORD)
    sieve.login("ann", PASSWORD)
    events = jmapc.Events(jmapc.Jmap(main, "ann", PASSWORD))
    mta = Lmtp(main.host, main.ports["lmtp"])
    mta.lhlo()
    standby.stop()
    standby.succeed("switch")
    assert b"BYE [UNAVAILABLE] Mail has moved" in phone.expect_closed()[-1].raw
    assert "SYS/TEMP" in str(pop.line()) and pop.is_closed()
    assert "TRYLATER" in repr(sieve.answer()) and mta.reply().code == 421
    wait_until(lambda: not events.answer.fp.read1())
    main.admin.checked("POST", "/standby/resume", {"force": True})
    store(main, "ann", SMALL)


@pytest.mark.local_bodies("needs the bodies in the snapshots")
def test_an_incomplete_copy_is_not_promoted(main, make_site):
    stored = store(main, "ann", *[200000] * 6)
    restart(main)  # truncates the log
    standby = make_site().join(main.admin, [main.link])
    main.link.allowance = 600000
    standby.start()
    wait_until(lambda: main.link.allowance <= 0)
    assert standby.status()["synced_ms"] is None and "standby" in problems(main)
    standby.kill()
    for action in ("promote", "force-promote", "switch"):
        standby.refuses(action, "incomplete")
    main.link.allowance, main.link.breaks_after = float("inf"), 900000
    standby.start().wait_synced()
    assert main.link.breaks > 0 and standby.stop() == 0
    flip(standby.data + "/standby-point", 12)
    standby.refuses("force-promote", "incomplete")
    standby.start().wait_synced()
    os.remove(standby.data + "/standby")
    standby.stop()
    assert subprocess.run(standby.command(), capture_output=True, timeout=60).returncode == 1
    standby.refuses("promote", "cannot be checked, so fence it first")
    take_over(standby, "force-promote")
    assert bodies(standby.connect("ann")) == stored


@pytest.mark.parametrize("crash_at", [
    "install.flushed", pytest.param("install.pointer", marks=pytest.mark.slow)])
def test_a_crash_while_snapshots_are_installed_leaves_a_complete_copy(main, standby, crash_at):
    if not with_hooks():
        pytest.skip("the binary has no crash points")
    old = store(main, "ann", SMALL)
    standby.wait_synced()
    standby.stop()
    for name in USERS:
        store(main, name, SMALL)
    new = messages(main.connect)
    standby.succeed("resync")
    assert standby.act("switch", TIDEMARK_CRASH_AT=crash_at).returncode == -signal.SIGKILL
    main.kill()
    take_over(standby, "promote")
    assert messages(standby.connect) in ([new] if crash_at == "install.flushed" else [old, new])
    assert standby.stop() == 0
    assert_consistent(standby.data)


def test_the_copy_advances_although_no_connection_carries_the_backlog(main, standby):
    """More mail arrives before each connection than that connection will carry."""
    def find_port():
        store(main, "ann", *[20000] * 10)
        return standby_port(main.logs)
    standby.stop()
    main.link.find_port, main.link.breaks_after = find_port, 190000
    now_ms = time.time() * 1000
    standby.start()
    wait_until(lambda: standby.status()["synced_ms"] > now_ms or main.link.breaks > 60, step=0.1)
    assert standby.status()["synced_ms"] > now_ms


@pytest.mark.local_bodies("needs the bodies in the snapshots")
def test_an_absent_standby_pins_nothing_and_erases_when_it_returns(main, standby, make_site):
    main.admin.add("gone", PASSWORD)
    with main.connect("gone") as c:
        markers = {"small": erasure.marker(), "large": erasure.marker()}
        append_all(c, [erasure.message(markers["small"]), erasure.message(markers["large"], LARGE)])
    store(main, "ann", SMALL)
    standby.wait_synced()
    assert standby.stop() == 0 and erasure.find(standby.data, markers)
    old_point = messages(main.connect)
    with main.connect("ann") as c:
        c.select()
        c.okay('MOVE 1 "Other Users/bob/INBOX"')
    for name in USERS:
        store(main, name, 300000)
    path = erase_on_nodes(main, "gone")
    assert not erasure.find(main.data, markers) and not main.admin.checked("GET", path)["done"]

    main.link.allowance = 1000000  # enough for some of the snapshots
    standby.start()
    wait_until(lambda: main.link.allowance <= 0 and standby.status()["copying"] > 0)
    assert standby.stop() == 0
    clone = make_site()
    shutil.copytree(standby.data, clone.data, dirs_exist_ok=True,
                    ignore=shutil.ignore_patterns("reserve"))
    take_over(clone, "promote")
    assert messages(clone.connect) == old_point

    restart(main)
    assert "pending on the standby" in erasure.run_erase(main.admin, "gone").stderr
    main.link.allowance, main.link.delay = float("inf"), 0.02
    traffic = Traffic(main.connect)
    standby.start().wait_synced()
    traffic.advance(4)
    traffic.stop()
    standby.wait_log("snapshot installed")
    wait_until(lambda: main.admin.checked("GET", path)["done"], step=0.2)
    assert not erasure.find(standby.data, markers)
    expected = inboxes(main.connect)
    take_over(standby, "switch")
    assert inboxes(standby.connect) == expected and standby.stop() == 0
    assert_consistent(standby.data)


@pytest.mark.local_bodies("needs the bodies in the snapshots")
def test_snapshots_continue_after_an_erasure_and_are_verified_in_steps(main, standby, tmp_path):
    """The link fails during the transfers, and an erasure becomes due."""
    def is_erasing():
        return standby.admin.metrics()["tidemark_erasure_running"]
    clock = erasure.Clock(tmp_path)
    for name in USERS:
        store(main, name, *[LARGE] * 8)
    main.admin.add("gone", PASSWORD)
    main.admin.delete("gone")
    standby.wait_synced()
    wait_until(lambda: standby.admin.metrics()["tidemark_erasure_pending_seconds"] > 0, step=0.2)
    assert standby.stop() == 0
    standby.succeed("resync")
    standby.env.update(clock.env, TIDEMARK_VERIFY_BYTES="1")
    main.link.allowance = 16 * LARGE
    standby.start()
    wait_until(lambda: main.link.allowance <= 0 and files(standby.data, "bulk/*.zst"))
    clock.set_ahead(23)
    wait_until(is_erasing, step=0.2)
    let_time_pass(3, "some rounds fail")
    main.link.allowance = float("inf")
    standby.wait_synced()
    wait_until(lambda: not is_erasing(), step=0.2)
    expected = inboxes(main.connect)
    take_over(standby, "switch")
    assert inboxes(standby.connect) == expected and standby.stop() == 0
    assert_consistent(standby.data)


@pytest.mark.local_bodies("needs the bodies in the snapshots")
def test_an_account_that_is_deleted_during_its_snapshot_is_erased(make_site):
    """The last account shares its files with the first, and keeps them in use."""
    main = make_site(partitions=1).start()
    names, markers = ["user%d" % i for i in range(GROUPS + 1)], {"large": erasure.marker()}
    for name in names:
        main.admin.add(name, PASSWORD)
    with main.connect(names[0]) as c:
        append_all(c, [erasure.message(markers["large"], LARGE)])
    store(main, names[-1], *[LARGE] * 40)
    standby = make_site(partitions=1).join(main.admin, [main.link]).start()
    standby.wait_synced()
    assert standby.stop() == 0
    standby.succeed("resync")
    main.link.allowance = 16 * LARGE
    standby.start()
    wait_until(lambda: main.link.allowance <= 0 and files(standby.data, "bulk/*.zst"))
    main.admin.delete(names[0])
    main.link.allowance = float("inf")
    standby.wait_log("snapshot installed")
    path = "/erasures/%d" % main.admin.checked("POST", "/accounts/%s/erase" % names[0])["id"]
    wait_until(lambda: main.admin.checked("GET", path)["done"], 400, step=0.2)
    assert not erasure.find(standby.data, markers)


def test_a_backup_leaves_the_log_to_an_absent_standby(main, standby):
    assert standby.stop() == 0
    store(main, "ann", SMALL, LARGE)
    take_copy(main.admin)
    standby.start().wait_synced()
    assert "snapshot installed" not in "".join(standby.logs)


def retained_bytes(site: Site) -> float:
    return site.admin.metrics()["tidemark_log_retained_bytes"]


@pytest.mark.local_bodies("measures the log")
def test_the_log_waits_for_the_standby_across_a_backup_and_a_restart(make_site):
    main = make_site(partitions=64).start()  # so that a partition usually retains 4 MiB
    add_users(main.admin, main.connect)
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    assert standby.stop() == 0
    restart(main)
    store(main, "ann", *[25000] * 300)
    take_copy(main.admin)
    let_time_pass(6, "the log of the last seconds is retained in any case")
    restart(main)
    standby.start().wait_synced()
    assert "snapshot installed" not in "".join(standby.logs)
    store(main, "ann", *[25000] * 200)
    take_copy(main.admin)
    wait_until(lambda: retained_bytes(main) < 5000000, step=0.2)


@pytest.mark.local_bodies("measures the log")
@pytest.mark.parametrize("size", [25000, LARGE])
def test_only_the_partition_that_exceeds_the_budget_needs_a_snapshot(make_site, size):
    if not with_hooks():
        pytest.skip("the binary has no adjustable bounds")
    budget = 2000000
    main = make_site(partitions=16, env={
        "TIDEMARK_RETAINED_LOG_BYTES": str(budget), "TIDEMARK_BULK_FILE_BYTES": "500000",
        "TIDEMARK_UNFLUSHED_SECONDS": "1"}).start()
    add_users(main.admin, main.connect)
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    assert standby.stop() == 0
    for name in USERS:
        store(main, name, SMALL)
    store(main, "ann", *[size] * (2 * budget // size))
    restart(main)
    wait_until(lambda: 0 < retained_bytes(main) <= budget, step=0.2)
    wait_until(lambda: "the standby will copy whole partitions" in "".join(main.logs))
    standby.start().wait_synced()
    assert "".join(main.logs).count("retained-log is exceeded") == 1
    assert "".join(standby.logs).count("snapshot installed") == 1
    expected = inboxes(main.connect)
    take_over(standby, "switch")
    assert inboxes(standby.connect) == expected


@pytest.mark.local_bodies("measures the log")
def test_status_names_the_limit_of_an_absence_and_a_reload_changes_it(main, standby):
    def absence_with(options, limit):
        main.extra = usual + "retained-log: 50\n" + options
        main.write_config()
        main.signal(signal.SIGHUP)
        wait_until(lambda: (main.status()["max_absence"] or {}).get("limit") == limit, step=0.2)
        return main.status()["max_absence"]
    usual = main.extra
    assert standby.stop() == 0
    store(main, "ann", *[25000] * 20)
    absence_with("retained-log-size: 64M\n", "retained-log-size")
    absence = absence_with("retained-log-size: 256G\nretained-log-entries: 10000\n",
                           "retained-log-entries")
    assert absence["node"] == 1 and absence["seconds"] > 0
    assert main.admin.metrics()["tidemark_standby_max_absence_seconds"] > 0
    for words in ["status"], ["standby", "status"]:
        assert re.search(r"may be absent for \d+ \w+ at the current rate \(retained-log-entries on",
                         run_command(main.admin, *words).stderr)


def test_the_node_with_the_shortest_log_limits_the_absence():
    pages = [{"lag_ms": lag, "max_absence": {"seconds": most, "limit": "retained-log", "node": n}}
             for n, lag, most in ((1, 5, 90000), (2, 9, 10900))]
    standby = combined([*pages, {"lag_ms": 7}, {"lag_ms": 8, "max_absence": None}])
    assert standby["lag_ms"] == 5 and absence_text({"lag_ms": 7}) == ""
    assert absence_text(standby) == \
        "may be absent for 3 hours at the current rate (retained-log on node 2)"


@pytest.mark.slow
@pytest.mark.local_bodies("measures the log")
@pytest.mark.parametrize("size, snapshots", [("64M", 1), ("128M", 0)])
def test_a_larger_log_spares_the_standby_a_snapshot(make_site, size, snapshots):
    main = make_site(env={"TIDEMARK_UNFLUSHED_SECONDS": "1"})
    main.extra += "retained-log: 50\nretained-log-size: %s\nsearch: {index: false}\n" % size
    main.write_config()
    add_users(main.start().admin, main.connect)
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    assert standby.stop() == 0
    store(main, "ann", *[25000] * 3000)
    if snapshots:
        main.wait_log("the standby will copy whole partitions", 300)
    else:
        let_time_pass(6, "the log of the last seconds is retained in any case")
    standby.start().wait_synced()
    assert "".join(standby.logs).count("snapshot installed") == snapshots


@pytest.mark.slow
@pytest.mark.local_bodies("measures the log")
def test_a_partition_that_needs_a_snapshot_anyway_retains_no_log(make_site):
    if not with_hooks():
        pytest.skip("the binary has no adjustable bounds")
    main = make_site(partitions=512, env={"TIDEMARK_RETAINED_LOG_BYTES": "4000000",
                                          "TIDEMARK_UNFLUSHED_SECONDS": "1"}).start()
    add_users(main.admin, main.connect)
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_synced()
    wait_until(lambda: main.status()["state"] == "following", step=0.2)
    for _ in range(6):  # Each partition has now noticed the standby.
        standby.wait_synced()
    assert standby.stop() == 0
    wait_until(lambda: main.status()["state"] == "disconnected", step=0.2)
    store(main, "ann", *[25000] * 300)
    wait_until(lambda: retained_bytes(main) > 3000000, step=0.1)
    wait_until(lambda: retained_bytes(main) < 1500000, step=0.2)


@pytest.mark.slow
@pytest.mark.local_bodies("measures the log")
def test_a_nearly_full_disk_retains_no_log_for_the_standby(make_site):
    if not with_hooks():
        pytest.skip("the binary has no adjustable bounds")
    main = make_site(partitions=64, env={"TIDEMARK_RETAINED_LOG_BYTES": "1000000000"})
    with disks.small_disk_for(main, 512 << 20) as disk:
        add_users(main.start().admin, main.connect)
        standby = make_site().join(main.admin, [main.link]).start()
        standby.wait_synced()
        assert standby.stop() == 0
        mails = store(main, "ann", *[25000] * 300)
        restart(main)
        wait_until(lambda: retained_bytes(main) > 7000000, step=0.2)
        disk.narrow(4 << 20)
        wait_until(lambda: retained_bytes(main) < 1000000, step=0.2)
        disk.widen()
        standby.start().wait_synced()
        assert "snapshot installed" in "".join(standby.logs)
        take_over(standby, "switch")
        assert messages(standby.connect) == mails


def test_an_erasure_waits_for_the_log_only_until_the_standby_has_it(make_site):
    def progress():
        return main.admin.checked("GET", path)
    main = make_site(env={"TIDEMARK_STANDBY_MILLISECONDS": "600000"}).start()
    add_users(main.admin, main.connect)
    standby = make_site().join(main.admin, [main.link]).start()
    markers = {"small": erasure.marker(), "large": erasure.marker()}
    store(main, "ann", SMALL)
    with main.connect("eve") as c:
        append_all(c, [erasure.message(markers["small"]), erasure.message(markers["large"], LARGE)])
    standby.wait_synced()
    assert standby.stop() == 0 and erasure.find(standby.data, markers)
    main.admin.delete("eve")
    path = "/erasures/%d" % main.admin.checked("POST", "/accounts/eve/erase")["id"]
    wait_until(lambda: "log to be truncated" in progress()["nodes"][0]["activity"], step=0.2)
    let_time_pass(3, "the standby is absent")
    standby.start()
    wait_until(lambda: progress()["done"], 90, step=0.2)
    assert not erasure.find(main.data, markers) and not erasure.find(standby.data, markers)
    assert "snapshot installed" not in "".join(standby.logs)


def test_the_standby_reports_an_erasure_to_a_leader_that_has_not_heard_of_it(main, standby):
    path = erase_on_nodes(main, "eve")
    wait_until(lambda: main.admin.checked("GET", path)["done"], step=0.2)
    restart(standby)
    restart(main)
    for _ in range(2):  # Each round reports the result of the previous one.
        standby.wait_synced()
    assert main.admin.checked("GET", path)["standby"] == "done"


@pytest.mark.parametrize("is_announced", [True, False])
def test_a_standby_keeps_what_a_restored_main_site_has_lost(main, standby, is_announced):
    main.stop()
    copy_disk(main)
    lost = store(main.start(), "ann", SMALL)
    standby.wait_synced()
    roll_back(main)
    if is_announced:
        subprocess.run(main.command() + ["--restored"], check=True, capture_output=True)
    stored = store(main.start(), "ann", *[SMALL] * 5)
    main.link.allowance = float("inf")
    wait_until(lambda: "standby_follows" in problems(main), step=0.2)
    standby.stop()
    standby.refuses("switch", "has lost changes")
    if is_announced:
        standby.succeed("resync")
        standby.start().wait_synced()
    take_over(standby, "force-promote")
    assert bodies(standby.connect("ann")) == (stored if is_announced else lost)


@pytest.mark.parametrize("case", ["plain", *(
    pytest.param(case, marks=pytest.mark.slow)
    for case in ("copied while running", "standby restarted", "point lost"))])
def test_a_rollback_is_detected_after_the_logs_have_moved_on(main, standby, case):
    if case == "copied while running":
        main.signal(signal.SIGSTOP)
        os.waitid(os.P_PID, main.process.pid, os.WSTOPPED)
        copy_disk(main)
        main.signal(signal.SIGCONT)
    else:
        main.stop()
        copy_disk(main)
        main.start()
    lost = store(main, "ann", SMALL)
    assert not has_diverged(standby) and "warning" not in standby.status()
    roll_back(main)
    if case in ("standby restarted", "point lost"):
        standby.kill()
        if case == "point lost":
            os.remove(standby.data + "/standby-point")
        standby.start()
    stored = outrun_standby(main.start())
    assert has_diverged(standby)
    if case == "point lost":
        standby.stop()
        standby.succeed("resync")
        assert not has_diverged(standby.start())
    take_over(standby, "force-promote")
    assert bodies(standby.connect("ann")) == (stored if case == "point lost" else lost)


def test_a_main_site_without_epochs_is_followed_with_a_warning(make_site):
    if not with_hooks():
        pytest.skip("the binary cannot pretend an older protocol")
    main = make_site(env={"TIDEMARK_PROTOCOL": "10"}).start()
    standby = make_site().join(main.admin, [main.link]).start()
    standby.wait_log("may go unnoticed")
    wait_until(lambda: main.status()["state"] == "following")
    done = run_command(main.admin, "standby", "status")
    assert done.returncode == 0 and "may go unnoticed" in done.stderr
    assert not any(recorded_epochs(standby.data, 4))
    del main.env["TIDEMARK_PROTOCOL"]
    restart(main)
    main.admin.add("ann", PASSWORD)
    assert not has_diverged(standby) and "warning" not in standby.status()
    assert any(recorded_epochs(standby.data, 4))


@pytest.mark.slow
def test_sites_of_release_0_14_are_upgraded_and_a_rollback_to_it_is_detected(make_site):
    def use_release(site):
        site.command = lambda: [released, *Site.command(site)[1:]]
        return site
    try:
        released = history.program("e024e4f1", "debug")
    except LookupError as e:
        pytest.skip(str(e))
    main = use_release(make_site()).start()
    add_users(main.admin, main.connect)
    standby = use_release(make_site()).join(main.admin, [main.link]).start()
    standby.wait_synced()
    stored = []
    for site in (standby, main):
        assert site.stop() == 0
        copy_disk(site)
        del site.command
        site.start()
        stored += store(main, "ann", SMALL)
        assert not has_diverged(standby) and ("warning" in standby.status()) == (site is standby)
    roll_back(main)
    outrun_standby(use_release(main).start())
    assert has_diverged(standby)
    take_over(standby, "force-promote")
    assert bodies(standby.connect("ann")) == stored


@pytest.mark.local_bodies("damages the files that hold bodies")
def test_the_main_site_repairs_bodies_when_its_standby_returns(main, standby):
    stored = store(main, "ann", LARGE, SMALL)
    standby.wait_synced()
    standby.stop()
    restart(main)
    flip_in_mail(main.data, "bulk/*", stored[0])
    flip_in_mail(main.data, "state/*.blob", stored[1])
    text, _ = scrub(main.admin, "--now", code=3)
    assert "the standby is unreachable" in text and "no other replica" not in text
    standby.start()
    wait_until(lambda: not main.admin.checked("GET", "/scrub")["nodes"][0]["damage"], 300, 0.2)
    standby.stop()
    assert bodies(main.connect("ann")) == stored and main.stop() == 0
    assert_consistent(main.data)


@pytest.mark.slow
def test_a_body_that_both_sites_have_lost_does_not_stop_other_repairs(main, standby):
    stored = store(main, "ann", LARGE, LARGE)
    standby.wait_synced()
    write_to_files(main.admin)
    standby.stop()
    for site, message in ((standby, stored[0]), (main, stored[0]), (main, stored[1])):
        flip_in_mail(site.data, "bulk/*", message)
    standby.start().wait_synced()
    _, [report] = scrub(main.admin, "--now", code=3)
    assert [message["uid"] for message in report["affected"]] == [1]


def test_tokens_status_and_removal(main, standby, make_site):
    other = make_site()
    other.refuses("join", "not a token", "127.0.0.1:1/abc")
    other.refuses("join", "the key was rejected", standby.token)
    other.refuses("promote", "not a standby")
    assert "already has a standby" in run_command(main.admin, "standby", "token").stderr
    port = Admin("127.0.0.1", standby_port(main.logs))
    assert port.request("POST", "/standby/pull", "x" * 100)[0] == 403
    assert [port.request("GET", path)[0] for path in ("/accounts", "/metrics")] == [404, 404]
    assert standby.admin.request("POST", "/accounts", {"name": "x"})[0] == 404
    assert "is a standby" in run_command(standby.admin, "backup", "--to", main.path("b")).stderr
    with open(main.path("token"), "w") as f:
        f.write(main.admin.checked("POST", "/tokens", {"name": "x", "rights": "all"})["token"])
    assert Admin(standby.host, standby.admin.port, f.name).request("GET", "/standby")[0] == 401

    wait_until(lambda: main.status()["state"] == "following")
    assert "standby: following; lag " in run_command(main.admin, "node", "status").stderr
    assert run_command(standby.admin, "standby", "status").returncode == 0
    assert {"tidemark_disk_free_bytes", "tidemark_disk_encrypted"} <= set(standby.admin.metrics())
    standby.stop()
    restart(main)
    absent = run_command(main.admin, "standby", "status")
    assert absent.returncode == 3 and json.loads(absent.stdout)["synced_ms"]
    assert "standby" in problems(main)
    wait_until(lambda: main.admin.metrics()["tidemark_standby_lag_seconds"] > 1, step=0.2)

    assert run_command(main.admin, "standby", "remove").returncode == 0
    assert main.admin.metrics()["tidemark_standby_lag_seconds"] == -1
    made = run_command(main.admin, "standby", "token", "--advertise", "127.0.0.1")
    other.succeed("join", json.loads(made.stdout)["tokens"][0])
    standby.start().wait_log("the key was rejected")


def test_an_unused_token_expires(make_site, tmp_path):
    clock = erasure.Clock(tmp_path)
    main = make_site(env=clock.env).start()
    main.admin.checked("POST", "/standby")
    assert main.status() == {"state": "invited"}
    clock.set_ahead(0.05)
    wait_until(lambda: main.status() == {"state": "none"})


@pytest.mark.parametrize("ahead", ["main", "standby"])
def test_the_printed_time_holds_by_both_clocks(make_site, tmp_path, ahead):
    """No clock is set back, because the kernel would take its deadlines as expired."""
    clock = erasure.Clock(tmp_path)
    clock.set_ahead(3)
    options = {"main": {}, "standby": {}, ahead: {"env": clock.env}}
    main = make_site(**options["main"]).start()
    standby = make_site(**options["standby"]).join(main.admin, [main.link]).start()
    wait_until(lambda: main.status()["state"] == "following")
    assert max(main.status()["lag_ms"], standby.status()["lag_ms"]) < 600000
    main.kill()
    printed = take_over(standby, "promote")["synced_ms"] / 1000
    assert 0 < time.time() - printed < 600


@pytest.mark.parametrize("kind", [
    pytest.param("bulk/*.bulk", marks=pytest.mark.local_bodies("damages a file that holds bodies")),
    "state/*.sst"])
def test_the_scrubber_repairs_from_the_main_site(main, standby, kind):
    stored = store(main, "ann", LARGE, *[1000] * 50)
    standby.wait_synced()
    restart(standby)
    if kind.startswith("bulk"):
        flip_in_mail(standby.data, kind, stored[0])
    else:
        standby.stop()
        for path in files(standby.data, kind):
            flip(path, 10)
        standby.start()
    standby.admin.checked("POST", "/scrub")
    wait_until(lambda: standby.admin.metrics()["tidemark_scrub_repaired_total"] > 0, 300, 0.2)
    scrub(standby.admin, "--now")
    standby.wait_synced()
    take_over(standby, "switch")
    assert bodies(standby.connect("ann")) == stored


def test_the_packs_of_an_absent_standby_stay(make_site, tmp_path):
    with S3Mock(tmp_path) as mock:
        main, standby = make_site(partitions=1, args=("--collect-after", "1")), make_site()
        for site in (main, standby):
            site.extra += cold_section({"main": mock.store}, test=FAST, cache=0, keep="1d")
            site.write_config()
        main.start().admin.add("ann", PASSWORD)
        stored = store(main, "ann", LARGE)
        wait_packed(main.admin, stored)
        standby.join(main.admin, [main.link]).start().wait_synced()
        standby.stop()
        restart(main)  # The leader no longer knows that the standby was recently in sync.
        with main.connect("ann") as c:
            c.select()
            c.okay(r"STORE 1 +FLAGS (\Deleted)")
            c.okay("CLOSE")
        wait_until(lambda: any(value for name, value in main.admin.metrics().items()
                               if name.startswith("tidemark_cold_expired_bytes")), step=0.2)
        wait_rounds(mock, 3)
        assert packs(mock) and "standby" in reasons(main.admin, "deletion_paused")
        standby.start()
        wait_until(lambda: not packs(mock))
        stored = store(main, "ann", LARGE)
        wait_packed(main.admin, stored)
        take_over(standby, "switch")
        assert bodies(standby.connect("ann")) == stored


@pytest.mark.parametrize("source", ["standby", "retired site"])
def test_mail_is_rescued_from_a_directory_with_any_role(main, standby, source):
    stored = store(main, "ann", LARGE)
    standby.wait_synced()
    old, new = standby, main
    if source == "retired site":
        take_over(standby, "switch")
        old, new = main, standby
    old.stop()
    expunge(new.connect("ann"))
    rescue(new, old.data)
    assert bodies(new.connect("ann")) == stored


def test_a_backup_of_the_old_site_rescues_its_last_messages(main, standby, tmp_path):
    stored = store(main, "ann", SMALL)
    standby.wait_synced()
    main.link.allowance = 0
    stored += store(main, "ann", SMALL)
    take_over(standby, "promote")
    assert run_command(main.admin, "backup", "--to", tmp_path).returncode == 0
    code, text, _ = run_script("restore", "ann", "--into", "--from", tmp_path,
                               "--admin", "127.0.0.1:%d" % standby.admin.port,
                               "--server", "127.0.0.1:%d" % standby.ports["imap"])
    assert code == 0 and bodies(standby.connect("ann")) == stored, text


def test_a_standby_warns_only_if_no_address_works(make_site, main):
    warning = "cannot follow the main site"
    with contextlib.closing(Link(main.link.find_port)) as other:
        standby = make_site().join(main.admin, [main.link, other]).start()
        standby.wait_synced()
        main.link.allowance = 0
        standby.wait_synced()
        standby.wait_synced()
        assert warning not in standby.log_tail()
        other.allowance = 0
        standby.wait_log(warning)
