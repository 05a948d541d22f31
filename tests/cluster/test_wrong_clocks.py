"""Nodes whose clocks differ make nothing expire early (storage/base/expiry_clock.h)."""
import os

import pytest

from lib.erasure import Clock
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.retries import counts
from lib.server import binary
from lib.waiting import wait_until
from lib.wrong_clocks import await_sweeps, clock_problems

pytestmark = pytest.mark.ci


def make_with_clocks(make_cluster, folder, days_ahead):
    """Returns a cluster whose clocks are wrong from the start, and those clocks by node."""
    clocks = {}
    for node, days in enumerate(days_ahead, 1):
        (folder / ("node%d" % node)).mkdir()
        clocks[node] = Clock(folder / ("node%d" % node))
        clocks[node].set_ahead(days)
    env = dict(clocks[1].env, CLOCK_JUMP='%s/$(basename "$(dirname "$2")")/clock' % folder)
    program = folder / "tidemarkd"
    program.write_text('#!/bin/sh\n%s exec "%s" "$@"\n' % (
        " ".join('%s="%s"' % pair for pair in env.items()), binary()))
    os.chmod(program, 0o755)
    return make_cluster(partitions=3, program=str(program), args="--collect-after 1"), clocks


def test_a_failover_to_a_later_clock_expires_no_mail(make_cluster, tmp_path):
    cluster, _ = make_with_clocks(make_cluster, tmp_path, [0, 40, 40])
    account = cluster.account(owner=1)
    c = cluster.connect(1, account)
    c.okay("CREATE Old")
    c.okay('SETMETADATA Old (/shared/vendor/tidemark/keep "30d")')
    c.okay("APPEND Old ", Lit(simple_mail(), plus=True))
    problems = clock_problems(cluster.admin(2))
    cluster.kill(1)
    cluster.connect(2, account, "Old")
    for node in 2, 3:
        await_sweeps(cluster.admin(node))
    assert counts(cluster.admin(2), account.name) == {"Old": 1}
    assert problems == ["node 1: the clock is 40 days behind the other nodes'"]


def test_the_node_that_is_ahead_is_named_until_it_is_corrected(make_cluster, tmp_path):
    cluster, clocks = make_with_clocks(make_cluster, tmp_path, [0, 0, 0])
    clocks[3].set_ahead(0.5)
    wait_until(lambda: clock_problems(cluster.admin(1)) ==
               ["node 3: the clock is 12 hours ahead of the other nodes'"], step=0.2)
    clocks[3].set_ahead(0)
    wait_until(lambda: not clock_problems(cluster.admin(1)), step=0.2)
