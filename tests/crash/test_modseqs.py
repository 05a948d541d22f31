"""kill -9 between any two commands: every mod-sequence, every UID and the whole history of expunges
are what they were (RFC 7162 3.1, 3.2; Q1). The model is that of the black-box
tests."""
import os
import random
import uuid

from lib.imapc import Client
from lib.mailbox_model import Run, Session


def connect(server, name):
    c = Client(server.host, server.ports["imap"])
    c.login(name, "pw")
    return c


def test_the_history_survives_kills(make_server):
    seed = int(os.environ.get("TIDEMARK_SEED") or random.randrange(2 ** 31))
    print("TIDEMARK_SEED=%d" % seed)
    rng = random.Random(seed)
    server, name = make_server().start(), "t" + uuid.uuid4().hex[:16]
    server.admin.add(name, "pw")
    run = Run(rng, [], connect(server, name))
    for _ in range(8):
        run.audit.okay("EXAMINE INBOX (CONDSTORE)")
        run.sessions = [Session(connect(server, name), True) for _ in range(2)]
        run.exact()
        for _ in range(6):
            run.vanished(rng.choice(run.sessions))
        for _ in range(rng.randrange(5, 30)):
            run.step()
        server.kill() if rng.random() < 0.8 else server.stop()
        server.start()
        run.audit = connect(server, name)
    assert server.stop() == 0
