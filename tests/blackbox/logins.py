"""Logs in with each SASL mechanism, and checks which names a server accepts."""
import json

from lib import imapc
from lib.lmtpc import Lmtp
from lib.scram import Scram


def connect(s):
    return imapc.Client(s.host, s.ports["imap"])


def plain(s, name, password, acts_for=""):
    c = connect(s)
    r = c.authenticate("PLAIN", b"", initial="\0".join((acts_for, name, password)).encode())
    r.client = c
    return r


def ended(s):
    assert s.stop() == 0
    s.remove()


def deliver(s, address):
    """The code of the first answer that is not 250, or 250."""
    with Lmtp(s.host, s.ports["lmtp"]) as c:
        c.lhlo()
        c.okay("MAIL FROM:<a@b.example>")
        r = c.cmd("RCPT TO:<%s>" % address)
        if r.code != 250:
            return r.code
        c.cmd("DATA")
        return c.cmd("Subject: x\r\n\r\nx\r\n.").code


def bearer(s, mechanism, name, token, refused=False):
    c = connect(s)
    if mechanism == "XOAUTH2":
        text = "user=%s\1auth=Bearer %s\1\1" % (name, token)
    else:
        text = "n,%s,\1host=x\1port=143\1auth=Bearer %s\1\1" % (name and "a=" + name, token)
    told = []
    r = c.authenticate(mechanism, lambda said: told.append(json.loads(said)) or b"\1",
                       initial=text.encode())
    assert bool(told) == refused
    return r


def start(s, domains="domains: [example.org, Example.NET]"):
    s.write_config()
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("lmtp: {", "lmtp: {%s, " % domains))
    return s.start()


def scram(s, name, password):
    c = connect(s)
    said = Scram(name, password)
    return c.authenticate("SCRAM-SHA-256", said.final, said.check, initial=said.first())
