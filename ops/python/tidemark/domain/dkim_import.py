"""dkim_import.py: ops/domain import-dkim, for one key or for those of OpenDKIM or rspamd."""
from __future__ import annotations

import glob
import pathlib
import re
from typing import Iterator, NamedTuple

from tidemark.account_names import ascii_domain
from tidemark.admin import Json, Refused, path_part
from tidemark.domain.keys import pem_blocks
from tidemark.domain.verbs import Command
from tidemark.messages import Trouble, Usage, counted, say
from tidemark.output import print_result
from tidemark.text_files import read_text

ANY_DOMAIN = "%"  # In a KeyTable, it stands for the sender's domain, also within the file's path.


class KeyFile(NamedTuple):
    domain: str
    selector: str
    path: pathlib.Path


def keys_in_table(table: pathlib.Path) -> Iterator[KeyFile]:
    for number, line in enumerate(read_text(str(table), "replace").split("\n"), 1):
        entry = line.partition("#")[0].strip()
        if found := re.fullmatch(r"\S+\s+([^:\s]+):([^:\s]+):([./].*)", entry):
            yield KeyFile(found[1], found[2], table.parent / found[3])
        elif entry:
            raise Trouble("%s:%d is not NAME DOMAIN:SELECTOR:FILE" % (table, number))


def domains_with_file(pattern: pathlib.Path) -> list[str]:
    parts = str(pattern).split(ANY_DOMAIN)
    form = re.escape(parts[0]) + "([^/]+)" + r"(?:\1)".join(map(re.escape, parts[1:]))
    return [found[1] for path in sorted(glob.glob("*".join(map(glob.escape, parts))))
            if (found := re.fullmatch(form, path))]


def with_domains(keys: list[KeyFile], name: str) -> Iterator[KeyFile]:
    """Replaces % with `name`, or else with each domain that has a file. A domain's own line takes
    precedence. One key for all domains keeps its %, since the table does not show who uses it."""
    named = {key.domain.lower() for key in keys}
    for key in keys:
        domains = [key.domain]
        if key.domain == ANY_DOMAIN and (name or ANY_DOMAIN in str(key.path)):
            domains = [domain for domain in ([name] if name else domains_with_file(key.path))
                       if domain.lower() not in named]
        for domain in domains:
            yield KeyFile(domain, key.selector,
                          pathlib.Path(str(key.path).replace(ANY_DOMAIN, domain)))


def keys_in_directory(directory: pathlib.Path, selector: str) -> Iterator[KeyFile]:
    """Only `selector` can tell whether the last part of a file's name belongs to the domain."""
    for path in sorted(directory.iterdir()):
        if path.is_dir():
            yield from (KeyFile(path.name, key.stem, key) for key in sorted(path.iterdir())
                        if key.suffix == ".private")
        elif path.suffix in (".key", ".private"):
            domain, _, last = path.stem.rpartition(".")
            if selector:
                yield KeyFile(path.stem.removesuffix("." + selector), selector, path)
            else:
                yield KeyFile(domain, last, path)


def refuse_plain_names(c: Command, keys: list[KeyFile]) -> None:
    """Among files named DOMAIN.key, example.com.au.key would replace the key of example.com."""
    for key in keys:
        if key.path.stem == "%s.%s" % (key.domain, key.selector) and is_hosted(c, key.path.stem):
            raise Trouble("%s is named after a domain without a selector; pass --selector. "
                          "Nothing was imported" % key.path)


def is_hosted(c: Command, domain: str) -> bool:
    try:
        return bool(c.admin.get("/domains/%s/hosted" % path_part(domain))["hosted"])
    except Refused:  # such as for a name that is no domain
        return False


def find_keys(c: Command) -> list[KeyFile]:
    selector = c.given.selector or ""
    if c.given.key and c.name and selector and not c.given.source:
        return [KeyFile(c.name, selector, pathlib.Path(c.given.key))]
    if c.given.key or not c.given.source:
        raise Usage("pass either NAME, --selector and --key, or --from")
    source = pathlib.Path(c.given.source)
    found = list(keys_in_directory(source, selector) if source.is_dir() else
                 with_domains(list(keys_in_table(source)), c.name))
    if source.is_dir() and not selector:
        refuse_plain_names(c, found)
    keys = [key for key in found if selector in ("", key.selector) and
            (not c.name or ascii_domain(key.domain.lower()) == ascii_domain(c.name.lower()))]
    if not keys:
        raise Trouble("%s has no matching key" % source)
    return keys


def import_key(c: Command, keys: list[KeyFile]) -> None:
    """`keys` are all those of one domain."""
    if keys[0].domain == ANY_DOMAIN:
        raise Trouble("the table has one key for all domains (%); pass the NAME of each domain "
                      "that has published it, one at a time")
    if len(keys) > 1:
        raise Trouble("it has several keys (%s); choose one with NAME and --selector" %
                      ", ".join(key.selector for key in keys))
    key, = keys
    if "." not in key.domain:
        raise Trouble("%s is not named after a domain and a selector; pass --selector" % key.path)
    c.admin.ask("POST", "/domains/%s/dkim/import" % path_part(key.domain),
                {"selector": key.selector, "key": pem_blocks(str(key.path), "PRIVATE KEY")})


def run(c: Command) -> int:
    by_domain: dict[str, list[KeyFile]] = {}
    for key in dict.fromkeys(find_keys(c)):
        by_domain.setdefault(key.domain.lower(), []).append(key)
    imported: list[Json] = []
    failed: list[Json] = []
    for domain, keys in by_domain.items():
        try:
            import_key(c, keys)
            imported.append({"domain": domain, "selector": keys[0].selector})
        except (Trouble, OSError) as e:
            say("%s: %s" % (domain, e))
            failed.append({"domain": domain, "error": str(e)})
    print_result({"imported": imported, "failed": failed}, "Imported %s; %d failed." % (
        counted(len(imported), "DKIM key", "DKIM keys"), len(failed)))
    return 1 if failed else 0
