"""A node whose store cannot be used refills it from the other replicas."""
import os
import random
import shutil

import pytest

from lib.bitflips import LARGE, SMALL, bodies, files, run_script
from lib.damaged_store import contents, flip_record_length, manifest
from lib.erasure import run_erase
from lib.lost_bodies import scrub_now
from lib.waiting import wait_until
from repairs import stored

pytestmark = pytest.mark.ci


def no_current(data):
    os.remove(os.path.join(data, "state", "CURRENT"))


def flipped_length(data):
    flip_record_length(manifest(data))


def only_the_identity(data):
    for name in "state", "log", "bulk":
        shutil.rmtree(os.path.join(data, name))
    os.remove(os.path.join(data, "marks"))


def with_truncated_logs(make_cluster):
    cluster = make_cluster(partitions=4)
    account, mails = stored(cluster, random.Random(1), [LARGE, SMALL, LARGE])
    other = cluster.account().name
    cluster.admin(1).delete(other)
    assert run_erase(cluster.admin(1), other).returncode == 0
    return cluster, account, mails


@pytest.mark.parametrize("damage", [
    no_current, *(pytest.param(d, marks=pytest.mark.slow)
                  for d in (flipped_length, only_the_identity))])
def test_a_node_refills_its_store_and_keeps_the_old_one_until_then(make_cluster, damage):
    cluster, account, mails = with_truncated_logs(make_cluster)
    data = cluster.data(2)
    cluster.kill(2)
    damage(data)
    before = {name: digest for name, digest in contents(data).items()
              if name.endswith((".sst", ".blob", ".bulk", ".zst"))
              and not name.startswith("words")}
    for n in 1, 3:
        cluster.pause(n)
    cluster.start(2)
    cluster.wait_for_log(2, lambda log: "its files are kept aside" in log, what="kept aside")
    item, = files(data, "aside/*-replaced")
    assert before.items() <= contents(item).items() and "protected" in os.listdir(item)
    for n in 1, 3:
        cluster.resume(n)
    wait_until(lambda: not os.path.exists(item))
    cluster.wait_healthy()
    assert bodies(cluster.connect(2, account)) == mails
    cluster.close_clients()
    for n in cluster.ids():
        cluster.kill(n)
    code, text, checked = run_script("check", "--data", data)
    assert code == 0 and checked["messages"] == len(mails), text


def test_the_scrubber_restores_the_record_of_this_start(make_cluster):
    cluster = make_cluster(partitions=1)
    os.remove(os.path.join(cluster.data(2), "boots"))
    found = {r["node"]: (r["repaired"], r["damage"]) for r in scrub_now(cluster.admin(2), 3)}
    assert found == {1: (0, []), 2: (1, []), 3: (0, [])}
    cluster.kill(2)
    cluster.start(2)
    cluster.wait_healthy()
    assert "the data directory is outdated" not in cluster.log(2)
