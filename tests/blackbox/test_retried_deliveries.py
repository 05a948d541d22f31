"""The MTA retries a delivery whose reply it has missed (rule O13). tests/cluster/test_mta.py does
that with a real Postfix."""
import concurrent.futures
from pathlib import Path
from typing import Any, Iterator

import pytest

from lib import erasure, traces
from lib.backups import Place, expunge
from lib.bitflips import assert_consistent
from lib.guard_site import HAS_SIEVE
from lib.lmtpc import Lmtp, stuff
from lib.mails import simple_mail
from lib.mtac import add_alias
from lib.retries import IDENT, MAIL, attempt, counts
from lib.server import Server, with_hooks
from lib.standbys import Link, Site, standby_port
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only
needs_sieve = pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")

FAR = "far@outside.example"


@pytest.fixture
def place() -> Iterator[Place]:
    p = Place(extra="partitions: 2\n")
    yield p
    p.server.remove()


@pytest.mark.parametrize("size", [10, 300000])
def test_a_retry_is_stored_once_even_after_a_deletion(server: Any, account: Any, c: Any,
                                                      size: int) -> None:
    port, to = server.ports["lmtp"], [account.name]
    mail = simple_mail(subject="once", body="x" * size + "\r\n")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert list(pool.map(lambda _: attempt(port, to, mail), range(4))) == [[250]] * 4
    assert counts(server.admin, account.name) == {"INBOX": 1}
    expunge(c)
    assert attempt(port, to, mail) == [250]
    assert counts(server.admin, account.name) == {}
    code, text = traces.trace(server, account.name)
    assert code == 0 and text.count("arrived in INBOX") == 1, text
    assert text.count("not stored again, because it was already delivered") == 4, text


def test_any_difference_makes_another_delivery(server: Any, account: Any, new_account: Any) -> None:
    port, to, other = server.ports["lmtp"], [account.name], new_account().name
    variants: list[dict[str, Any]] = [
        {}, {"ident": "other"}, {"sender": ""}, {"mail": MAIL + b"x\r\n"},
        *[{"ident": None}, {"ident": "[UNAVAILABLE]"}] * 2]
    for variant in variants:
        assert attempt(port, to, **variant) == [250]
    assert attempt(port, [other] + to) == [250, 250]  # Our own header differs.
    assert counts(server.admin, account.name) == {"INBOX": len(variants)}
    assert counts(server.admin, other) == {"INBOX": 1}
    with Lmtp(server.host, port) as m:
        m.lhlo()
        for original, ident in ("a", IDENT), ("b", IDENT), ("a", IDENT), ("a", None):
            if ident is not None:  # It applies to one transaction.
                m.okay("XFORWARD IDENT=" + ident)
            m.okay("MAIL FROM:<>")
            m.okay("RCPT TO:<%s> ORCPT=rfc822;%s@example.org" % (other, original))
            m.okay("DATA")
            m.okay(stuff(MAIL) + b".")
    assert counts(server.admin, other) == {"INBOX": 4}


@pytest.mark.parametrize("script, stored", [
    (None, {"INBOX": 1}),
    pytest.param('fileinto :create "A"; keep;', {"A": 1, "INBOX": 1}, marks=needs_sieve)])
def test_a_retry_of_any_address_of_an_account_is_recognized(site: Any, script: str | None,
                                                            stored: dict[str, int]) -> None:
    user, other, port = site.user(), site.user(), site.address("lmtp")[1]
    if script is not None:
        user.activate('require "mailbox";' + script)
    team, unused = "team-" + user.name, "unused-" + user.name
    add_alias(site.admin, team, user.name, other.name)
    add_alias(site.admin, unused, user.name)
    addresses = [user.name, team, user.name.replace("@", "+lists@")]
    assert attempt(port, addresses) == [250] * 3
    for address in addresses:
        assert attempt(port, [address]) == [250]
        assert counts(site.admin, user.name) == stored, address
    assert counts(site.admin, other.name) == {"INBOX": 1}
    assert attempt(port, [unused]) == [250]
    assert counts(site.admin, user.name)["INBOX"] == 2


@pytest.mark.parametrize("announces_size", [False, True])
def test_a_retry_does_not_bounce_from_the_account_that_it_has_filled(site: Any,
                                                                     announces_size: bool) -> None:
    user, port = site.user(), site.address("lmtp")[1]
    user.put("/quota", {"storage": 10240})
    mail = simple_mail(body=("x" * 98 + "\r\n") * 60)
    size = " SIZE=%d" % len(mail) * announces_size
    assert [attempt(port, [user.name], mail, ident, parameters=size)[0] == 250
            for ident in ("a", "a", "b", "b")] == [True, True, False, False]


@needs_sieve
@pytest.mark.parametrize("script, forwards, stored, sent", [
    ('fileinto :create "A"; fileinto :create "B"; keep;', False, {"A": 1, "B": 1, "INBOX": 1}, 0),
    ('if duplicate { fileinto :create "Again"; }', False, {"INBOX": 1}, 0),
    ('if duplicate { reject "no"; }', False, {"INBOX": 1}, 0),
    ('notify "mailto:%s";' % FAR, False, {"INBOX": 1}, 1),
    ('redirect "%s";' % FAR, False, {}, 1),
    ("keep;", True, {}, 1),
    ('keep; fileinto :create "A";', True, {"A": 1}, 1),
])
def test_a_retry_repeats_no_action(site: Any, script: str, forwards: bool, stored: dict[str, int],
                                   sent: int) -> None:
    site.relay.reset()
    user = site.user()
    user.activate('require ["mailbox", "duplicate"];' + script)
    if forwards:
        user.put("/forwarding", {"to": [FAR], "keep_copy": False})
    for _ in range(2):
        assert attempt(site.address("lmtp")[1], [user.name]) == [250]
    assert counts(site.server.admin, user.name) == stored
    assert len(site.relay.take()) == sent


def test_receipts_survive_restarts_and_a_restore_but_not_an_erasure(place: Place,
                                                                    tmp_path: Path) -> None:
    server = place.server
    assert attempt(server.ports["lmtp"], ["joe"]) == [250]
    for end in server.kill, server.stop:  # from the log, and from the rows
        end()
        server.start()
        assert attempt(server.ports["lmtp"], ["joe"]) == [250]
    assert counts(server.admin, "joe") == {"INBOX": 1}

    place.ops("backup")
    place.ops("restore", "--to", tmp_path / "data")
    assert_consistent(str(tmp_path / "data"))
    restored = place.started_with(tmp_path / "data")
    try:
        assert attempt(restored.ports["lmtp"], ["joe"]) == [250]
        assert counts(restored.admin, "joe") == {"INBOX": 1}
    finally:
        restored.remove()

    server.admin.delete("joe")
    erasure.erase(server, "joe")
    server.admin.add("joe", "secret")
    assert attempt(server.ports["lmtp"], ["joe"]) == [250]
    assert counts(server.admin, "joe") == {"INBOX": 1}
    assert server.stop() == 0
    assert_consistent(server.data)  # No row belongs to the deleted account.


@pytest.mark.slow
def test_a_promoted_standby_has_the_receipts_of_its_snapshot_and_its_log() -> None:
    main, standby = Site(), Site()
    link = Link(lambda: standby_port(main.logs))
    try:
        main.start().admin.add("joe", "pw")
        assert attempt(main.ports["lmtp"], ["joe"], ident="early") == [250]
        erasure.restart(main)
        standby.join(main.admin, [link]).start().wait_synced()
        assert attempt(main.ports["lmtp"], ["joe"], ident="late") == [250]
        standby.wait_synced()
        main.kill()
        assert standby.stop() == 0
        standby.succeed("promote")
        standby.start()
        for ident in "early", "late":
            assert attempt(standby.ports["lmtp"], ["joe"], ident=ident) == [250]
        assert counts(standby.admin, "joe") == {"INBOX": 2}
    finally:
        link.close()
        main.remove()
        standby.remove()


@pytest.mark.slow
@pytest.mark.skipif(not with_hooks(), reason="needs a build for tests")
def test_the_janitor_deletes_old_receipts(tmp_path: Path) -> None:
    clock = erasure.Clock(tmp_path)
    server = Server(extra="partitions: 1\n", args=["--collect-after", "1"],
                    env={**clock.env, "TIDEMARK_TRUST_CLOCK": "1"}).start()
    try:
        server.admin.add("joe", "pw")
        for days in 0, 4.9:
            clock.set_ahead(days)
            assert attempt(server.ports["lmtp"], ["joe"]) == [250]
            erasure.restart(server)
        assert counts(server.admin, "joe") == {"INBOX": 1}
        clock.set_ahead(6.1)
        erasure.restart(server)
        wait_until(lambda: attempt(server.ports["lmtp"], ["joe"]) == [250]
                   and counts(server.admin, "joe") == {"INBOX": 2}, step=6)
    finally:
        server.remove()


@pytest.mark.skipif(not with_hooks(), reason="needs a build for tests")
def test_nothing_is_recorded_before_finalize() -> None:
    server = Server(env={"TIDEMARK_PROTOCOL": "10"}, extra="partitions: 1\n").start()
    try:
        server.admin.add("joe", "pw")
        assert [attempt(server.ports["lmtp"], ["joe"]) for _ in range(2)] == [[250]] * 2
        assert counts(server.admin, "joe") == {"INBOX": 2}
    finally:
        server.remove()
