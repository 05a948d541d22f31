"""A backup accounts for every body, and a restore heals a lost one in place."""
import base64
import os
import random
import shlex
import shutil

import pytest

from lib import bitflips
from lib.backups import SOON, Place, named, next_second, share_of
from lib.bitflips import LARGE, SMALL, append_all, files, flip_in_mail, random_mail
from lib.lost_bodies import SMALL_FILES, scrub_now
from tidemark.backup.words import time_text

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only,
              pytest.mark.local_bodies("damages the file of a body")]

ITEMS = "(UID FLAGS EMAILID MODSEQ)"


@pytest.fixture
def site():
    """Has a small and two large messages, and a copy of the first large one in Work."""
    place = Place(extra="partitions: 2\n", env=SMALL_FILES)
    rng = random.Random(1)
    place.mails = [random_mail(rng, size) for size in (SMALL, LARGE, 2 * LARGE)]
    with place.client() as c:
        append_all(c, place.mails[:2])
        c.okay("CREATE Work")
        c.select()
        c.okay("STORE 2 +FLAGS (\\Flagged urgent)")
        c.okay("COPY 2 Work")
    restart(place)  # begins another file in bulk/
    with place.client() as c:
        append_all(c, place.mails[2:])
    yield place
    try:
        assert place.server.stop() == 0
    finally:
        place.server.remove()


def restart(site, meanwhile=lambda: None):
    assert site.server.stop() == 0
    meanwhile()
    site.server.start()


def first_bulk_file(site):
    return files(site.server.data, "bulk/*.bulk")[0]


def listing(site):
    with site.client() as c:
        return [(c.okay("EXAMINE " + folder).codes()["UIDVALIDITY"],
                 c.okay("FETCH 1:* " + ITEMS).by_number()) for folder in ("INBOX", "Work")]


def assert_all_readable(site):
    with site.client() as c:
        assert bitflips.bodies(c) == site.mails
        c.okay("EXAMINE Work")
        assert c.okay("FETCH 1 BODY.PEEK[]").by_number()[1]["BODY[]"] == site.mails[1]


LOST = [("joe", "INBOX", 2), ("joe", "Work", 1)]


def test_a_lost_file_is_named_kept_in_a_backup_and_healed(site):
    good = site.ops("backup")[1]["time"]
    before = listing(site)
    restart(site, lambda: os.unlink(first_bulk_file(site)))
    counted = site.server.admin.metrics()["tidemark_backup_time_seconds"]
    text, result = site.ops("backup", code=1)
    assert named(result) == LOST and "joe: folder Work, UID 1" in text
    shutil.rmtree(share_of(site).audits)  # as if release 0.12.0 had made them
    for _ in range(2):
        result = site.ops("backup", "--keep", SOON, code=1)[1]
        assert result["removed"] == 1 and share_of(site).times() == [good, result["time"]]
    restart(site)
    metrics = site.server.admin.metrics()
    assert metrics["tidemark_backup_incomplete"] == 1
    assert abs(metrics["tidemark_backup_time_seconds"] - counted) <= 1
    text, _ = site.ops("backup", "--check", code=1)
    assert "joe: folder INBOX, UID 2" in text and "undamaged" not in text
    assert "make another backup" in text
    text, result = site.ops("restore", "--to", site.server.path("restored"), code=1)
    assert named(result) == LOST and "not restored: joe: folder INBOX, UID 2" in text

    text, result = site.ops("restore", "joe", "--into", "--folder", "INBOX")
    assert (result["healed"], result["added"]) == (1, 0) and "2 were already present" in text
    restart(site)
    assert_all_readable(site)
    assert listing(site) == before
    site.ops("backup")
    assert "the newest backup is complete" in site.ops("backup", "--check", code=1)[0]
    assert site.ops("backup", "--keep", SOON)[1]["removed"] == 3
    assert site.server.admin.metrics()["tidemark_backup_incomplete"] == 0
    assert "complete and undamaged" in site.ops("backup", "--check")[0]


def test_scrub_prints_the_command_that_heals_a_small_body(site):
    site.ops("backup")
    restart(site, lambda: flip_in_mail(site.server.data, "state/*.blob", site.mails[0]))
    text, _ = bitflips.scrub(site.server.admin, "--now", "--from", site.vault, code=3)
    script, *words = shlex.split(text.partition("to restore: ")[2].splitlines()[0])
    code, text, result = bitflips.run_script(os.path.basename(script), *words)
    assert (code, result["healed"]) == (0, 1), text
    bitflips.scrub(site.server.admin, "--now")
    restart(site)
    assert_all_readable(site)


def test_the_route_refuses_bytes_that_are_not_the_message(site):
    emailid = listing(site)[0][1][2]["EMAILID"][0]
    path, admin = "/chunks/joe/%s-" % emailid, site.server.admin
    chunks = [admin.checked("GET", path + str(n)) for n in range(3)]
    assert b"".join(base64.b64decode(c["content"]) for c in chunks[:2]) == site.mails[1]

    def put(n, content, size=len(site.mails[1]), path=path):
        return admin.request("PUT", path + str(n), {"size": size, "content": content})[0]

    other = base64.b64encode(site.mails[2][:128 << 10]).decode()
    assert put(0, other) == put(2, chunks[1]["content"]) == 409
    assert put(3, other) == put(0, other, path="/chunks/joe/M%s-" % ("0" * 32)) == 404
    assert put(0, "") == put(0, "?") == 400
    restart(site, lambda: os.unlink(first_bulk_file(site)))
    assert admin.checked("GET", path + "0")["content"] is None
    assert put(0, other) == 409  # the chunk's place still has its checksum
    assert put(1, chunks[0]["content"]) == put(0, chunks[0]["content"], size=1) == 409
    assert [put(n, chunks[n]["content"]) for n in range(3)] == [204] * 3
    assert not scrub_now(admin)[0]["damage"]  # before the next flush is due
    assert_all_readable(site)
    assert chunks[2]["content"][:20] not in "".join(site.server.logs)


def test_a_restore_reads_past_a_message_that_no_backup_has(site):
    path = files(site.server.data, "bulk/*.bulk")[0]
    restart(site, lambda: os.truncate(path, 140_000))  # breaks off a FETCH in its second chunk
    assert named(site.ops("backup", code=1)[1]) == LOST
    text, result = site.ops("restore", "joe", "--folder", "INBOX", code=1)
    assert result["added"] == 2 and "already present" not in text
    assert "cannot read 1 message in the backup (folder INBOX, UID 2)" in text
    assert "folder INBOX, UID 2: unreadable and not healed" in text


def remove_blob(site):
    os.unlink(flip_in_mail(site.server.data, "state/*.blob", site.mails[0]))


@pytest.mark.slow
@pytest.mark.parametrize("damage, lost", [
    (remove_blob, [("joe", "INBOX", 1)]),
    (lambda site: flip_in_mail(site.server.data, "state/*.blob", site.mails[0]),
     [("joe", "INBOX", 1)]),
    (lambda site: flip_in_mail(site.server.data, "bulk/*.bulk", site.mails[1]), LOST),
    (lambda site: os.truncate(files(site.server.data, "bulk/*.bulk")[-1], 4096),
     [("joe", "INBOX", 3)])],
    ids=["blob removed", "blob flipped", "bulk flipped", "bulk truncated"])
def test_damage_under_a_running_server_is_named(site, damage, lost):
    damage(site)
    assert named(site.ops("backup", code=1)[1]) == lost
    site.ops("backup", "--check", code=1)
    assert named(site.ops("restore", "--to", site.server.path("restored"), code=1)[1]) == lost


@pytest.mark.slow
@pytest.mark.parametrize("suffix, lost", [(".blob", [("joe", "INBOX", 1)]), (".bulk", LOST)])
def test_a_full_restore_saves_the_rest_of_a_damaged_backup(site, suffix, lost):
    site.ops("backup")
    share = share_of(site)
    name = min(name for name in share.newest().files if name.endswith(suffix))
    bitflips.flip(share.file_path(share.newest().files[name].file), 2000)
    data = site.server.path("restored")
    assert named(site.ops("restore", "--to", data, code=1)[1]) == lost
    other = site.started_with(data)
    try:
        with site.client(other) as c:
            c.okay("EXAMINE INBOX")
            assert c.okay("FETCH 3 BODY.PEEK[]").by_number()[3]["BODY[]"] == site.mails[2]
    finally:
        other.kill()
        other.remove()


@pytest.mark.slow
def test_a_message_is_healed_from_the_changes_before_its_first_backup(site):
    site.ops("backup")
    site.mails.append(random_mail(random.Random(2), SMALL))
    with site.client() as c:
        append_all(c, site.mails[3:])
    restart(site, lambda: flip_in_mail(site.server.data, "state/*.blob", site.mails[3]))
    site.ops("backup", code=1)
    assert site.ops("restore", "joe", "--heal")[1]["healed"] == 1
    assert_all_readable(site)


def test_the_restore_of_an_empty_server_names_the_earlier_backup(site):
    good = time_text(site.ops("backup")[1]["time"])
    restart(site, lambda: shutil.rmtree(site.server.data))
    next_second()
    site.ops("backup")
    assert good in site.ops("restore", "--to", site.server.path("empty"), code=1)[0]
    text, result = site.ops("restore", "--to", site.server.path("full"), "--at", good)
    assert result["bytes"] > LARGE and "another installation" not in text


def test_scrub_reports_a_mistyped_backup_directory(site):
    restart(site, lambda: os.unlink(first_bulk_file(site)))
    text, _ = bitflips.scrub(site.server.admin, "--now", "--from", site.vault, code=3)
    assert "there is no backup in " + site.vault in text
