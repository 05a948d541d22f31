"""The thread pools of the client protocols grow with the machine."""
import os

import pytest

from lib.server import Server, free_ports
from lib.waiting import wait_until
from stopped_threads import first_word

pytestmark = pytest.mark.tidemark_only


def test_passwords_and_json_get_more_threads_with_more_loops() -> None:
    server = Server(loops=12, extra='jmap: {listen: "127.0.0.1:%d"}\n' % free_ports(1)[0]).start()
    pid = server.process.pid
    try:
        wait_until(lambda: {"auth-11", "json-2"} <= {
            first_word(pid, int(thread), "comm") for thread in os.listdir("/proc/%d/task" % pid)})
    finally:
        server.stop()
        server.remove()
