"""A random session test against a simple model of a mailbox.

Several sessions take turns; after each step the model says what the mailbox holds, with every
mod-sequence (F2: one record, one number, plus one; all mailboxes of an account draw from one
number, see storage/change/number.h), and each session's mirror what it was told. Nobody works at
the same moment here, so that all is exact; for many at once see test_resync.py. The seed is
printed; repeat with --seed.
"""
import random

import pytest

from lib.mailbox_model import Run, Session
from lib.variants import slow


@pytest.mark.tidemark_only
@pytest.mark.parametrize("qresync", [False, True])
@pytest.mark.parametrize("k", [0, *slow(1, 2, 3)])
def test_random_sessions_agree_with_the_model(connect, account, seed, qresync, k):
    rng = random.Random(seed * 8 + k * 2 + qresync)
    run = Run(rng, [Session(connect(account), qresync) for _ in range(3)], connect(account))
    run.audit.okay("EXAMINE INBOX (CONDSTORE)")
    for _ in range(150):
        run.step()
    run.agree()
