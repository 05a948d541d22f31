"""A folder with many subfolders."""
from typing import Any


def plant(c: Any, top: str, count: int, padding: int = 0) -> set[str]:
    """Creates and subscribes the folders, and returns their names."""
    names = [top] + ["%s/%05d%s" % (top, i, "x" * padding) for i in range(count)]
    for first in range(0, len(names), 100):
        tags = [c.send("%s %s" % (verb, name)) for name in names[first:first + 100]
                for verb in ("CREATE", "SUBSCRIBE")]
        assert all(c.wait(tag).ok for tag in tags)
    return set(names)


def listed(c: Any, selection: str = "") -> set[str]:
    """Returns all names except INBOX."""
    rows = c.okay('LIST (%s) "" *' % selection).all("LIST")
    return {row.raw.split()[-1].strip(b'"').decode() for row in rows} - {"INBOX"}


def moved(names: set[str], top: str) -> set[str]:
    return {top + "".join(name.partition("/")[1:]) for name in names}
