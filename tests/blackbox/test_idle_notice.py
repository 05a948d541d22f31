"""limits.idle-notice: IDLE is not silent."""
import time

import pytest

from lib.erasure import log_in
from lib.server import Server
from lib.waiting import let_time_pass

pytestmark = pytest.mark.tidemark_only
NOTICE = b"* OK Still here"


@pytest.fixture
def node(request):
    s = Server(extra="partitions: 1\nlimits: {%s}\n" % request.param).start()
    yield s
    s.remove()


def lines_until_bye(c):
    lines = [c.read_line()]
    while not lines[-1].startswith(b"* BYE"):
        assert len(lines) < 10, "the session does not end"
        lines.append(c.read_line())
    return [line.strip() for line in lines[:-1]]


@pytest.mark.parametrize("node, expected", [("idle-notice: 1s, idle-time: 3s", {NOTICE}),
                                            ("idle-time: 3s", set())], indirect=["node"])
def test_notices_are_optional_and_do_not_prolong_the_session(node, expected):
    with log_in(node, "joe") as c:
        c.idle()
        assert set(lines_until_bye(c)) == expected


@pytest.mark.ci
@pytest.mark.parametrize("node", ["idle-notice: 8s"], indirect=True)
def test_one_address_gets_its_notices_together_and_only_in_idle(node):
    with log_in(node, "joe") as first, log_in(node, "ann") as second:
        tag = first.idle()
        assert first.read_line().strip() == NOTICE
        let_time_pass(4, "half of the interval passes")
        second.idle()
        assert first.read_line().strip() == NOTICE
        noticed = time.monotonic()
        first.idle_done(tag)
        assert second.read_line().strip() == NOTICE and time.monotonic() - noticed < 2
        assert second.read_line().strip() == NOTICE
        assert first.okay("NOOP").untagged == []
