"""expiry_clock.py: the time by which backups expire. Only the server has watched the clock, so it
reports the earlier ones that it has seen (storage/base/expiry_clock.h)."""
from __future__ import annotations

import time

from tidemark.admin import Admin

TOLERANCE_SECONDS = 60  # as in the server


class ExpiryClock:
    def __init__(self, admin: Admin) -> None:
        """Releases before 0.16.0 report no clocks."""
        self.clocks = admin.ask("GET", "/copy").get("clocks", [])
        self.now = time.time()

    def cutoff(self, period: float) -> float:
        """Returns the time before which a backup is certainly older than the period."""
        earliest: float = min((clock["time"] for clock in self.clocks if clock["age"] <= period),
                              default=self.now)
        return (earliest if earliest < self.now - TOLERANCE_SECONDS else self.now) - period
