"""equal_options.py: a joining node gets the values on which all nodes must agree.

The option table of tidemarkd marks them. Many share a section with a machine's own addresses, so
they are copied one by one. They are an extra line among the shared sections, which older releases
ignore.
"""
from __future__ import annotations

import json
import re
import subprocess

from tidemark.configuration import BEGIN, LMTP_DEFAULTS, Configuration, quoted, section_of
from tidemark.messages import say

OFFER = "equal-options"
SAME_MARK = "# Must be the same on all nodes."
PRESENCE_MARK = "# Must be set on all nodes or on none."
# See min_insync.py and shared_sections.py.
COPIED_ELSEWHERE = ("cluster.min-insync", "cold.stores")


def marked_options(program: str, mark: str) -> list[str]:
    example = subprocess.run([program, "--print-config"], stdout=subprocess.PIPE, text=True,
                             check=True).stdout
    section, options = "", []
    for paragraph in example.split("\n\n"):
        if heading := re.search(r"^#?([\w-]+):$", paragraph, re.M):
            section = heading[1]
        if mark in paragraph:
            options.append(section + "." + paragraph.splitlines()[-1].lstrip("# ").split(":")[0])
    return options


def offer_line(config: Configuration) -> str:
    """Of an address that each node may choose, it offers only whether it is set."""
    values = config.values()
    same, present = (marked_options(config.program, mark) for mark in (SAME_MARK, PRESENCE_MARK))
    return "%s: %s\n" % (OFFER, json.dumps({
        option: bool(value) if option in present else value for option, value in values.items()
        if option in same + present and option not in COPIED_ELSEWHERE}))


def with_option(text: str, option: str, value: str) -> str:
    """Returns the configuration with this YAML value, unless the operator has written another."""
    name, key = option.split(".")
    section, entry = section_of(name, text), "%s: %s" % (key, value)
    if not section:
        return "%s\n%s: {%s}\n" % (text.removesuffix("\n"), name, entry)
    pattern = r"^[^#\n]*[\s{,](%s: *(\[[^]]*\]|[^\s,}]*))" % key.replace("-", "[-_]")
    if found := re.search(pattern, section, re.M):
        if not re.search("[ {]%s[,}]" % re.escape(found[1]), BEGIN + "{%s}" % LMTP_DEFAULTS):
            return text
        start, end = found.span(1)
    elif found := re.match(name + r":\s*{", section):
        start, end, entry = found.end(), found.end(), entry + ", "
    elif found := re.search(r"^( +)\w", section, re.M):
        start, end, entry = found.start(), found.start(), found[1] + entry + "\n"
    else:
        return text
    offset = ("\n" + text).index("\n%s:" % name)
    return text[:offset + start] + entry + text[offset + end:]


def differing(values: dict[str, str], offered: dict[str, str | bool]) -> list[str]:
    return [option for option, value in offered.items()
            if option in values and value not in (values[option], bool(values[option]))]


def adopt_options(config: Configuration, sections: str) -> None:
    """Warns of the options that it cannot make equal. Never leaves an invalid file."""
    offered = json.loads(section_of(OFFER, sections).partition(":")[2] or "{}")
    values, text = config.values(), config.text()
    wanted = differing(values, offered)
    for option in wanted:
        if isinstance(value := offered[option], str):
            is_bare = values[option].startswith("[") or re.fullmatch(r"\d\w*|true|false", value)
            text = with_option(text, option, value if is_bare else quoted(value))
    if text != config.text() and config.is_valid(text):
        config.replace(text)
    remaining = differing(config.values(), offered)
    if adopted := [option for option in wanted if option not in remaining]:
        say("copied the cluster's %s to %s" % (", ".join(adopted), config.path))
    for option in remaining:
        say("warning: %s in %s differs from the cluster's" % (option, config.path))
