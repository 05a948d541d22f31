"""The manual's samples of output are what the commands show in a terminal. A sample follows a line
"$ tidemark COMMAND" in a code block. Numbers, units and spacing may differ."""
import os
import random
import re
from pathlib import Path

import pytest

from lib.backups import expunge
from lib.bitflips import LARGE, append_all, files, random_mail
from lib.server import ROOT, Server
from lib.standbys import Link, Site, standby_port
from lib.terminals import tidemark_in_terminal
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

SAMPLE = re.compile(r"^\$ tidemark (.*)\n((?:(?!\$ |```).*\n)*)", re.M)
NOT_IN_SAMPLES = re.compile("|".join((
    r" --(from|server|admin) \S+",  # in the commands that a command suggests
    r".*\r\x1b\[K",  # progress, which is erased
    r".*is on the same disk as the mail.*\n", r"\nwarning  .*\n( {9}.*\n)*",  # of this machine
)))
VARYING = re.compile("|".join((
    r"encryption: .*", r"; \d+ repairs? since its start",
    r"(?<=\d):\d{4,5}: .*",  # libcurl's wording
)))


def shape(text: str) -> str:
    return " ".join(re.sub(r"\d+([.,:]\d+)*( [KMGT]?B\b)?", "N", VARYING.sub("", text)).split())


def assert_samples(call: str, *outputs: str) -> None:
    """The manual must have exactly these samples of the call, in this order."""
    samples = [text for page in sorted(Path(ROOT, "docs").glob("*.md"))
               for found, text in SAMPLE.findall(page.read_text()) if found == call]
    assert list(map(shape, samples)) == list(map(shape, outputs)), "\n".join(outputs)


def output(server: Server, call: str, code: int = 0) -> str:
    """Returns what the call would show with the default addresses and directories."""
    name, *words = call.split()
    vault = server.path("backup")
    options = {"--admin": "127.0.0.1:%d" % server.ports["admin"],
               **{"backup": {"--to": vault}, "scrub": {"--from": vault},
                  "restore": {"--from": vault, "--server": "127.0.0.1:%d" % server.ports["imap"]}
                  }.get(name, {})}
    shown, found = tidemark_in_terminal(name, *words, *map("=".join, options.items()))
    assert found == code, shown
    return re.sub(NOT_IN_SAMPLES, "", shown).replace(vault, "/var/backups/tidemark")


@pytest.mark.local_bodies("removes the file of a body")
@pytest.mark.parametrize("place", [{"extra": "partitions: 2\n"}], indirect=True, ids=[""])
def test_a_server_before_and_after_it_loses_a_message(place):
    server, calls = place.server, ("backup", "scrub --now", "status", "restore joe")
    with place.client() as c:
        append_all(c, [random_mail(random.Random(1), LARGE)])
    good = {call: output(server, call) for call in calls}
    with place.client() as c:
        c.okay('DELETE "%s/INBOX"' % good["restore joe"].partition(" into ")[2].strip())
    assert server.stop() == 0
    for path in files(server.data, "bulk/*.bulk"):
        os.unlink(path)
    server.start()
    bad = {call: output(server, call, code) for call, code in (
        ("scrub --now", 3), ("status", 3), ("backup", 1))}
    with place.client() as c:
        expunge(c)  # Otherwise the restore would heal it.
    bad["restore joe"] = output(server, "restore joe", 1)
    for call in calls:
        assert_samples(call, good[call], bad[call])


def test_a_standby_before_and_after_it_loses_its_main_site(monkeypatch):
    monkeypatch.setenv("TZ", "UTC")
    main, standby = Site(), Site()
    link = Link(lambda: standby_port(main.logs))
    try:
        standby.join(main.start().admin, [link]).start().wait_synced()
        wait_until(lambda: standby.status()["state"] == "following")
        good = output(standby, "standby status")
        main.kill()
        wait_until(lambda: (now := standby.status())["state"] == "disconnected" and now["problem"])
        assert_samples("standby status", good, output(standby, "standby status", 3))
    finally:
        link.close()
        main.remove()
        standby.remove()
