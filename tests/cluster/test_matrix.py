"""What an operator does, times what fails in the middle of it: matrix.py. `-k 'drain and etcd'`
runs some, `--seed N` repeats the moments."""
import json
import os

import pytest

from lib import clients, ledger, matrix, replicas
from lib.clusters import Account

# CI runs these cells; the others are for ops/test long.
IN_CI = (("join-log", "one-way-cut"), ("swap-out", "etcd-gone"))


class Says:
    """A client whose SELECTs answer what it is given, one after the other."""

    def __init__(self, *answers):
        self.answers = list(answers)

    def select(self):
        return self

    def codes(self):
        return {k: [str(n)] for k, n in zip(("UIDVALIDITY", "UIDNEXT", "HIGHESTMODSEQ"),
                                            self.answers.pop(0))}


@pytest.mark.parametrize("stale", [(1, 4, 9), (1, 5, 8), (2, 5, 9)])
def test_an_old_state_is_noticed_though_the_newest_comes_back(stale):
    box = ledger.Box(Account("a", "", None), 0)
    c = Says((1, 5, 9), stale, (1, 5, 9))
    box.look(c)
    with pytest.raises(ledger.Broken):
        box.look(c)
    box.look(c)
    assert len(box.problems) == 1


@pytest.mark.parametrize("excused, errors", [([], 1), ([[2, 0, 99, False]], 1),
                                             ([[1, 0, 99, False]], 0)])
def test_a_session_that_hangs_is_noticed_unless_its_node_was_hit(excused, errors, tmp_path):
    history = tmp_path / "history"
    op = dict(s="here", c="c1", k="read", w="read", cmd="FETCH", t0=1, t1=61, r="?",
              why="no answer within 60 s")
    history.write_text(json.dumps({"began": 0}) + "\n" + json.dumps(op) + "\n")
    assert len(clients.read(history, {"here": 1}, excused).errors) == errors


@pytest.mark.parametrize("sizes, seconds, errors", [([300000], 10, 0), ([180, 180], 10, 0),
                                                    ([180], 10, 1), ([180, 180], 4, 1)])
def test_only_a_stalled_upload_may_expire(sizes, seconds, errors, tmp_path):
    history = tmp_path / "history"
    op = dict(s="here", c="c1", k="append", w="appends", cmd="APPEND", t0=0, t1=seconds, r="NO",
              code="UNAVAILABLE", sizes=sizes)
    history.write_text(json.dumps({"began": 0}) + "\n" + json.dumps(op) + "\n")
    assert len(clients.read(history, {"here": 1}, [], upload_seconds=5).errors) == errors


@pytest.fixture(scope="module")
def played():
    m = matrix.Matrix()
    yield m
    try:
        if m.field and os.environ.get("TIDEMARK_LONG"):
            replicas.assert_identical(m.field)
    finally:
        m.end()


@pytest.mark.parametrize("action, failure", [
    pytest.param(a, b, id="%s-%s" % (a, b),
                 marks=pytest.mark.ci if (a, b) in IN_CI else pytest.mark.slow)
    for a, b in matrix.cells()])
def test_it_serves_again(played, action, failure, seed):
    why = played.may_be(action, failure)
    if why:
        pytest.skip(why)
    try:
        played.play(action, failure, seed)
    except matrix.NotDone as e:
        pytest.skip("cannot judge: %s" % e)
