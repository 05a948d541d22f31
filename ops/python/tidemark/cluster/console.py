"""console.py: the web console of a trial server, or of a node of a trial cluster."""
from __future__ import annotations

import re
import socket

from tidemark.cluster.configuration import protocol_of
from tidemark.machine import read
from tidemark.process import is_used

CONSOLE_PROTOCOL = 8  # of the first release that has the console
SECTION = 'console: {listen: "127.0.0.1:%d"}  # set at each start\n'
OWN_SECTION = re.compile(r'^console: \{listen: "(.*)"\}  # set at each start$\n?', re.M)


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return int(s.getsockname()[1])


def configure(config: str, binary: str, port: int) -> None:
    """Puts the console on `port`, or on a free port if that is 0 or in use. The section is removed
    for a release that would reject it. A section that the user has written stays."""
    with open(config, encoding="utf-8") as f:
        before = f.read()
    text = OWN_SECTION.sub("", before)
    if not re.search("^console:", text, re.M) and protocol_of(binary) >= CONSOLE_PROTOCOL:
        text = text.removesuffix("\n") + "\n" + SECTION % (
            port if port and not is_used(port) else free_port())
    if text != before:
        with open(config, "w", encoding="utf-8") as f:
            f.write(text)


def address_in(config: str) -> str:
    """Returns HOST:PORT, or nothing if configure() has not added the console."""
    found = OWN_SECTION.search(read(config))
    return found.group(1) if found else ""


def sign_in_lines(address: str, token_file: str) -> list[str]:
    """Browsers do not send the part after # to the server."""
    return ["Web console: http://%s/ (users sign in with their mail password)" % address,
            "To sign in as the operator, open this link, which contains a secret token:",
            "  http://%s/#token=%s" % (address, read(token_file))]
