"""The mail of an account as a JMAP client sees it, and messages to store in it."""
import json
from email.message import EmailMessage

from lib.imapc import Lit
from lib.jmapc import CORE, MAIL, Jmap


class Mail:
    """An account as a JMAP program sees it."""
    using = (CORE, MAIL)

    def __init__(self, server, account):
        self.http = Jmap(server, account.name, account.password)
        self.id = self.http.session()["primaryAccounts"][MAIL]

    def call(self, name, **arguments):
        (said, answer, _), = self.http.call([name, {"accountId": self.id, **arguments}],
                                            using=self.using)
        assert said == name, answer
        return answer

    def refused(self, name, **arguments):
        (said, answer, _), = self.http.call([name, {"accountId": self.id, **arguments}],
                                            using=self.using)
        assert said == "error"
        return answer["type"]

    def find(self, **filter):
        return self.call("Email/query", filter=filter)["ids"]

    def get(self, ids, *properties, **arguments):
        r = self.call("Email/get", ids=ids, properties=properties, **arguments)
        assert not r["notFound"]
        return r["list"]

    def mailboxes(self):
        return {m["name"]: m for m in self.call("Mailbox/get")["list"]}

    def upload(self, data, type="application/octet-stream"):
        status, _, body = self.http.request("POST", "/jmap/upload/" + self.id, data,
                                            **{"Content-Type": type})
        assert status in (200, 201), body  # 200: jmap.client-workarounds
        return json.loads(body)

    def download(self, blob):
        status, _, data = self.http.request("GET", "/jmap/download/%s/%s/file" % (self.id, blob))
        assert status == 200
        return data


def letter(subject="Hello", text="Good morning.", **fields):
    m = EmailMessage()
    m["Subject"] = subject
    for name, value in fields.items():
        m[name.replace("_", "-")] = value
    m.set_content(text)
    return m


def wire(m):
    return Lit(m if isinstance(m, bytes) else bytes(m).replace(b"\n", b"\r\n"), plus=True)


def append(c, m, where="INBOX", flags="()"):
    c.okay("APPEND %s %s " % (where, flags), wire(m))


def path_of(client, blob):
    return "/jmap/download/%s/%s/file" % (client.id, blob)


def exists(client, blob):
    return {206: True, 404: False}[
        client.http.request("GET", path_of(client, blob), Range="bytes=0-0")[0]]


def draft(inbox, **fields):
    return {"mailboxIds": inbox, "bodyValues": {"t": {"value": "x"}},
            "textBody": [{"partId": "t"}], **fields}
