"""values.py: converts the values in a source server's responses. A value that is missing or invalid
becomes a default, so that it costs neither the message nor the account."""
from __future__ import annotations

import re
from datetime import datetime, timedelta, timezone
from email.parser import BytesHeaderParser
from email.utils import parsedate_tz

from tidemark.imap import Value
from tidemark.migrate.mail import MONTHS, PARTS, State

SYSTEM = {f.lower(): f for f in ("\\Seen", "\\Answered", "\\Flagged", "\\Deleted", "\\Draft")}
KEYWORD = re.compile(r'[^\x00-\x20\x7f-\U0010ffff(){%*"\\\]]+')  # an atom (RFC 3501, 9)
MODSEQ_MAX = (1 << 62) - 1  # eval_may_import_modseq()
HEADER_MAX_BYTES = 1 << 16


def text_of(value: Value) -> str:
    return value.decode("utf-8", "replace") if isinstance(value, bytes) else str(value)


def number_of(value: Value) -> int:
    """Returns the number, which may be quoted or in parentheses, or 0 if there is none."""
    if isinstance(value, int):
        return value
    if isinstance(value, list):
        return number_of(value[0]) if value else 0
    return int(text_of(value)) if re.fullmatch("[0-9]{1,20}", text_of(value)) else 0


def modseq_of(value: Value) -> int:
    modseq = number_of(value)
    return modseq if modseq <= MODSEQ_MAX else 0


def flags_of(value: Value) -> frozenset[str]:
    """Returns the flags that Tidemark can store."""
    flags = map(text_of, value if isinstance(value, list) else ())
    return frozenset(f for f in flags if f.lower() in SYSTEM or KEYWORD.fullmatch(f))


def state_of(items: list[Value]) -> State:
    """Converts the list in a STATUS response."""
    values = {str(k).upper(): v for k, v in zip(items[::2], items[1::2])}
    return State(number_of(values.get("UIDVALIDITY")), number_of(values.get("UIDNEXT")),
                 modseq_of(values.get("HIGHESTMODSEQ")), number_of(values.get("MESSAGES")))


def imap_date(moment: datetime) -> str:
    return "%02d-%s-%04d %s" % (moment.day, MONTHS[moment.month - 1], moment.year,
                                moment.strftime("%H:%M:%S %z"))


def date_of(value: Value) -> str:
    """Returns a date in the syntax of IMAP or RFC 5322 in that of IMAP, or "" if it is invalid."""
    text = text_of(value)
    try:
        if (m := PARTS.fullmatch(text)) is not None:
            day, month, year, hour, minute, second, _, east, more = m.groups()
            datetime(int(year), MONTHS.index(month) + 1, int(day), int(hour), int(minute),
                     int(second))
            return text if int(east) < 24 and int(more) < 60 else date_of(text[:-5] + "+0000")
        parts = parsedate_tz(text)
        if parts is None:
            return ""
        zone = timezone(timedelta(minutes=(parts[9] or 0) // 60))
        return imap_date(datetime(*parts[:6], tzinfo=zone))
    except (ValueError, LookupError, OverflowError):
        return ""


def date_in(body: bytes) -> str:
    """Returns the time of delivery according to the message's header, or the current time."""
    header = BytesHeaderParser().parsebytes(body[:HEADER_MAX_BYTES])
    return (date_of(str(header.get("Received", "")).rpartition(";")[2])
            or date_of(str(header.get("Date", ""))) or imap_date(datetime.now(timezone.utc)))
