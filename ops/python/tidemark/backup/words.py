"""words.py: moments and sizes as people write and read them."""
from __future__ import annotations

import re
import time
from datetime import datetime, timedelta

from tidemark.cli.common import BACKUP_DIRECTORY
from tidemark.migrate.usage import Usage
from tidemark.messages import counted as counted  # noqa: F401 - the backup commands use it
from tidemark.messages import say

DAY_SECONDS = 86400
# Months and years have their greatest length, so that a period is never too short.
UNITS = {"s sec secs second seconds": 1, "m min mins minute minutes": 60,
         "h hr hrs hour hours": 3600, "d day days": DAY_SECONDS,
         "w wk wks week weeks": 7 * DAY_SECONDS, "mo mon month months": 31 * DAY_SECONDS,
         "y yr yrs year years": 366 * DAY_SECONDS}
SECONDS = {name: seconds for names, seconds in UNITS.items() for name in names.split()}
AGO = re.compile(r"(\d+(?:\.\d+)?) *(%s)(?: ago)?" % "|".join(SECONDS), re.I)
CLOCK = re.compile(r"(?:(today|yesterday)[ ,]*(?:at )?)?(\d{1,2}):(\d\d)(?::(\d\d))?", re.I)
EXAMPLES = '"2026-12-21 14:00", "yesterday 14:00", "14:00" or "3h"'
NIGHT_SECONDS = DAY_SECONDS // 2  # so long "23:56" is the last evening's
PLACE = BACKUP_DIRECTORY


def span_of(text: str) -> float:
    """Seconds: 3d, 12h, 90min; a number alone is days."""
    found = AGO.fullmatch(text.strip())
    if re.fullmatch(r"\d+(\.\d+)?", text.strip()):
        return float(text) * DAY_SECONDS
    if found is None:
        raise Usage("'%s' is not a duration such as 3d, 12h or 90min" % text)
    if found.group(2).lower() == "m":
        say("warning: in '%s', m means minutes; for months, write %smonths" % (text, found[1]))
    return float(found.group(1)) * SECONDS[found.group(2).lower()]


def retention_of(text: str) -> float:
    """Like span_of(), but returns 0, which keeps everything, if m was probably meant as months."""
    seconds = span_of(text)
    if 0 < seconds < SECONDS["h"] and text.strip().lower().endswith("m"):
        say("no backups are deleted, because '%s' is less than an hour" % text)
        return 0
    return seconds


def local(at: datetime, text: str) -> float:
    """A time of this machine's zone, which may be there twice or not at all."""
    first, second = (at.replace(fold=fold).timestamp() for fold in (0, 1))
    if datetime.fromtimestamp(first) != at:
        raise Usage("the time '%s' does not exist in this time zone, because the clocks were put "
                    "forward" % text)
    if first != second:
        east = datetime.fromtimestamp(first).astimezone().strftime("%z")
        raise Usage("the time '%s' is ambiguous, because the clocks were put back; add the UTC "
                    "offset, as in %s%s" % (text, at.isoformat(" "), east))
    return first


def moment_of(text: str, now: float | None = None) -> float:
    """Seconds since 1970."""
    now = time.time() if now is None else now
    said = " ".join(text.replace(",", " ").split())
    said = re.sub(r"^(\d\d?)\.(\d\d?)\.(\d{4})\b", lambda m: "%s-%02d-%02d" % (
        m.group(3), int(m.group(2)), int(m.group(1))), said)  # 21.12.2026
    if AGO.fullmatch(said):
        return now - span_of(said.lower().removesuffix(" ago"))
    clock = CLOCK.fullmatch(said)
    try:
        if clock is not None:
            day = datetime.fromtimestamp(now).replace(microsecond=0)
            day -= timedelta(days=(clock.group(1) or "").lower() == "yesterday")
            hour, minute, second = (int(clock.group(i) or 0) for i in (2, 3, 4))
            at = day.replace(hour=hour, minute=minute, second=second)
        elif re.fullmatch(r"\d{4}-\d\d-\d\d", said):
            raise Usage("'%s' has no time of day; add one, as in \"%s 14:00\"" % (text, said))
        else:
            at = datetime.fromisoformat(said)
    except ValueError:
        raise Usage("'%s' is not a valid time; use a format such as %s"
                    % (text, EXAMPLES)) from None
    found = at.timestamp() if at.tzinfo else local(at, text)
    if found > now + 1 and clock is not None and not clock.group(1):
        before = local(at - timedelta(days=1), text)
        if now - before > NIGHT_SECONDS:  # perhaps it is that time where the reader is, not here
            raise Usage("'%s' is in the future (the time on this machine is %s); for the previous "
                        "day, use \"yesterday %s\"" % (text, time_text(now)[11:16], said))
        return before
    if found > now + 1:
        raise Usage("'%s' is in the future" % text)
    return found


def time_text(at: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(at))


def size_text(size: float) -> str:
    for unit in ("bytes", "KB", "MB", "GB"):
        if size < 1000:
            break
        size /= 1000
    else:
        unit = "TB"
    return "%.*f %s" % (0 if size >= 10 or unit == "bytes" else 1, size, unit)


def number_text(number: float) -> str:
    return "{:,.0f}".format(number)
