"""Sieve scripts of an account whose mail comes by all nodes at once."""
import os
import threading

import pytest

from lib.mails import simple_mail
from lib.server import binary
from lib.smtp_relay import Relay

pytestmark = [pytest.mark.thorough,
              pytest.mark.skipif(not os.path.exists(os.path.join(os.path.dirname(binary()),
                                                                 "tidemark-sieve")),
                                 reason="built without dovecot-dev")]
SCRIPT = (b'require ["vacation", "duplicate"];\n'
          b'if duplicate { discard; } else { vacation :days 1 "I am away."; }')


@pytest.mark.ci
def test_one_reply_and_one_mail_of_each_kind(make_cluster):
    relay = Relay()
    relay.start()
    cluster = make_cluster()
    for node in cluster.ids():
        with open(os.path.join(cluster.dir, "node%d" % node, "tidemarkd.yaml"), "a") as f:
            f.write('sieve: {enabled: true, relay: "smtp://127.0.0.1:%d"}\n' % relay.port)
        cluster.kill(node)
        cluster.start(node)
        cluster.wait_healthy()
    a = cluster.account()
    c = cluster.connect(a.owner, a)
    c.okay(b'SETMETADATA "" (/private/vendor/tidemark/sieve/list {%d+}\r\n%s'
           b' /private/vendor/tidemark/sieve/script/1 {%d+}\r\n%s)'
           % (len(b"1 %d * mine\n" % len(SCRIPT)), b"1 %d * mine\n" % len(SCRIPT),
              len(SCRIPT), SCRIPT))
    to, answers = a.name + "@example.org", []

    def deliver(node, subject):
        with cluster.lmtp(node) as m:
            m.lhlo()
            answers.extend(m.deliver([to], simple_mail(to=to, subject=subject))[1])
    threads = [threading.Thread(target=deliver, args=(node, subject))
               for subject in ("one", "two") for node in cluster.ids() for _ in range(2)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    relay.stop()
    assert [x.code for x in answers] == [250] * 12
    c.okay("SELECT INBOX")
    assert c.mirror.exists == 2
    assert len(relay.take()) == 1
