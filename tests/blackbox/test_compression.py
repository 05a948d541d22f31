"""Large messages settle in compressed files of one partition each, and stay as they were."""
import itertools
import os
import random
import shutil
import signal
import subprocess
import time

import pytest

from lib import compressed, disks, erasure, history
from lib.backups import Place, expunge, next_second
from lib.bitflips import (append_all, assert_consistent, bodies, files, flip_in_mail, random_mail,
                          scrub, write_to_files)
from lib.compressed import (AS_RELEASED, CONVERTED, NEVER, SOON, await_compression, bytes_in,
                            files_by_partition, wordy_mail)
from lib.erasure_groups import files_with
from lib.lost_bodies import named, reports
from lib.server import Server, with_hooks
from lib.waiting import let_time_pass, wait_until
from tidemark.backup.node import copy_of
from tidemark.migrate.admin import Admin

pytestmark = [pytest.mark.tidemark_only, pytest.mark.local_bodies("examines the files of bulk/")]

LARGE = 100_000  # one chunk
STALLED = "large bodies stay in state/ until more disk space is free"
LIMIT = compressed.LIMIT_SECONDS


@pytest.fixture(autouse=True)
def needs_hooks():
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")


@pytest.fixture
def node():
    server = Server(extra="partitions: 2\n", args=("--collect-after", "1"))
    server.usual_env, server.rng = dict(server.env), random.Random(1)
    yield server
    server.remove()


@pytest.fixture
def disk(node):
    with disks.small_disk_for(node) as small:
        yield small


def restart(node, env):
    assert node.stop() == 0, node.log_tail()
    node.env = {**node.usual_env, **env}
    node.start()


def fill(node, partition, mails):
    """Appends the messages to a new account in the partition, and returns its name."""
    known = {account["name"] for account in node.admin.list()}
    name = next(name for name in map("user{}".format, itertools.count()) if name not in known
                and node.admin.checked("GET", "/cluster/owner/" + name)["partition"] == partition)
    with erasure.log_in(node, name) as c:
        append_all(c, mails)
    return name


def stored(node, name):
    with erasure.log_in(node, name, create=False) as c:
        return bodies(c)


def wordy_mails(node, count):
    return [wordy_mail(node.rng, LARGE) for _ in range(count)]


def minimum_protocol(node):
    with open(os.path.join(node.data, "node")) as f:
        return dict(line.split() for line in f).get("protocol")


def test_an_erasure_rewrites_only_the_files_of_its_partition(node):
    restart(node, SOON)
    markers = {"body": erasure.marker()}
    mails = [wordy_mails(node, 12), wordy_mails(node, 12)]
    names = [fill(node, partition, mails[partition]) for partition in (0, 1)]
    leaver = fill(node, 0, [wordy_mail(node.rng, LARGE, markers["body"])])
    await_compression(node.admin)
    assert bytes_in(node.data, "bulk/*") < 25 * LARGE / 2
    assert minimum_protocol(node) == "12"
    before = files_by_partition(node.data)
    assert "bulk/zst" in erasure.places(erasure.find(node.data, markers))

    with erasure.log_in(node, names[1], create=False) as c:
        expunge(c, "1")
    node.admin.delete(leaver)
    erasure.erase(node, leaver)
    after = files_by_partition(node.data)
    assert erasure.find(node.data, markers) == {}
    assert after[0] != before[0] and after[1] == before[1]
    assert bytes_in(node.data, "state/*.blob") < LARGE
    assert [stored(node, name) for name in names] == [mails[0], mails[1][1:]]
    assert node.stop() == 0
    assert_consistent(node.data)


@pytest.mark.slow
@pytest.mark.parametrize("loss", ["nothing", "erasure-partitions", "a file of bulk/"])
def test_an_erasure_finds_the_partition_after_a_restart(node, loss, tmp_path):
    restart(node, NEVER)
    markers = {"body": erasure.marker()}
    mails = wordy_mails(node, 12)
    name = fill(node, 1, mails)
    leaver = fill(node, 1, [wordy_mail(node.rng, LARGE, markers["body"])])
    restart(node, SOON)
    await_compression(node.admin)
    [file] = [os.path.join(node.data, "bulk", f) for f in files_with(node.data, markers["body"])]
    node.admin.delete(leaver)
    node.kill()
    if loss == "erasure-partitions":
        os.remove(os.path.join(node.data, loss))
    elif loss != "nothing":
        shutil.move(file, tmp_path / "away")
    node.start()
    erasure.erase(node, leaver)
    if loss == "a file of bulk/":
        shutil.move(tmp_path / "away", file)
        erasure.erase(node, leaver)
    assert erasure.find(node.data, markers) == {}
    assert stored(node, name) == mails


@pytest.mark.slow
def test_the_space_of_expunged_messages_returns(node):
    restart(node, {**SOON, "TIDEMARK_SWEEP_STEPS": "10"})
    mails = wordy_mails(node, 30)
    name = fill(node, 0, mails)
    await_compression(node.admin)
    before = bytes_in(node.data, "bulk/*")
    with erasure.log_in(node, name, create=False) as c:
        expunge(c, ",".join(map(str, range(1, 31, 3))))
    wait_until(lambda: bytes_in(node.data, "bulk/*") < before * 0.7, LIMIT, 0.2)
    assert stored(node, name) == [mail for i, mail in enumerate(mails) if i % 3 != 0]


def move_into_state(node):
    restart(node, AS_RELEASED)
    wait_until(lambda: not bytes_in(node.data, "bulk/*"), LIMIT, 0.2)
    assert node.stop() == 0
    assert minimum_protocol(node) is None


@pytest.mark.parametrize("release", [pytest.param(None, marks=pytest.mark.ci),
                                     pytest.param("e024e4f1", marks=pytest.mark.slow)])
def test_the_large_bodies_of_older_releases_leave_state(node, release):
    if release:
        try:
            node.program = history.program(release, "debug")
        except LookupError as e:
            pytest.skip(str(e))
    restart(node, AS_RELEASED)
    mails = [[*wordy_mails(node, 5), wordy_mail(node.rng, 5000), random_mail(node.rng, 400_000)]
             for _ in range(2)]
    names = [fill(node, partition, mails[partition]) for partition in (0, 1)]
    move_into_state(node)
    assert bytes_in(node.data, "state/*.blob") > 10 * LARGE

    node.program = None
    restart(node, SOON)
    node.wait_log(CONVERTED, LIMIT)
    assert bytes_in(node.data, "state/*.blob") < LARGE
    assert files_by_partition(node.data).keys() == {0, 1} and minimum_protocol(node) == "12"
    assert [stored(node, name) for name in names] == mails
    assert node.stop() == 0
    assert_consistent(node.data)


@pytest.mark.slow
def test_the_conversion_is_throttled_and_gives_way_to_a_backup_and_an_erasure(node):
    restart(node, AS_RELEASED)
    mails, markers = wordy_mails(node, 40), {"body": erasure.marker()}
    name = fill(node, 0, mails)
    leaver = fill(node, 1, [wordy_mail(node.rng, LARGE, markers["body"])])
    move_into_state(node)
    node.extra += "erasure: {rate: 20K}\n"
    node.write_config()
    restart(node, {**SOON, "TIDEMARK_BULK_STEP_BYTES": "10000"})
    wait_until(lambda: bytes_in(node.data, "bulk/*.zst"), LIMIT, 0.2)

    with copy_of(Admin("127.0.0.1:%d" % node.admin.port)):
        let_time_pass(2, "the current step ends")
        paused = bytes_in(node.data, "bulk/*.zst")
        let_time_pass(12, "two more messages would be converted")
        assert bytes_in(node.data, "bulk/*.zst") == paused < len(mails) * LARGE / 20
    wait_until(lambda: bytes_in(node.data, "bulk/*.zst") > paused, LIMIT, 0.2)

    node.admin.delete(leaver)
    node.admin.checked("POST", "/accounts/%s/erase" % leaver, {})
    node.wait_log("erasure pass started", LIMIT)
    node.extra = node.extra.replace("20K", "1G")
    node.write_config()
    node.signal(signal.SIGHUP)
    node.wait_log(CONVERTED, LIMIT)
    assert erasure.is_erased(node.admin) and erasure.find(node.data, markers) == {}
    assert stored(node, name) == mails


@pytest.mark.slow
def test_a_backup_of_the_last_release_heals_compressed_mail(tmp_path):
    try:
        program = history.program("e024e4f1", "debug")
    except LookupError as e:
        pytest.skip(str(e))
    site, rng = Place(program=program, extra="partitions: 1\n", env=SOON), random.Random(1)
    try:
        mails = [wordy_mail(rng, LARGE) for _ in range(3)]
        with site.client() as c:
            append_all(c, mails)
        history.extract_tools("e024e4f1", str(tmp_path))
        subprocess.run([tmp_path / "ops" / "backup", "--to", site.vault,
                        "--admin", "127.0.0.1:%d" % site.server.admin.port],
                       env=dict(os.environ, TIDEMARKD=program), check=True)
        assert site.server.stop() == 0
        site.server.program = None
        site.server.start()
        wait_until(lambda: bytes_in(site.server.data, "bulk/*.zst"), LIMIT, 0.2)
        await_compression(site.server.admin)
        flip_in_mail(site.server.data, "bulk/*.zst", mails[1])
        scrub(site.server.admin, "--now", code=3)
        site.ops("restore", "joe", "--heal")
        assert bodies(site.client()) == mails
        scrub(site.server.admin, "--now")
        wait_until(lambda: bytes_in(site.server.data, "state/*.blob") < LARGE / 10, LIMIT, 0.2)
        assert bodies(site.client()) == mails
    finally:
        site.server.remove()


@pytest.mark.slow
def test_the_conversion_continues_while_a_routine_erasure_waits_for_the_log(node, tmp_path):
    """A pass starts after 15 days, and is urgent after 22.5. A backup retains the log."""
    clock = erasure.Clock(tmp_path)
    node.usual_env.update(clock.env)
    restart(node, AS_RELEASED)
    mails = wordy_mails(node, 12)
    name, leaver = fill(node, 0, mails), fill(node, 0, wordy_mails(node, 1))
    move_into_state(node)
    restart(node, AS_RELEASED)
    node.admin.delete(leaver)
    wait_until(lambda: node.admin.metrics()["tidemark_erasure_pending_seconds"] > 0, step=0.2)
    clock.set_ahead(14.95)
    erasure.back_up(node, tmp_path / "vault")
    fill(node, 0, [])
    assert node.stop() == 0
    os.utime(os.path.join(node.data, "copied"), (0, time.time() + 15 * erasure.DAY))
    clock.set_ahead(15.05)
    restart(node, SOON)
    node.wait_log("erasure pass started", LIMIT)
    node.wait_log(CONVERTED, LIMIT)
    assert node.admin.metrics()["tidemark_erasure_running"] == 1
    assert bytes_in(node.data, "state/*.blob") < LARGE
    clock.set_ahead(23)
    wait_until(lambda: erasure.is_erased(node.admin), LIMIT, 0.2)
    assert stored(node, name) == mails


@pytest.mark.slow
def test_the_conversion_asks_for_space_and_needs_less_than_its_result(node, disk):
    """The disk is 85 % full, and a blob file takes half of its free space."""
    disk_bytes, filler = 220 << 20, os.path.join(node.data, "filler")

    def leave_free(size):
        with open(filler, "ab") as f:
            size = f.tell() + shutil.disk_usage(node.data).free - size
            f.truncate(size)
            os.posix_fallocate(f.fileno(), 0, size)
    node.extra += "search: {index: false}\nerasure: {rate: 1G}\n"
    del node.args[-2:]  # --collect-after; an upload may take longer than a second
    restart(node, {**AS_RELEASED, "TIDEMARK_BULK_FILE_BYTES": str(4000 << 20)})
    mails = [[random_mail(node.rng, 3_000_000) for _ in range(10)] for _ in range(2)]
    names = [fill(node, i, mails[i]) for i in range(2)]
    restart(node, node.env)
    await_compression(node.admin)
    assert node.stop() == 0
    os.remove(os.path.join(node.data, "reserve"))
    in_state = bytes_in(node.data, "state/*")
    disk.mount("remount,size=%d" % disk_bytes)
    restart(node, NEVER)
    wait_until(lambda: bytes_in(node.data, "reserve"))
    leave_free(disk_bytes // 14)
    restart(node, SOON)
    node.wait_log(STALLED, LIMIT)
    leave_free(disk_bytes * 15 // 100)
    node.wait_log(CONVERTED, 2 * LIMIT)
    assert sum(STALLED in line for line in node.logs) == 1
    assert bytes_in(node.data, "bulk/*") > disk_bytes * 0.15
    assert bytes_in(node.data, "state/*") < in_state / 20
    assert not [line for line in node.logs if "level=error" in line]
    assert [stored(node, name) for name in names] == mails


@pytest.mark.slow
def test_compression_resumes_when_space_returns(node, disk):
    """A file that could not be emptied for another reason is tried again after 60 delays."""
    restart(node, NEVER)
    mails = wordy_mails(node, 12)
    name = fill(node, 0, mails)
    assert node.stop() == 0
    os.remove(os.path.join(node.data, "reserve"))
    disk.mount("remount,size=%d" % (shutil.disk_usage(node.data).used + (32 << 20)))
    with open(os.path.join(node.data, "filler"), "wb") as f:
        f.write(bytes(20 << 20))
    restart(node, {**SOON, "TIDEMARK_COMPRESS_SECONDS": str(LIMIT // 60 + 1)})
    node.wait_log("large messages stay uncompressed", LIMIT)
    disk.mount("remount,size=1g")
    await_compression(node.admin)
    assert stored(node, name) == mails


@pytest.mark.slow
def test_an_older_state_finds_the_chunks_that_have_moved_since(node, tmp_path):
    restart(node, NEVER)
    mails = wordy_mails(node, 5)
    name = fill(node, 0, mails)
    restart(node, NEVER)
    assert node.stop() == 0
    shutil.copytree(os.path.join(node.data, "state"), tmp_path / "state")
    restart(node, SOON)
    await_compression(node.admin)
    assert node.stop() == 0
    shutil.rmtree(os.path.join(node.data, "state"))
    shutil.copytree(tmp_path / "state", os.path.join(node.data, "state"))
    restart(node, SOON)
    node.wait_log("which was found in bulk/", LIMIT)
    assert stored(node, name) == mails
    scrub(node.admin, "--now")


@pytest.mark.slow
def test_nothing_moves_while_a_backup_has_its_copy(node):
    restart(node, NEVER)
    fill(node, 0, wordy_mails(node, 5))
    restart(node, {**SOON, "TIDEMARK_COMPRESS_SECONDS": "3"})
    write_to_files(node.admin)
    wait_until(lambda: bytes_in(node.data, "bulk/*.zst"), LIMIT, 0.05)
    assert not os.path.exists(os.path.join(node.data, "copy"))


@pytest.mark.ci
def test_backups_restore_a_moment_before_a_compression_and_report_damage():
    site, rng = Place(extra="partitions: 1\n", env=SOON), random.Random(1)
    try:
        mails = [wordy_mail(rng, LARGE) for _ in range(6)]
        with site.client() as c:
            append_all(c, mails[:2])
            await_compression(site.server.admin)
            site.ops("backup")
            append_all(c, mails[2:4])
            moment = next_second()
            append_all(c, mails[4:])
        site.ops("backup")
        await_compression(site.server.admin)
        flip_in_mail(site.server.data, "bulk/*.zst", mails[5])
        _, result = site.ops("backup", code=1)
        assert [m["uid"] for m in result["missing"]] == [6]

        data = site.server.path("restored")
        site.ops("restore", "--to", data, "--at", moment)
        other = site.started_with(data)
        try:
            assert bodies(site.client(other)) == mails[:4] and minimum_protocol(other) == "12"
        finally:
            other.remove()
    finally:
        site.server.remove()


@pytest.mark.slow
def test_a_backup_and_a_start_find_missing_files_through_the_index():
    site, rng = Place(extra="partitions: 1\n", env=SOON), random.Random(1)
    try:
        mails = [wordy_mail(rng, LARGE + 1000 * i) for i in range(3)]
        for mail in mails:
            with site.client() as c:
                append_all(c, [mail])
            await_compression(site.server.admin)
        site.server.wait_log("the index of bulk/ is complete", LIMIT)
        site.ops("backup")
        site.ops("backup")
        paths = files(site.server.data, "bulk/*.zst")
        site.server.kill()
        os.remove(paths[0])
        os.truncate(paths[1], 1000)
        site.server.start()
        wait_until(lambda: site.server.admin.metrics()["tidemark_scrub_damaged"] == 2, LIMIT)
        flip_in_mail(site.server.data, "bulk/*.zst", mails[2])
        site.ops("backup")  # the previous one has all three
        site.vault += "-new"
        assert [m["uid"] for m in site.ops("backup", code=1)[1]["missing"]] == [1, 2, 3]
    finally:
        site.server.remove()


@pytest.mark.ci
def test_a_backup_takes_lost_chunks_from_the_previous_one_but_no_erased_ones():
    site, rng = Place(extra="partitions: 1\n", env=SOON), random.Random(1)
    try:
        node, markers = site.server, {"body": erasure.marker()}
        mails = [wordy_mail(rng, LARGE) for _ in range(4)]
        with site.client() as c, erasure.log_in(node, "leaver") as leaver:
            for some in mails[:2], mails[2:]:
                append_all(c, some)
                append_all(leaver, [wordy_mail(rng, LARGE, markers["body"])])
                await_compression(node.admin)
                if some == mails[:2]:
                    first = files(node.data, "bulk/*.zst")
        assert "previous backup" not in site.ops("backup")[0]
        for path in files(node.data, "bulk/*.zst"):
            if path in first:
                os.remove(path)
            else:
                os.truncate(path, os.path.getsize(path) // 2)
        assert "previous backup supplied what is damaged or missing on the server: bulk/" in \
            site.ops("backup")[0]
        node.admin.delete("leaver")
        erasure.erase(node, "leaver")
        site.ops("backup")

        data = node.path("restored")
        site.ops("restore", "--to", data)
        assert erasure.find(data, markers) == {}
        other = site.started_with(data)
        try:
            assert bodies(site.client(other)) == mails
        finally:
            other.remove()
    finally:
        site.server.remove()


def test_only_a_routine_scrub_skips_the_decompression():
    site = Place(extra="partitions: 1\nscrub: {period: 2s, cpu-percent: auto}\n", env=SOON)
    try:
        node, mail = site.server, wordy_mail(random.Random(1), LARGE)
        with site.client() as c:
            append_all(c, [mail])
            await_compression(node.admin)
            c.select()
            assert c.okay("FETCH 1 BODY.PEEK[HEADER]").by_number()[1]["BODY[HEADER]"] == \
                mail[:mail.index(b"\r\n\r\n") + 4]
            path, = files(node.data, "bulk/*.zst")
            compressed.garble_first_record(path)
            since = time.time()
            wait_until(lambda: (report := reports(node.admin)[0])["started"] > since
                       and report["state"] == "idle", LIMIT)
            assert reports(node.admin)[0]["found"] == 0
        assert [m["uid"] for m in site.ops("backup", code=1)[1]["missing"]] == [1]
        assert named(scrub(node.admin, "--now", code=3)[1][0]) == [("joe", "INBOX", 1)]
        assert reports(node.admin)[0]["found"] == 1
    finally:
        site.server.remove()


@pytest.mark.slow
@pytest.mark.parametrize("writer", ["0.15.0", "this release"])
def test_both_releases_read_the_records_of_the_other(node, writer):
    """As before `finalize`. With the next protocol, the first compressed file locks 0.15.0 out."""
    released = history.program("3a0a9e2e", "debug")
    node.program, reader = (released, None) if writer == "0.15.0" else (None, released)
    restart(node, {**SOON, "TIDEMARK_PROTOCOL": "11"})
    mails = wordy_mails(node, 3)
    name = fill(node, 0, mails)
    await_compression(node.admin)
    node.program = reader
    restart(node, NEVER)
    with erasure.log_in(node, name, create=False) as c:
        c.select()
        found = c.okay("FETCH 1:* BODY.PEEK[HEADER]").by_number()
    assert [found[n + 1]["BODY[HEADER]"] for n in range(3)] == [
        mail[:mail.index(b"\r\n\r\n") + 4] for mail in mails]
    assert stored(node, name) == mails
