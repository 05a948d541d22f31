"""The server is killed, or the power fails, at each point of a compression and of a conversion."""
import random
import signal

import pytest

from lib import disks
from lib.bitflips import append_all, assert_consistent, bodies
from lib.compressed import (AS_RELEASED, LIMIT_SECONDS, NEVER, SOON, await_compression, bytes_in,
                            wordy_mail)
from lib.erasure import log_in
from lib.server import Server, with_hooks
from lib.waiting import wait_until

POINTS = ("compress.written:3", "compress.synced:1", "compress.placed:2", "bulk.removed:1")
IN_CI = ("landing-compress.placed:2", "state-compress.synced:1")
MAIL_BYTES = 300_000


@pytest.fixture
def node():
    """Its disk can lose power, if this machine allows that."""
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    made = Server(extra="partitions: 1\n")
    try:
        made.disk = disks.PowerDisk(made.data)
    except OSError:
        made.disk = None
    made.usual_env = {**made.env, "TIDEMARK_BULK_FILE_BYTES": "500000"}
    yield made
    made.kill()
    if made.disk:
        made.disk.end()
    made.remove()


def start(node, env, wait=True):
    assert not node.running()
    node.env = {**node.usual_env, **env}
    node.start(wait)


@pytest.mark.parametrize("origin, point", [
    pytest.param(origin, point,
                 marks=pytest.mark.ci if "%s-%s" % (origin, point) in IN_CI else pytest.mark.slow)
    for origin in ("landing", "state") for point in POINTS
    if (origin, point) != ("state", "bulk.removed:1")])
def test_no_message_is_lost_and_the_work_is_finished(node, origin, point):
    rng = random.Random(1)
    mails = [wordy_mail(rng, MAIL_BYTES) for _ in range(10)]
    start(node, NEVER)
    append_all(log_in(node, "joe"), mails)
    assert node.stop() == 0
    if origin == "state":
        start(node, AS_RELEASED)
        await_compression(node.admin)
        assert node.stop() == 0

    start(node, {**SOON, "TIDEMARK_CRASH_AT": point}, wait=False)
    assert node.wait_end(LIMIT_SECONDS) == -signal.SIGKILL, node.log_tail()
    if node.disk:
        node.disk.cut()
        wait_until(node.disk.power_on)

    start(node, SOON)
    assert bodies(log_in(node, "joe", create=False)) == mails
    await_compression(node.admin)
    wait_until(lambda: bytes_in(node.data, "state/*.blob") < MAIL_BYTES
               and bytes_in(node.data, "bulk/*") < len(mails) * MAIL_BYTES * 0.4, LIMIT_SECONDS)
    assert bodies(log_in(node, "joe", create=False)) == mails
    assert node.stop() == 0
    assert_consistent(node.data)
