"""An account sends by all nodes while its leader dies: no mail leaves twice or untold."""
import collections
import os
import threading
from email import message_from_bytes

import pytest

from lib.jmap_sender import Sender
from lib.jmapc import Node
from lib.smtp_relay import Relay
from lib.waiting import wait_until

pytestmark = pytest.mark.slow


def test_what_was_answered_has_left_once(make_cluster):
    relay = Relay()
    relay.start()
    cluster = make_cluster(jmap=True)
    for node in cluster.ids():
        with open(os.path.join(cluster.dir, "node%d" % node, "tidemarkd.yaml"), "a") as f:
            f.write('sending: {relay: "smtp://127.0.0.1:%d", mails-per-hour: 0, mails-per-day: 0}\n'
                    % relay.port)
        cluster.kill(node)
        cluster.start(node)
        cluster.wait_healthy()
    cluster.wait_spread()
    a = cluster.account()
    first, second = (Sender(Node(cluster, n), a.name, a.password) for n in cluster.others(a.owner))
    assert first.update("Identity", first.identity, textSignature="Joe") is None
    sent, stop = [], threading.Event()

    def send(who, mark):
        for n in range(10000):
            if stop.is_set():
                return
            subject = "%s%d" % (mark, n)
            try:
                email = who.draft(b"From: $me\r\nTo: a@example.com\r\nSubject: %s\r\n\r\n"
                                  % subject.encode())
            except (AssertionError, TypeError):  # there is no leader
                continue
            (said, r, _), = who.calls("EmailSubmission/set", create={"k": {
                "identityId": who.identity, "emailId": email}})
            if said != "error" and r["created"]:
                sent.append(subject)
    threads = [threading.Thread(target=send, args=pair) for pair in ((first, "a"), (second, "b"))]
    for t in threads:
        t.start()
    try:
        wait_until(lambda: len(sent) >= 10)
        cluster.kill(a.owner)
        before = len(sent)
        wait_until(lambda: len(sent) >= before + 10)
    finally:
        stop.set()
        for t in threads:
            t.join()
        relay.stop()
    left = collections.Counter(message_from_bytes(m.data)["Subject"] for m in relay.take())
    assert left == collections.Counter(sent)
    assert second.call("Identity/get")["list"][0]["textSignature"] == "Joe"
    assert len(second.call("EmailSubmission/get")["list"]) == min(len(sent), 50)
