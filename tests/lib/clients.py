"""clients.py: what the checker's clients were told while a cluster was broken: those of a node that
lived must see pauses, but no error (P5), and no pause without an end (O4)."""
import json
from collections import namedtuple

Told = namedtuple("Told", "ops longest errors")
# After 30 s an op is withdrawn, and 10 s later its session ends. The rest is for a busy machine.
ANSWER_LIMIT = 30.0 + 10.0 + 10.0
# A damaged leader fetches each message of a listing from another replica, and answers as it goes.
DAMAGED_MESSAGE_SECONDS = 0.005
INLINE_MAX_BYTES = 64 * 1024  # A larger message is uploaded before its APPEND.
OUR_OWN = ("no answer within", "timed out", "Connection refused")  # the client lost its patience

SHOWN_OUT = "BYE The mailbox was deleted, or is not shared any more"


def read(path, endpoints, excused, has_damage=False, upload_seconds=float("inf")):
    """`endpoints`: server -> node. `excused`: [node, from, until, errors?] of whose clients may stand
    still, or also see errors; on the machine's monotonic clock. `has_damage`: some files
    were damaged. `upload_seconds`: an upload that stalls for so long expires."""
    longest, errors, count = [], [], 0
    before = {}  # connection -> the end of its last op: what happened since, the next op is told
    with open(path) as f:
        began = json.loads(f.readline())["began"]
        for line in f:
            op = json.loads(line)
            node = endpoints.get(op.get("s"))
            start, end = began + op["t0"], began + op["t1"]
            count += 1
            if op["w"] == "jmap" and op["k"] == "truth":
                continue  # a whole round, which waits for other clients
            since_last = before.get((op["c"], op.get("n")), start)
            before[op["c"], op.get("n")] = end
            excuses = [may_err for n, since, until, may_err in excused
                       if n == node and since_last <= (until or float("inf")) and end >= since]
            if not excuses:
                longest.append((round(end - start, 3), op["k"], start))
            listed = len(op.get("list") or ()) if has_damage else 0
            hung = not excuses and end - start > ANSWER_LIMIT + listed * DAMAGED_MESSAGE_SECONDS
            has_expired = op.get("code") == "UNAVAILABLE" and end - start > upload_seconds and \
                is_upload(op.get("sizes", []))
            if hung or is_error(op) and not any(excuses) and not has_expired:
                errors.append("[%.3f %.3f] node %s, %s %s: %s %s" % (
                    op["t0"], op["t1"], node, op["c"], op["cmd"], op["r"],
                    op.get("why") or op.get("code")))
    return Told(count, sorted(longest, reverse=True)[:3], errors)


def is_upload(sizes):
    """Returns whether an APPEND of these messages sends chunks ahead, which can expire. It does so
    for each message after the first, however small."""
    return len(sizes) > 1 or sum(sizes) > INLINE_MAX_BYTES


def is_error(op):
    if op.get("broken"):
        return False  # by itself, on purpose
    if op["w"] in ("rights", "jmap") and op.get("why", "").startswith(SHOWN_OUT):
        return False
    if op["r"] == "?":
        return not any(own in op.get("why", "") for own in OUR_OWN)
    return op["r"] != "OK" and op.get("code", "").startswith(
        ("UNAVAILABLE", "SERVERBUG", "serverUnavailable", "serverFail"))
