"""A server whose clock is days ahead, so that its retention rules delete mail."""
import contextlib
import time

from lib.imapc import Client
from lib.server import Server

RULES = "accounts: {folders: [Trash, Junk], keep-trash: 30d}\n"


@contextlib.contextmanager
def logged_in(days_ahead, extra=RULES):
    s = Server(args=("--collect-after", "1"), env={"TIDEMARK_DAYS_AHEAD": str(days_ahead)},
               extra=extra)
    s.start()
    s.admin.add("joe", "pw")
    c = Client(s.host, s.ports["imap"])
    c.okay("LOGIN joe pw")
    try:
        yield s, c
    finally:
        c.close()
        s.stop()
        s.remove()


def fill(c, *names):
    for name in names:
        c.okay("APPEND %s {25+}\r\nSubject: old\r\n\r\nMail.\r\n\r\n" % name)


def left(c, name):
    c.okay("EXAMINE " + name)
    return len(c.okay("UID SEARCH ALL").search())


def is_emptied(s, c, name):
    end = time.monotonic() + 60
    while left(c, name) > 0:
        assert time.monotonic() < end, s.log_tail()
        time.sleep(0.1)
