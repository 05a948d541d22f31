"""choose.py: which run of which node has an account as it was at a moment."""
from __future__ import annotations

import difflib
from collections.abc import Iterable

from tidemark.backup.unpack import files_at
from tidemark.backup.vault import Share, Vault, Vaults
from tidemark.backup.words import time_text
from tidemark.messages import Trouble


def newest_before(vault: Vault | Vaults, moment: float) -> list[tuple[int, Share]]:
    """The newest run of each node that is not later, the newest first."""
    vault.open()
    shares = vault.shares()
    if not shares:
        raise Trouble("there is no backup in %s yet" % vault.path)
    found = [(max(times), share) for share in shares
             if (times := [at for at in share.whole_times() if at <= moment])]
    if not found:
        first = min(share.whole_times()[0] for share in shares)
        raise Trouble("there is no backup from %s or earlier; the oldest backup is from %s"
                      % (time_text(moment), time_text(first)))
    return sorted(found, key=lambda f: -f[0])


def near(name: str, names: Iterable[str]) -> str:
    """What may have been meant."""
    known = {n.lower(): n for n in names}
    found = difflib.get_close_matches(name.lower(), known, 5, 0.5) or sorted(known)[:10]
    return ", ".join(known[n] for n in found) or "none"


def reach(share: Share, first: float, last: float) -> float | None:
    """A moment that can be had, about in the middle between two others."""
    times = share.whole_times()
    middle = (first + last) // 2
    run = share.run(max(at for at in times if at <= max(middle, times[0])))
    found = max(files_at(share, run, middle)[1], run.time)
    if first < found < last:
        return found
    return next((at for at in times if first < at < last), None)
