"""cold_trial.py: the `cold` section of a trial server or cluster. It is saved in the trial's
directory, so that later starts and new nodes use the same stores."""
from __future__ import annotations

import os
import re
from collections.abc import Iterable

from tidemark.backup.cold_stores import stores_of_directory
from tidemark.configuration import quoted, section_of
from tidemark.machine import read, write
from tidemark.messages import Trouble, Usage, say
from tidemark.text_files import read_text

SAVED = "cold.yaml"
MARKER = "tidemark-store"
# A round stands for a day, so the packs of deleted mail are deleted after five minutes.
QUICK = {"after": 0, "test": {"round": "10s", "min-age": 0, "min-size": 0}}


def section_of_file(path: str) -> str:
    try:
        text = re.sub(r"^(---|\.\.\.)[ \t]*$", "", read_text(path), flags=re.M)
    except (OSError, UnicodeError) as e:
        raise Trouble("--cold: cannot read %s as UTF-8 text: %s" % (path, e)) from e
    if re.findall(r"^[^\s#}][^:\n]*", text, re.M) != ["cold"]:
        raise Usage("--cold: %s must contain a `cold:` section and nothing else" % path)
    return text.rstrip() + "\n"


def section_of_directory(path: str) -> str:
    """Creates a `file:` store."""
    if "://" in path or path.endswith((".yaml", ".yml")):
        raise Usage("--cold takes a directory, or an existing file with a `cold:` section")
    path = os.path.realpath(path.removeprefix("file:"))
    try:
        os.makedirs(path, exist_ok=True)
        with open(os.path.join(path, MARKER), "a", encoding="ascii"):
            pass
    except OSError as e:
        raise Trouble("--cold: cannot create a store in %s: %s" % (path, e.strerror)) from e
    return "cold: %s\n" % quoted({**QUICK, "stores": {"main": {"url": "file:" + path}}})


def configure_cold(folder: str, given: str, data: str) -> None:
    """Saves the section for `given`, the value of --cold. Without it, a trial that starts with the
    data directory `data` of another server gets that server's stores read-only."""
    saved = os.path.join(folder, SAVED)
    inherited = stores_of_directory(data) if data and not os.path.exists(saved) else None
    if given and os.path.isfile(given):
        write(saved, section_of_file(given), 0o600)
    elif given and inherited and inherited.stores:
        raise Usage("--cold: the mail in %s already uses an object store; omit --cold to read it, "
                    "or pass a file with the complete `cold:` section" % data)
    elif given:
        section = section_of_directory(given)
        if read(saved).strip() not in ("", section.strip()):
            raise Usage("--cold: another store is already configured in %s" % saved)
        write(saved, section, 0o600)
    elif inherited and not is_in_environment() and (options := inherited.read_only_section()):
        say("old messages are read from the original's object store, which is not changed")
        write(saved, "cold: %s\n" % quoted(options), 0o600)


def is_in_environment() -> bool:
    return re.search("^cold:", os.environ.get("NODE_OPTIONS", ""), re.M) is not None


def cold_section(folder: str, peers: Iterable[str] = ()) -> str:
    """Returns the saved section, unless NODE_OPTIONS replaces it. `peers` are the configuration
    files of other nodes. They take precedence, because the operator may have edited them."""
    if is_in_environment():
        return ""
    sections = (section_of("cold", read(path)) for path in (*peers, os.path.join(folder, SAVED)))
    return next(filter(None, sections), "")
