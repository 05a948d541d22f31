"""retention.py: deletes the backups that have expired, except those that incomplete ones depend on.

For each body that an unexpired backup lacks, the newest backup that has it stays. That a backup has
a body is proven by reading it on each run, so no audit has to be trusted for a deletion.

While an object store is in doubt, nobody knows which bodies the new backups lack. The backups from
before the doubt then stay, and only the later ones expire, so the directory stops growing.
"""
from __future__ import annotations

from dataclasses import dataclass, field

from tidemark.backup.audit import Audit, audit_of
from tidemark.backup.checksums import INTACT, PACKED, UNVERIFIED, Body, find_bodies
from tidemark.backup.expiry_clock import ExpiryClock
from tidemark.backup.vault import Share
from tidemark.backup.words import DAY_SECONDS

# After a loss that no backup covers, older backups may still have parts of the mail.
GRACE_SECONDS = DAY_SECONDS
# A node that has just started does not know yet that its store is faulty.
DOUBT_BACKUPS = 2


@dataclass
class Expiry:
    removed: int = 0
    spared: list[int] = field(default_factory=list)  # expired backups that have missing mail
    doubt: str = ""  # why further expired backups stay


def find_holders(share: Share, audits: dict[int, Audit | None],
                 wanted: set[Body]) -> tuple[set[int], set[Body]]:
    """Returns the backups that must stay, and the bodies that none has. A backup that cannot be
    read may have them, and a packed body does not prove that the store still has its pack."""
    holders, left = set(), set(wanted)
    packed: set[tuple[Body, str]] = set()
    for at in sorted(audits, reverse=True):
        audit = audits[at]
        asked = left - audit.bodies() if audit is not None else left
        for body, verdict in find_bodies(share, at, asked).items() if asked else ():
            is_new_pack = verdict.startswith(PACKED) and (body, verdict) not in packed
            if verdict in (INTACT, UNVERIFIED) or is_new_pack:
                holders.add(at)
            if is_new_pack:
                packed.add((body, verdict))
            if verdict == INTACT:
                left.remove(body)
    return holders, left - {body for body, _ in packed}


def expire(share: Share, keep_seconds: float, clock: ExpiryClock) -> Expiry:
    """The newest backup is never deleted."""
    cutoff, times = clock.cutoff(keep_seconds), share.times()
    expired = [at for at in times[:-1] if at < cutoff]
    if not expired:
        return Expiry()
    audits = {at: audit_of(share, at) for at in times}
    lacking = {at: audit.bodies() for at, audit in audits.items() if audit is not None}
    wanted = {body for at in lacking.keys() - expired for body in lacking[at]}
    holders, nowhere = find_holders(share, audits, wanted)
    if nowhere.difference(*(lacking[at] for at in lacking if at < clock.cutoff(GRACE_SECONDS))):
        return Expiry()
    doubts = {at: audit.doubt for at, audit in audits.items() if audit is not None and audit.doubt}
    doubt = next((doubts[at] for at in times[:-DOUBT_BACKUPS - 1:-1] if at in doubts), "")
    earlier = set(expired) - doubts.keys() if doubt else set()
    return Expiry(share.remove_before(cutoff, holders | earlier),
                  [at for at in expired if at in holders], doubt if earlier else "")
