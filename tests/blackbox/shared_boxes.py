"""An owner and a guest who share a mailbox by IMAP."""
from lib.imapc import Lit
from lib.mails import simple_mail


class People:
    """An owner with a mailbox Box of three messages, and a guest. `box`: its name for the guest."""

    def __init__(self, connect, new_account):
        self.owner_account, self.guest_account = new_account(), new_account()
        self.owner = connect(self.owner_account)
        self.guest = connect(self.guest_account)
        self.connect = connect
        self.box = self.name_of("Box")
        self.owner.okay("CREATE Box")
        for i in range(3):
            self.append(self.owner, "Box", "mail %d" % i)

    def name_of(self, mailbox):
        return '"Other Users/%s/%s"' % (self.owner_account.name, mailbox)

    def append(self, c, mailbox, subject="s", flags=""):
        return c.cmd("APPEND %s %s" % (mailbox, flags),
                     Lit(simple_mail(subject=subject), plus=True))

    def give(self, rights, mailbox="Box", who=None):
        self.owner.okay("SETACL %s %s %s" % (mailbox, who or self.guest_account.name,
                                             rights or '""'))


def text(value):
    return value.decode() if isinstance(value, bytes) else str(value)


def names(c, command='LIST "" *'):
    return sorted(text(x.values[2]) for x in c.okay(command).all("LIST"))


def refused(r, code="NOPERM"):
    assert r.no and r.code == code, r


def put_into(server, account, *groups):
    server.admin.checked("PUT", "/accounts/%s/groups" % account.name, {"groups": list(groups)})
