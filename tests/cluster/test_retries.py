"""Changes that must take effect once or not at all, although their leader dies."""
from typing import Any

import pytest

from lib.large_trees import listed, moved, plant
from lib.retries import attempt, counts


@pytest.mark.slow
def test_a_new_leader_recognizes_a_retried_delivery(cluster: Any) -> None:
    a = cluster.account()
    first, second = cluster.others(a.owner)
    assert attempt(cluster.port(first, "lmtp"), [a.name]) == [250]
    cluster.kill(a.owner)
    assert attempt(cluster.port(second, "lmtp"), [a.name]) == [250]
    assert counts(cluster.admin(first), a.name) == {"INBOX": 1}


@pytest.mark.slow
def test_a_large_rename_survives_the_death_of_its_leader(cluster: Any) -> None:
    a = cluster.account()
    c = cluster.connect(cluster.others(a.owner)[0], a, timeout=120)
    names = plant(c, "A", 10000, 100)
    c.okay("RENAME A B")
    tag = c.send("RENAME B C")
    cluster.kill(a.owner)
    assert c.wait(tag).ok
    assert listed(c) == moved(names, "C")
    cluster.heal()
