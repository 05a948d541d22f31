"""work_appends.py: each message is appended once and told from all others by its Message-ID.

Ops: append {tokens, sizes}, uids when APPENDUID told them, look {uids: all that are there; since:
when the mailbox was selected for it}, and at the end final {list: [[uid, token, size], ...]}.
"""
from .wire import uids_of
from .work import Client, final_lists, literal, mail

BOX = "appends"
SIZES = [0, 0, 0, 0, 2000, 20000, 300000]


class Appender(Client):
    workload = BOX

    def __init__(self, run, number):
        super().__init__(run, number)
        self.box = run.box(BOX)
        self.count = 0

    def step(self):
        if self.rng.random() < 0.08:
            self.look()
        else:
            self.append()

    def append(self):
        many = 1
        if "MULTIAPPEND" in self.run.target.capabilities and self.rng.random() < 0.2:
            many = self.rng.choice([2, 3])
        tokens, sizes, parts = [], [], ["APPEND " + self.path(self.box)]
        for _ in range(many):
            self.count += 1
            tokens.append("%s-%d" % (self.name, self.count))
            body = mail(tokens[-1], self.rng.choice(SIZES if many == 1 else SIZES[:5]))
            sizes.append(len(body))
            parts += [" ", literal(self.run, body)]

        def note(op, r):
            if r.ok and r.code == "APPENDUID":
                op["uids"], op["validity"] = uids_of(r.code_args[1:]), r.code_args[0]
        self.do("append", self.box, *parts, tokens=tokens, sizes=sizes, note=note)

    def look(self):
        """What is there, in a session that has just selected the mailbox."""
        began = self.select(self.box, verb="EXAMINE", kind="examine")[0]["t0"]

        def note(op, r):
            op["uids"] = r.search()
        self.do("look", self.box, "UID SEARCH ALL", since=began, note=note)
        self.do("unselect", None, "CLOSE")


def prepare(setup):
    setup.create(setup.run.box(BOX))


def finish(setup):
    final_lists(setup, [setup.run.box(BOX)])
