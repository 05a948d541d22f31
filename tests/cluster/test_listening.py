"""NOTIFY (RFC 5465) on a node that leads nothing of what it tells, while the leader dies."""
import random

from lib.imapc import quote
from lib.notifications import (ALL_OF_OTHERS, BOTH, Known, append, do_something, hear, settle,
                               statuses)


def test_a_client_that_only_listens_misses_nothing(cluster, seed):
    rng = random.Random(seed)
    a, joe = cluster.account(), cluster.account()
    x, y = cluster.others(a.owner)
    listener, other = cluster.connect(x, a), cluster.connect(y, a)
    owner = cluster.connect(y, joe)
    box = "Other Users/%s/Box" % joe.name
    owner.okay("CREATE Box")
    owner.okay("SETACL Box %s lr" % a.name)
    listener.okay("ENABLE CONDSTORE")
    known = Known(listener)
    listener.okay("NOTIFY SET " + ALL_OF_OTHERS)

    for i in range(4):
        if i == 1:
            cluster.kill(a.owner)
        for _ in range(10):
            do_something(rng, other)
        other.okay("CREATE last%d" % i)
        known.hear(hear(listener, "LIST", lambda r: r.values[2] == "last%d" % i))
        settle(known, listener, other)

    listener.okay("NOTIFY SET (mailboxes %s (%s))" % (quote(box), BOTH))
    append(owner, "Box")
    (name, got), = statuses(hear(listener, "STATUS"))
    assert name == box and got["MESSAGES"] == 1
