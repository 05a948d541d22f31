"""An erasure rewrites only the compressed files of its account's group, and those of everyone."""
import contextlib
import os
import random
import shutil

import pytest

from lib import erasure, history
from lib.backups import expunge
from lib.bitflips import append_all, assert_consistent, files, flip, random_mail, run_script, scrub
from lib.compressed import LIMIT_SECONDS, NEVER, SOON, await_compression
from lib.erasure_groups import GROUPS, Accounts, files_with
from lib.imapc import Lit
from lib.lmtpc import Lmtp
from lib.server import Server, with_hooks
from lib.waiting import wait_until

pytestmark = [pytest.mark.tidemark_only, pytest.mark.local_bodies("examines the files of bulk/")]


@pytest.fixture
def node(tmp_path):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    server = Server(extra="partitions: 1\nerasure: {rate: 1G}\nsearch: {index: false}\n")
    server.clock = erasure.Clock(tmp_path)
    server.usual_env = {**server.env, **server.clock.env}
    yield server
    server.remove()


def start(node, env):
    assert node.stop() == 0, node.log_tail()
    node.env = {**node.usual_env, **env}
    node.start()


def create(node, *names):
    for name in names:
        node.admin.add(name, "pw")
    return Accounts(names, lambda name: erasure.log_in(node, name, create=False))


def create_mates(node, *names):
    """Creates accounts in the groups of the first ones. A file without any live message would be
    removed whatever its group."""
    for i in range(len(node.admin.list()), GROUPS):
        node.admin.add("idle%d" % i, "pw")
    return create(node, *names)


def erase(node, name):
    node.admin.delete(name)
    erasure.erase(node, name)


def count_logged(node, text):
    return sum(text in line for line in node.logs)


def assert_only_leaver_is_rewritten(node, a, leaver, *others):
    before = a.files(node.data, *others)
    assert a.files(node.data, leaver)
    a.expunge_one(*others)
    erase(node, leaver)
    assert a.traces(node.data, leaver) == {}
    assert a.files(node.data, *others) == before
    a.assert_intact(*others)


def test_a_deletion_during_a_pass_keeps_only_its_own_mark(node):
    start(node, SOON)
    first = create(node, "ann", "bob", "cid")
    mate = create_mates(node, "mate", "second")
    await_compression(node.admin)
    spared = first.files(node.data, "cid")
    first.expunge_one("cid")
    node.admin.checked("POST", "/copy")  # for which the pass waits
    node.admin.delete("ann")
    node.admin.checked("POST", "/accounts/ann/erase", {})
    node.wait_log("erasure pass started", LIMIT_SECONDS)
    node.admin.delete("bob")
    assert not count_logged(node, "erasure pass finished")
    node.admin.checked("DELETE", "/copy")
    node.wait_log("erasure pass finished", LIMIT_SECONDS)
    assert first.traces(node.data, "ann") == {}

    before = mate.files(node.data, "mate")
    mate.expunge_one("mate")
    erasure.erase(node, "bob")
    assert first.traces(node.data, "bob") == {}
    assert mate.files(node.data, "mate") == before and first.files(node.data, "cid") == spared
    mate.assert_intact("mate", "second")
    first.assert_intact("cid")
    assert node.stop() == 0
    assert_consistent(node.data)


def copy_from(node, owner, guest, number):
    with erasure.log_in(node, owner, create=False) as c:
        c.okay("SETACL INBOX %s lr" % guest)
    with erasure.log_in(node, guest, create=False) as c:
        c.okay('EXAMINE "Other Users/%s/INBOX"' % owner)
        c.okay("COPY %d INBOX" % number)


def deliver(node, names, mail):
    with Lmtp(node.host, node.ports["lmtp"]) as lmtp:
        lmtp.lhlo()
        lmtp.deliver(names, mail)


def expunge_last(node, name):
    with erasure.log_in(node, name, create=False) as c:
        expunge(c, "*")


def share_in_all_ways(node):
    """Each message of `joe` meets the mail of another account, which then expunges its own copy.
    Returns the accounts and the words of those messages."""
    start(node, NEVER)
    a = create(node, "joe", "lender", "small-lender", "peer", "heir", "bystander")
    create_mates(node, "mate")
    words = {how: erasure.marker() for how in (
        "expunged", "delivered to both", "left to the other", "copied", "copied whole")}
    with a.connect("joe") as c:
        append_all(c, [a.mail(words["expunged"])])
    expunge_last(node, "joe")
    deliver(node, ["joe", "heir"], a.mail(words["left to the other"]))
    expunge_last(node, "joe")
    deliver(node, ["peer", "joe"], a.mail(words["delivered to both"]))
    for name, how, size in ("lender", "copied", 70_000), ("small-lender", "copied whole", 40_000):
        a.mails[name].append(a.mail("", size))  # which keeps their file in use
        with a.connect(name) as c:
            append_all(c, [a.mails[name][-1], a.mail(words[how], size)])
    start(node, SOON)
    await_compression(node.admin)
    wait_until(lambda: all(files_with(node.data, word) for word in words.values()),
               LIMIT_SECONDS, 0.2)
    for name in "lender", "small-lender":
        copy_from(node, name, "joe", len(a.mails[name]) + 1)
    for name in "lender", "small-lender", "peer", "heir":
        expunge_last(node, name)
    return a, words


def rebuild(node):
    """Damages the padding of a table's footer, so the rebuild can read all rows."""
    def is_rebuilt():
        with contextlib.suppress(FileNotFoundError):
            path = files(node.data, "state/*.sst")[0]
            flip(path, os.path.getsize(path) - 14)
        scrub(node.admin, "--now")
        return count_logged(node, "message store rebuilt")
    wait_until(is_rebuilt, LIMIT_SECONDS)
    for item in files(node.data, "aside/*"):
        shutil.rmtree(item, ignore_errors=True)


def restore(node):
    vault, admin = node.path("backup"), "127.0.0.1:%d" % node.admin.port
    code, text, _ = run_script("backup", "--to", vault, "--admin", admin)
    assert code == 0, text
    assert node.stop() == 0
    shutil.rmtree(node.data)
    code, text, _ = run_script("restore", "--from", vault, "--to", node.data)
    assert code == 0, text
    node.start()


def crash(node):
    node.kill()
    node.start()


@pytest.mark.parametrize("event", [None, pytest.param(rebuild, marks=pytest.mark.slow),
                                   pytest.param(restore, marks=pytest.mark.slow),
                                   pytest.param(crash, marks=pytest.mark.slow)])
def test_shared_and_ownerless_bodies_are_erased_with_any_account(node, event):
    a, words = share_in_all_ways(node)
    if event:
        event(node)
    assert_only_leaver_is_rewritten(node, a, "joe", "bystander")
    assert erasure.find(node.data, words) == {}
    a.assert_intact("lender", "small-lender", "peer", "heir")


@pytest.mark.slow
def test_the_messages_of_a_multiple_append_have_a_group(node):
    start(node, SOON)
    a = create(node, "ann", "bob")
    more = [a.mail(a.words["bob"]) for _ in range(3)]
    with a.connect("bob") as c:
        c.okay("APPEND INBOX", *(part for mail in more for part in (" ", Lit(mail, plus=True))))
    await_compression(node.admin)
    before = a.files(node.data, "bob")
    with a.connect("bob") as c:
        expunge(c, "1,*")
    erase(node, "ann")
    assert a.files(node.data, "bob") == before


@pytest.mark.slow
def test_the_files_of_the_last_release_are_everyones_until_they_are_rewritten(node):
    try:
        node.program = history.program("3a0a9e2e", "debug")
    except LookupError as e:
        pytest.skip(str(e))
    start(node, SOON)
    a = create(node, "ann", "bob", "cid")
    await_compression(node.admin)
    assert a.files(node.data, "ann") == a.files(node.data, "bob")
    node.admin.delete("ann")
    node.program = None
    start(node, SOON)
    erasure.erase(node, "ann")
    assert a.traces(node.data, "ann") == {}
    assert_only_leaver_is_rewritten(node, a, "bob", "cid")


@pytest.mark.ci
def test_a_rebuild_marks_no_account_that_is_erased(node):
    start(node, SOON)
    a = create(node, "ann", "bob", "cid")
    mate = create_mates(node, "mate")
    await_compression(node.admin)
    erase(node, "ann")
    before = mate.files(node.data, "mate")
    mate.expunge_one("mate")
    rebuild(node)
    assert_only_leaver_is_rewritten(node, a, "bob", "cid")
    assert mate.files(node.data, "mate") == before


@pytest.mark.ci
def test_compression_continues_during_a_routine_pass(node):
    """At this rate, the pass needs minutes for state/."""
    node.extra = node.extra.replace("1G", "1K")
    start(node, SOON)
    rng, word = random.Random(1), erasure.marker()
    with erasure.log_in(node, "ann") as c:
        append_all(c, [random_mail(rng, 20_000) for _ in range(400)])
    node.admin.add("joe", "pw")
    node.admin.delete("joe")
    wait_until(lambda: node.admin.metrics()["tidemark_erasure_pending_seconds"] > 0)
    node.clock.set_ahead(16)
    wait_until(lambda: node.admin.metrics()["tidemark_erasure_written_bytes_total"] > 0)
    with erasure.log_in(node, "ann", create=False) as c:
        append_all(c, [erasure.message(word, 70_000)])
    wait_until(lambda: files_with(node.data, word), LIMIT_SECONDS, 0.2)
    assert not count_logged(node, "erasure pass finished")
