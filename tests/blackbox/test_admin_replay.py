"""The admin API and the console answer as release 0.12.0 did, for every kind of credential."""
import pytest

from admin_replay import Replay, read_table
from lib.guard_site import Site

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]


@pytest.fixture(scope="module")
def replay():
    site = Site()
    try:
        yield Replay(site)
    finally:
        site.close()


def is_variant(line):
    """Changes to existing accounts are costly, and most wrong methods repeat each other."""
    return "{name}" in line.path or (405 in line.statuses and len(line.methods) > 1)


@pytest.mark.parametrize("variants", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_the_statuses_are_those_of_0_12_0(replay, variants):
    lines = [line for line in read_table() if is_variant(line) == variants]
    assert lines
    assert [(method, line.path, line.statuses, statuses)
            for line, method, answers in replay.answers(lines)
            if (statuses := [answer.status for answer in answers]) != line.statuses] == []
