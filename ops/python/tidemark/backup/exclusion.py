"""exclusion.py: lets one command at a time put missing messages back into an account.

Two commands that compare the account at the same time would both add them. The lock is the
command's IMAP session, which every node lists: it covers commands on other machines, and ends with
a command that is killed. A command logs in first and then looks for others, so of two that start
together, at least one sees the other.
"""
from __future__ import annotations

import random
import time

from tidemark.admin import AdminError, Json
from tidemark.backup.identity import identity_of
from tidemark.backup.session import Server, Session
from tidemark.messages import Trouble, command_of, say
from tidemark.migrate.admin import page_of
from tidemark.terminal import clean

PROGRAMS = ("tidemark restore", "tidemark undelete", "tidemark rescue")
PAUSE_SECONDS = (0.1, 1.0)  # random, so that two commands do not yield to each other forever


def restoring_sessions(server: Server, name: str) -> list[Json]:
    """Users can claim any program's name, but not the service "import"."""
    try:
        sessions = server.admin.get(page_of(name))["sessions"]
    except AdminError as e:
        if e.status != 409:  # The route is not available until the cluster is finalized.
            raise
        return []
    return [s for s in sessions if s["service"] == "import" and s["program"] in PROGRAMS]


def await_turn(server: Server, name: str) -> Session:
    is_announced = False
    while True:
        session = server.account(name)
        if len(restoring_sessions(server, name)) <= 1:
            return session
        session.close()
        time.sleep(random.uniform(*PAUSE_SECONDS))
        while others := restoring_sessions(server, name):
            if not is_announced:
                say("%s: waiting for `%s`, which is connected to node %d from %s. If it hangs, end "
                    "it, or run `%s kick %s`"
                    % (name, others[0]["program"], others[0]["node"], clean(others[0]["address"]),
                       command_of("account"), name))
                is_announced = True
            time.sleep(random.uniform(*PAUSE_SECONDS))


def exclusive_session(server: Server, name: str) -> Session:
    """Waits for the other commands. Later ones wait until the session is closed. Raises Trouble if
    the wait has outdated what the caller knows about the account."""
    before = identity_of(server.admin, name)
    session = await_turn(server, name)
    after = identity_of(server.admin, name)
    if after.is_same(before) and not after.was_secured_since(before):
        return session
    session.close()
    if after.is_same(before):
        raise Trouble("the account %s was secured while this command waited; repeat the command"
                      % name)
    raise Trouble("the account %s was deleted and recreated while this command waited; repeat the "
                  "command only if the new account belongs to the same user" % name)
