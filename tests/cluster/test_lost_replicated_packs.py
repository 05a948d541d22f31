"""The loss of a pack is replicated, so it survives its leader."""
import random

import pytest

from lib.bitflips import SMALL, append_all, random_mail
from lib.cold_commands import health_problems, wait_packed
from lib.cold_stores import S3Mock, cold_section, flipped
from lib.lost_bodies import assert_served
from lib.packing import DAILY, packs, set_section, total
from lib.replicas import assert_identical
from lib.waiting import wait_until


@pytest.mark.ci
def test_a_loss_that_a_client_has_found_survives_a_failover(make_cluster, tmp_path):
    with S3Mock(tmp_path) as mock:
        cluster = make_cluster(partitions=1)
        account, mails = cluster.account(), [random_mail(random, SMALL) for _ in range(3)]
        append_all(cluster.connect(1, account), mails)
        for node in cluster.ids():
            set_section(cluster, node, cold_section({"main": mock.store}, test=DAILY, cache=0))
        wait_packed(cluster.admin(1), mails)
        name, = packs(mock)
        intact, mock.objects[name] = mock.objects[name], flipped(mock.objects[name])
        leader = cluster.owner(account.name)
        other = cluster.others(leader)[0]

        def is_lost():
            c = cluster.connect(other, account, select="INBOX")
            return "damaged" in c.cmd("UID FETCH 2 BODY.PEEK[]").text

        wait_until(is_lost)
        assert_served(cluster.connect(other, account), mails, [2])
        mock.fail("denied")  # the next leader cannot find the damage itself
        cluster.kill(leader)
        wait_until(is_lost)
        wait_until(lambda: "1 pack is missing or damaged" in health_problems(cluster.admin(other)))

        mock.fail(None)
        mock.objects[name] = intact
        cluster.start(leader)
        cluster.wait_healthy()
        assert_served(cluster.connect(other, account), mails)
        wait_until(lambda: total(cluster.admin(other), "partitions") == 1 and
                   total(cluster.admin(other), "lost_bodies") == 0)
        assert_identical(cluster)
