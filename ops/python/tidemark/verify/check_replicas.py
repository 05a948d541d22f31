"""check_replicas.py: whoever followed the mailbox by QRESYNC knows it as it is.

Each replica hears again what it heard (replica.py). Where the whole mailbox was the same before
and after all replicas had followed once more, each must equal it.
"""
import collections

from .replica import Replica

HEARD = ("select", "resync", "catch-up", "learn", "poll", "idle", "restart")


def replicas(ops, findings):
    mine = sorted((o for o in ops if o["w"] == "replicas"), key=lambda o: (o["t0"], o.get("i", 0)))
    truths = [o for o in mine if o["k"] == "truth" and o["r"] == "OK"]
    still = {}  # (account, round) -> how that person saw it before and after
    for person in {o.get("a") for o in truths}:
        own = [o for o in truths if o.get("a") == person]
        still.update(((person, b["round"]), (a, b)) for a, b in zip(own, own[1:])
                     if a["messages"] == b["messages"] and a.get("high") == b.get("high"))
    by_client = collections.defaultdict(list)
    for op in mine:
        if op["k"] in HEARD and op["c"].startswith("replica"):
            by_client[op["c"]].append(op)
    compared = 0
    for client, some in sorted(by_client.items()):
        vanished_alive(some, truths, findings)
        compared += follow(some, still, mine, findings)
    if by_client and not compared:
        findings.undecided.append("replicas: the mailbox was never idle long enough to compare the "
                                  "client caches")
    findings.note("replicas compared with the mailbox", compared)


def follow(ops, still, all_ops, findings):
    """How often this replica was compared."""
    replica, compared = Replica(), 0
    for k, op in enumerate(ops):
        replica.take(op)
        pair = still.get((op.get("a"), op.get("last")))
        if pair and op["r"] == "OK" and pair[0]["t1"] <= op["t0"] and op["t1"] <= pair[1]["t0"]:
            compared += 1
            truth = dict(map(tuple, pair[1]["messages"]))
            compare(replica, truth, ops[:k + 1], pair[1], all_ops, findings)
            replica.cache = truth  # one fault is told once
    return compared


def compare(replica, truth, ops, judged, all_ops, findings):
    for uid in sorted(set(replica.cache) | set(truth)):
        believed, true = replica.cache.get(uid), truth.get(uid)
        if believed == true:
            continue
        if true is None:
            rule, what = "expunge-missed", "still has UID %d, which was expunged" % uid
        elif believed is None:
            rule, what = "message-missed", "lacks UID %d, which is in the mailbox" % uid
        else:
            rule, what = "flags-missed", "has UID %d with flags (%s) instead of (%s)" % (
                uid, believed, true)
        findings.violation(rule, "replicas", "%s %s" % (ops[-1]["c"], what),
                           evidence(uid, ops, judged, all_ops))


def evidence(uid, ops, judged, all_ops):
    """The last change of the message that was answered, what the replica heard of it last, how it
    followed after that, and the truth."""
    changes = [o for o in all_ops if o["k"] in ("store", "expunge", "append") and
               o["t0"] < judged["t0"] and (uid in o.get("uids", ()) or o["k"] == "append")]
    touched = [o for o in changes if o["k"] != "append"][-1:]
    spoke = [o for o in ops if any(names(w, uid) for w in o.get("heard", ()))][-1:]
    after = [o for o in ops if touched and o["t0"] > touched[0]["t0"] and
             o["k"] in ("resync", "catch-up", "poll", "idle")][:2]
    slim = [dict(o, heard=[w for w in o["heard"] if names(w, uid) or w[0] == "h"])
            for o in {id(x): x for x in spoke + after + ops[-1:]}.values()]
    return touched + slim + [dict(judged, messages=[m for m in judged["messages"] if m[0] == uid])]


def names(what, uid):
    return (what[0] == "f" and what[1] == uid) or (what[0] == "v" and uid in what[1])


def vanished_alive(ops, truths, findings):
    """A UID that vanished never is there again."""
    for op in ops:
        gone = {u for w in op.get("heard", ()) if w[0] == "v" for u in w[1]}
        if not gone:
            continue
        end = op["t1"]
        for truth in truths:
            if truth["t0"] > end:
                back = sorted(gone & {u for u, _ in truth["messages"]})
                if back:
                    findings.violation("vanished-alive", "replicas", "UID %d was reported as VANISHED, "
                                       "but still exists" % back[0], [
                                           dict(op, heard=[["v", back]]),
                                           dict(truth, messages=[m for m in truth["messages"]
                                                                 if m[0] in back])])
                break


