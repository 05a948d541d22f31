"""sizes.py: parses sizes as users type them. All units are powers of 1024."""
from __future__ import annotations

import math
import re
from decimal import Decimal

# A comma before three digits may separate thousands, so "1,024M" does not match.
SIZE = re.compile(r"([0-9]{1,19}(?:\.[0-9]{1,3}|,[0-9]{1,2})?)\s?(?:([KMGT])I?B?|(B|BYTES?))?",
                  re.I)
UNITS = {"K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}


def parse_size(text: str, default_unit: int = 0) -> int | None:
    """Returns the bytes in a size such as 500M, 2 GB or 1.5GiB, or None if `text` is not a size. A
    number without a unit counts in `default_unit`; if that is 0, only the number 0 is valid."""
    found = SIZE.fullmatch(text)
    if found is None:
        return None
    number = Decimal(found[1].replace(",", "."))
    unit = UNITS[found[2].upper()] if found[2] else 1 if found[3] else default_unit
    if (number != 0 and unit == 0) or (unit == 1 and not found[1].isdigit()):
        return None
    return math.ceil(number * unit)
