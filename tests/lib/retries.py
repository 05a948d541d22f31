"""Deliveries as Postfix makes and retries them."""
from typing import Any, Sequence

from lib.lmtpc import Lmtp
from lib.mails import simple_mail

IDENT = "4Xk9Zq1bCdz5Tf"
MAIL = simple_mail(subject="once", extra="Received: by mx id %s\r\n" % IDENT)


def attempt(port: int, to: Sequence[str], mail: bytes = MAIL, ident: str | None = IDENT,
            sender: str = "ann@example.org", parameters: str = "") -> list[int]:
    """Returns the codes of the final replies. An MTA that misses them calls this again."""
    with Lmtp("127.0.0.1", port) as m:
        m.lhlo()
        m.okay("XFORWARD ADDR=192.0.2.1" + ("" if ident is None else " IDENT=" + ident))
        return [r.code for r in m.deliver(to, mail, sender, parameters)[1]]


def counts(admin: Any, name: str) -> dict[str, int]:
    """Returns the number of messages in each folder that has any."""
    folders = admin.checked("GET", "/accounts/" + name)["folders"]
    return {f["name"]: f["messages"] for f in folders if f["messages"]}
