"""values.py: the checks for the values that ops/domain takes."""
from __future__ import annotations

import re
from typing import Optional

from tidemark.messages import Usage
from tidemark.options import nonempty, words
from tidemark.sizes import parse_size


def count(option: str, value: str) -> Optional[int]:
    if value != "none" and not re.fullmatch("[0-9]{1,15}", value):
        raise Usage("%s: '%s' is not a valid limit; specify a number or none" % (option, value))
    return None if value == "none" else int(value)


def size(option: str, value: str) -> Optional[int]:
    found = parse_size(value, 1)
    if value != "none" and not (found and found < 2 ** 63):
        raise Usage("%s: '%s' is not a valid size; specify a size above 0, such as 5G, or none"
                    % (option, value))
    return found


def addresses(option: str, value: str) -> list[str]:
    return [] if value == "none" else words(option, value)


def target(_: str, value: str) -> Optional[str]:
    return None if value == "none" else value


def optional_name(_: str, value: str) -> str:
    return value.removeprefix("@").removesuffix(".")


def name(word: str, value: str) -> str:
    return nonempty(word, optional_name(word, value))
