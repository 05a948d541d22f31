"""A pack that its store has lost is named, stops nothing else, and comes back with a good copy.
Without proof, nothing is lost."""
import os
import random
import shlex
import shutil

import pytest

from lib.backups import SOON, Place, named as named_missing, share_of
from lib.bitflips import LARGE, SMALL, append_all, assert_consistent, random_mail, run_script, scrub
from lib.cold_commands import cold, health_problems, wait_packed
from lib.cold_stores import S3Mock, cold_section
from lib.erasure import run_erase
from lib.lost_bodies import assert_served
from lib.packing import DAILY, packs, reasons, total
from lib.traces import trace
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only,
              pytest.mark.local_bodies("backs up the bodies before it packs them")]

LOST_TEXT, TEMPORARY_TEXT = "damaged and cannot be read", "temporarily unavailable"
CHUNK_BYTES = 128 << 10


class Site(Place):
    """UIDs 1 to 3 are in the pack `first`, and UID 4 is in `second`. Work has a copy of UID 2. The
    backup predates the packing, and no round inspects the store during a test."""

    def __init__(self, mock):
        super().__init__(extra="partitions: 1\n")
        self.mock, self.admin = mock, self.server.admin
        self.mails = [random_mail(random.Random(i), size)
                      for i, size in enumerate((SMALL, 2 * LARGE, SMALL, SMALL))]

    def fill(self, backs_up):
        with self.client() as c:
            append_all(c, self.mails[:3])
            c.okay("CREATE Work")
            c.select()
            c.okay("COPY 2 Work")
        if backs_up:
            self.ops("backup")
        self.restart(main=self.mock.store)
        wait_packed(self.admin, self.mails[:3])
        self.first, = packs(self.mock)
        with self.client() as c:
            append_all(c, self.mails[3:])
        self.restart(main=self.mock.store)
        wait_until(lambda: total(self.admin, "live_packs") == 2)
        self.second, = packs(self.mock) - {self.first}

    def restart(self, cache=0, **stores):
        assert self.server.stop() == 0
        self.server.extra = "partitions: 1\n" + (
            cold_section(stores, test=DAILY, cache=cache) if stores else "")
        self.server.write_config()
        self.admin = self.server.start().admin
        wait_until(lambda: total(self.admin, "partitions") == 1)

    def refusal(self, uid):
        with self.client() as c:
            c.okay("EXAMINE INBOX")
            return c.cmd("UID FETCH %d BODY.PEEK[]" % uid).text

    def assert_served(self, lost=()):
        with self.client() as c:
            assert_served(c, self.mails, lost)

    def damage_second_chunk(self):
        """Damages UID 2, and returns the intact pack."""
        intact = self.mock.objects[self.first]
        at = len(intact) // 2
        self.mock.objects[self.first] = intact[:at] + bytes([intact[at] ^ 1]) + intact[at + 1:]
        return intact


@pytest.fixture
def site(request, tmp_path):
    with S3Mock(tmp_path) as mock:
        s = Site(mock)
        try:
            s.fill(getattr(request, "param", False))
            yield s
            assert s.server.stop() == 0
            assert_consistent(s.server.data)
        finally:
            s.server.remove()


# Otherwise pytest would take the scope of the fixture `site` in conftest.py.
with_backup = pytest.mark.parametrize("site", [True], indirect=True, ids=[""], scope="function")


def named(text):
    return [line[line.index(state):] for line in text.splitlines()
            for state in ("LOST: ", "UNAVAILABLE: ") if state in line]


def test_damage_that_a_client_finds_is_recorded_and_does_not_stop_a_drain(site):
    intact = site.damage_second_chunk()
    wait_until(lambda: LOST_TEXT in site.refusal(2))
    site.mock.fail("denied")  # so that only the rows know it
    site.restart(main=site.mock.store)
    wait_until(lambda: "1 pack is missing or damaged" in health_problems(site.admin))
    assert LOST_TEXT in site.refusal(2) and TEMPORARY_TEXT in site.refusal(1)
    site.mock.fail(None)

    site.restart(main=site.mock.store | {"drain": True})
    wait_until(lambda: (total(site.admin, "live_packs"), total(site.admin, "lost_bodies"),
                        total(site.admin, "due_bodies")) == (0, 1, 0))
    assert not reasons(site.admin, "packing_paused")
    site.restart()
    wait_until(lambda: total(site.admin, "lost_bodies") == 1)
    assert named(cold(site.admin, "check", code=3)[0]) == [
        "LOST: joe: folder INBOX, UID 2", "LOST: joe: folder Work, UID 1"]
    site.assert_served(lost=[2])
    with site.client() as c:
        c.select()
        for at in 0, 2 * CHUNK_BYTES:
            part = c.okay("UID FETCH 2 BODY.PEEK[]<%d.%d>" % (at, CHUNK_BYTES)).by_uid()[2]
            assert part["BODY[]<%d>" % at] == site.mails[1][at:at + CHUNK_BYTES]

    site.mock.objects[site.first] = intact
    site.restart(main=site.mock.store | {"drain": True})
    site.assert_served()
    wait_until(lambda: total(site.admin, "dead_bytes") > len(intact) and
               total(site.admin, "lost_bodies") + total(site.admin, "live_packs") == 0)
    site.mock.fail("denied")
    site.assert_served()


def test_only_the_right_store_proves_that_a_pack_is_missing(site):
    site.restart(main=site.mock.store | {"url": site.mock.url + "/mistyped", "drain": True})
    assert named(cold(site.admin, "check", code=3)[0]) == [
        "UNAVAILABLE: joe: folder INBOX, UID 1:4", "UNAVAILABLE: joe: folder Work, UID 1"]
    assert TEMPORARY_TEXT in site.refusal(1) and total(site.admin, "live_packs") == 2

    site.restart(main=site.mock.store)
    intact = site.mock.objects.pop(site.second)
    site.mock.refused[site.first] = "archived"
    assert named(cold(site.admin, "check", "--read", code=3)[0]) == [
        "LOST: joe: folder INBOX, UID 4", "UNAVAILABLE: joe: folder INBOX, UID 1:3",
        "UNAVAILABLE: joe: folder Work, UID 1"]
    assert TEMPORARY_TEXT in site.refusal(1) and LOST_TEXT in site.refusal(4)

    site.mock.refused.clear()
    site.mock.objects[site.second] = intact
    site.assert_served()
    wait_until(lambda: site.admin.metrics()["tidemark_cold_missing"] == 0)
    assert "4 messages verified" in cold(site.admin, "check", "--read")[0]


@with_backup
def test_a_plain_restore_heals_the_messages_of_a_missing_pack(site):
    del site.mock.objects[site.first]
    cold(site.admin, "check", code=3)
    text, result = site.ops("restore", "joe", "--into")
    assert (result["healed"], result["added"]) == (4, 0) and "already present" not in text
    site.assert_served()
    assert "no problems found" in cold(site.admin, "check")[0]


@with_backup
def test_backups_spare_the_last_copy_of_a_lost_pack_and_a_cache_does_not_hide_it(site):
    good, = share_of(site).times()
    site.restart(main=site.mock.store, cache="16M")
    site.assert_served()
    packed = site.ops("backup")[1]["time"]
    del site.mock.objects[site.first]
    assert "checked 2 packs" in cold(site.admin, "check", code=3)[0]
    text, result = site.ops("backup", "--keep", SOON, code=1)
    assert "joe: folder INBOX, UID 1:3" in text and len(result["missing"]) == 4
    assert share_of(site).times() == [good, packed, result["time"]]
    text, _ = site.ops("backup", "--check", code=1)
    assert "joe: folder Work, UID 1" in text and "undamaged" not in text

    site.assert_served()  # from the cache
    assert site.ops("restore", "JOE", "--heal")[1]["healed"] == 4
    site.restart(main=site.mock.store)
    site.assert_served()
    assert site.ops("backup", "--keep", SOON)[1]["removed"] == 3


@with_backup
def test_backups_from_before_the_loss_of_a_whole_store_stay(site):
    good, = share_of(site).times()
    site.mock.objects.clear()  # Without the identity, no loss is recorded.
    cold(site.admin, "check", code=3)
    for _ in range(2):
        text, result = site.ops("backup", "--keep", SOON)
        assert "has the wrong identity" in text and share_of(site).times() == [good, result["time"]]


def test_a_loss_is_reported_without_the_cold_section(site):
    del site.mock.objects[site.second]
    site.restart(main=site.mock.store | {"drain": True})
    wait_until(lambda: total(site.admin, "lost_bodies") == 1 and
               not total(site.admin, "live_packs"))
    site.restart()
    wait_until(lambda: "1 pack is missing or damaged" in health_problems(site.admin))
    assert named_missing(site.ops("backup", code=1)[1]) == [("joe", "INBOX", 4)]
    text, _ = site.ops("restore", "--to", site.server.path("restored"), code=1)
    assert "not restored: joe: folder INBOX, UID 4" in text and site.mock.url in text


@with_backup
def test_a_lost_pack_stops_nothing_else(site):
    site.mock.objects[site.first] = site.mock.objects[site.first][:-100]
    del site.mock.objects[site.second]
    assert named(scrub(site.admin, "--now", code=3)[0]) == ["LOST: joe: folder INBOX, UID 3:4"]
    shutil.rmtree(os.path.join(site.server.data, "words"))
    site.restart(main=site.mock.store)
    site.mails.append(random_mail(random.Random(9), SMALL))
    with site.client() as c:
        append_all(c, site.mails[-1:])
        wait_until(lambda: site.admin.metrics()["tidemark_search_index_messages"] == 5)
        c.select()
        found = [c.okay('UID SEARCH BODY "%s"' % mail.split(b"\r\n")[-4][:20].decode()).search()
                 for mail in site.mails]
        assert found == [[1], [2], [], [], [5]]
    site.admin.add("ann", "secret")
    site.admin.delete("ann")
    assert run_erase(site.admin, "ann").returncode == 0
    assert trace(site.server, "joe")[0] == 0
    site.ops("backup", code=1)

    text, _ = cold(site.admin, "check", "--from", site.vault, code=3)
    script, *words = shlex.split(text.partition("to heal from a backup: ")[2].splitlines()[0])
    code, text, result = run_script(os.path.basename(script), *words)
    assert (code, result["healed"]) == (1, 1) and "UID 4: unreadable and not healed" in text
    site.assert_served(lost=[4])  # No backup has it.


def test_the_intact_bodies_of_a_damaged_pack_move_to_another_store(site):
    site.damage_second_chunk()
    other = site.mock.store | {"url": site.mock.url + "/other"}
    site.restart(main=site.mock.store | {"drain": True}, other=other)
    wait_until(lambda: total(site.admin, "lost_bodies") == 1 and not total(site.admin, "due_bodies")
               and "store main (draining): 0 bytes" in cold(site.admin, "status", code=3)[0])
    assert site.first in site.mock.objects
    site.restart(other=other)
    site.assert_served(lost=[2])
    text, _ = cold(site.admin, "check", "--read", code=3)
    assert len(named(text)) == 2 and "INCOMPLETE" not in text
    with site.client() as c:
        for folder, uid in ("INBOX", 2), ("Work", 1):
            c.select(folder)
            c.okay("UID STORE %d +FLAGS (\\Deleted)" % uid)
            c.okay("EXPUNGE")
    site.server.args = ["--collect-after", "1"]
    site.restart(other=other)
    wait_until(lambda: site.admin.checked("POST", "/cold/check", {}) and
               not site.admin.metrics()["tidemark_cold_missing"] + total(site.admin, "lost_bodies"))
