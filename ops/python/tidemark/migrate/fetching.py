"""fetching.py: reads the responses to FETCH and SEARCH, in whatever order and parts they arrive."""
from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from tidemark.imap import Lost, Value, parse
from tidemark.migrate.values import number_of

Items = dict[str, Value]

NUMBERED = re.compile(rb"([0-9]{1,10}) +(FETCH|EXISTS|EXPUNGE)\b *", re.I)
UID = re.compile(rb"[( ]UID ([0-9]+)", re.I)


def items_of(data: bytes) -> Items:
    """Returns the items of a FETCH response; only the UID if the rest is not IMAP."""
    try:
        values = parse(data)
    except Lost:
        uid = UID.search(data.partition(b"\r\n")[0])
        return {"UID": int(uid[1])} if uid else {}
    pairs = values[0] if values and isinstance(values[0], list) else []
    return {str(name).upper().removesuffix("<0>"): value
            for name, value in zip(pairs[::2], pairs[1::2])}


def events(answers: Iterable[bytes], wanted: set[str]) -> Iterator[tuple[str, int, Items]]:
    """Yields each EXISTS, EXPUNGE and FETCH with its number. The FETCH responses for a message are
    joined until they have the `wanted` items, or until the command has ended or failed."""
    partial: dict[int, Items] = {}
    try:
        for answer in answers:
            m = NUMBERED.match(answer)
            if m is None:
                continue
            kind, number = m[2].decode().upper(), int(m[1])
            if kind != "FETCH":
                if kind == "EXPUNGE":
                    partial = {n - (n > number): items for n, items in partial.items()
                               if n != number}
                yield kind, number, {}
                continue
            items, earlier = items_of(answer[m.end():]), partial.pop(number, {})
            if "UID" in earlier and items.get("UID", earlier["UID"]) != earlier["UID"]:
                yield kind, number, earlier  # the server's sequence numbers are wrong
            else:
                items = earlier | items
            if items.keys() >= wanted:
                yield kind, number, items
            else:
                partial[number] = items
    except Exception:
        yield from (("FETCH", number, items) for number, items in partial.items())
        raise
    yield from (("FETCH", number, items) for number, items in partial.items())


def by_uid(answers: Iterable[bytes], wanted: set[str]) -> Iterator[tuple[int, Items]]:
    for _, _, items in events(answers, wanted | {"UID"}):
        if uid := number_of(items.get("UID")):
            yield uid, items


def searched(answers: Iterable[bytes]) -> set[int]:
    return {int(word) for answer in answers if answer[:7].upper() == b"SEARCH "
            for word in answer.partition(b"(")[0].split() if word.isdigit()}


def pages(numbers: list[int], size: int) -> Iterator[list[int]]:
    return (numbers[at:at + size] for at in range(0, len(numbers), size))
