"""Accounts that share mailboxes, as JMAP clients see them."""
from lib.jmap_mail import Mail, append, letter

ALL = "lrswipkxtea"


class Shared(Mail):
    """Another's account, by the connection of a program."""

    def __init__(self, program, owner):
        self.http = program.http
        self.id, = (i for i, a in self.http.session()["accounts"].items()
                    if a["name"] == owner.name)


class Team:
    """An owner and a guest, each by IMAP and by JMAP. The owner has Box with one mail."""

    def __init__(self, server, connect, new_account):
        self.ann, self.bob = new_account(), new_account()
        self.owner, self.guest = connect(self.ann), connect(self.bob)
        self.own, self.home = Mail(server, self.ann), Mail(server, self.bob)
        self.owner.okay("CREATE Box")
        append(self.owner, letter("shared", Message_ID="<shared@x>"), "Box")
        self.email, = self.own.find()
        self.box = self.id_of("Box")

    def id_of(self, mailbox):
        return self.own.mailboxes()[mailbox]["id"]

    def name_of(self, mailbox):
        return '"Other Users/%s/%s"' % (self.ann.name, mailbox)

    def give(self, rights, mailbox="Box"):
        self.owner.okay("SETACL %s %s %s" % (mailbox, self.bob.name, rights or '""'))

    def share(self, rights, *mailboxes):
        for name in mailboxes or ["Box"]:
            if name != "Box":
                self.owner.cmd("CREATE " + name)
            self.give(rights, name)
        return Shared(self.home, self.ann)

    def others(self):
        return {a["name"]: a for a in self.home.http.session()["accounts"].values()
                if not a["isPersonal"]}
