"""The replicas compress their large bodies after `finalize`, and repair them for each other."""
import random
import shutil

import pytest

from accidents import mounted
from lib.bitflips import append_all, files, flip_anywhere, flip_in_mail, random_mail, scrub
from lib.compressed import (AS_RELEASED, CONVERTED, LIMIT_SECONDS, NEVER, SOON, await_compression,
                            bytes_in, wordy_mail)
from lib.lost_bodies import erase
from lib.server import with_hooks
from lib.waiting import wait_until
from loads import Load
from repairs import assert_repaired

LARGE, DISK_BYTES = 300_000, 128 << 20


@pytest.fixture(autouse=True)
def needs_hooks():
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")


def fill(cluster, count):
    rng = random.Random(1)
    account, mails = cluster.account(), [wordy_mail(rng, LARGE) for _ in range(count)]
    append_all(cluster.connect(1, account), mails)
    return account, mails


def await_compression_everywhere(cluster):
    for n in cluster.ids():
        await_compression(cluster.admin(n))


@pytest.mark.slow
def test_the_old_format_stays_until_finalize(make_cluster):
    cluster = make_cluster(partitions=2, env={**SOON, **AS_RELEASED})
    account, mails = fill(cluster, 6)
    mails.append(random_mail(random.Random(2), LARGE))
    append_all(cluster.connect(1, account), mails[-1:])
    del cluster.env["TIDEMARK_PROTOCOL"]
    for n in cluster.ids():
        cluster.restart(n)
        cluster.wait_healthy()
    erase(cluster.admin(1), cluster.account().name)
    await_compression_everywhere(cluster)
    for n in cluster.ids():
        assert bytes_in(cluster.data(n), "state/*.blob") > LARGE
        assert not files(cluster.data(n), "bulk/*")

    flip_in_mail(cluster.data(2), "state/*.blob", mails[-1])  # The conversion meets it first.
    cluster.ops("finalize")
    wait_until(lambda: all(CONVERTED in cluster.log(n) for n in cluster.ids()),
               LIMIT_SECONDS, 0.5)
    assert all(bytes_in(cluster.data(n), "state/*.blob") < LARGE for n in cluster.ids())
    assert_repaired(cluster, [(account, mails)])


@pytest.mark.ci
def test_a_snapshot_goes_into_compressed_files(make_cluster):
    cluster = make_cluster(2, partitions=2, env=NEVER)
    account, mails = fill(cluster, 6)
    erase(cluster.admin(1), cluster.account().name)  # which truncates the logs
    cluster.add()
    cluster.wait_healthy()
    assert 0 < bytes_in(cluster.data(3), "bulk/*.zst") < len(mails) * LARGE / 2
    assert bytes_in(cluster.data(3), "state/*.blob") < LARGE
    assert_repaired(cluster, [(account, mails)])


@pytest.mark.slow
def test_a_node_is_filled_with_automatic_bandwidth_under_load(make_cluster):
    cluster = make_cluster(2, partitions=2, options=["snapshot-bandwidth: auto"])
    account, mails = fill(cluster, 200)
    erase(cluster.admin(1), cluster.account().name)  # which truncates the logs
    with Load(cluster, 2, 1) as load:
        load.await_progress()
        cluster.add()
        cluster.wait_healthy()
        load.await_progress()
    assert "snapshot received" in cluster.log(3)
    assert_repaired(cluster, [(account, mails)])


@pytest.mark.slow
def test_nodes_that_are_85_percent_full_repair_each_kind_of_file(make_cluster):
    """All nodes have damage, in other messages. The copy of state/ leaves less than 12 % free."""
    cluster = mounted(make_cluster, partitions=2, small_disks=(1, 2, 3), disk_bytes=DISK_BYTES,
                      env={**SOON, "TIDEMARK_BULK_FILE_BYTES": str(2 << 20)})
    rng, account, mails = random.Random(1), cluster.account(), []

    def settled_free_share():
        """The sweeper waits until enough is due."""
        wait_until(lambda: all(bytes_in(cluster.data(n), "bulk/*.bulk") < DISK_BYTES / 64
                               for n in cluster.ids()), LIMIT_SECONDS, 0.5)
        return max(shutil.disk_usage(cluster.data(n)).free for n in cluster.ids()) / DISK_BYTES
    with cluster.connect(1, account) as c:
        while (share := settled_free_share()) > 0.15:
            for _ in range(1 + int((share - 0.15) * DISK_BYTES * 0.7 / LARGE)):
                new = [random_mail(rng, LARGE), random_mail(rng, LARGE // 20)]
                append_all(c, new)
                mails += new
    for i, n in enumerate(cluster.ids()):
        flip_in_mail(cluster.data(n), "bulk/*.zst", mails[2 * i])
        flip_in_mail(cluster.data(n), "state/*.blob", mails[2 * i + 1])
        flip_anywhere(random.Random(i), cluster.data(n), "state/*.sst")
    assert all(node["found"] > 0 for node in scrub(cluster.admin(1), "--now")[1])
    mails.append(random_mail(rng, LARGE))
    leader = cluster.owner(account.name)
    append_all(cluster.connect(1, account), mails[-1:])
    flip_in_mail(cluster.data(leader), "bulk/*", mails[-1])  # usually still in a landing file
    for n, kind in zip(cluster.ids(), ("log/*.log", "words/*.sst", "state/MANIFEST-*")):
        assert files(cluster.data(n), kind)
        flip_anywhere(rng, cluster.data(n), kind)
    assert_repaired(cluster, [(account, mails)])
