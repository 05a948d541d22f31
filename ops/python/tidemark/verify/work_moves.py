"""work_moves.py: messages wander between mailboxes by UID MOVE, also from one account to another;
several clients want the same.

Ops: move and copy {uids, to}, copyuid {"validity", "from": [...], "to": [...]} when it was told, look
{uids}; from the preparation put {token, uid}, and at the end final {list} of each mailbox.
"""
from .wire import uids_of
from .work import TOKENS, Client, contents, final_lists

BOXES = ["moves-a", "moves-b", "moves-c"]
GUESTS_BOX = "moves-d"     # with several accounts: the second one's
COPIES = "copied"          # nothing leaves this one; with several accounts it is the last one's
MESSAGES = 12


class Mover(Client):
    workload = "moves"

    def __init__(self, run, number):
        super().__init__(run, number)
        self.here = None
        self.there = []     # UIDs, as this client last saw them

    def opened(self):
        self.enter()

    def enter(self):
        self.here = self.rng.choice(boxes_of(self.run))
        self.select(self.here)
        self.look()

    def look(self):
        def note(op, r):
            op["uids"] = sorted(r.search())
        self.there = self.do("look", self.here, "UID SEARCH ALL", first="NOOP", note=note)[0]["uids"]

    def step(self):
        what = self.rng.random()
        if what < 0.2 or not self.there:
            self.enter()
        elif what < 0.4:
            self.look()
        elif what < 0.5:
            self.transfer("copy", self.rng.sample(self.there, min(2, len(self.there))),
                          copies_of(self.run))
        else:
            self.move()

    def move(self):
        # the first are liked best, so that they meet; some are long gone
        uids = sorted(set(self.rng.choice(self.there[:3]) for _ in range(self.rng.choice([1, 1, 2]))))
        to = self.rng.choice([b for b in boxes_of(self.run) if b != self.here])
        self.transfer("move", uids, to)
        if self.rng.random() < 0.7:
            self.there = [u for u in self.there if u not in uids]

    def transfer(self, kind, uids, to):
        def note(op, r):
            args = r.codes().get("COPYUID")
            if args:
                op["copyuid"] = {"validity": args[0], "from": uids_of(args[1:2]),
                                 "to": uids_of(args[2:3])}
        self.do(kind, self.here, "UID %s %s %s" % (kind.upper(), ",".join(map(str, uids)),
                                                   self.path(to)), uids=uids, to=to, note=note)


def boxes_of(run):
    boxes = [run.box(b) for b in BOXES]
    if len(run.target.accounts) > 1:
        boxes.append(run.box(GUESTS_BOX))
        run.target.owners[boxes[-1]] = run.target.accounts[1]
    return boxes


def copies_of(run):
    box = run.box(COPIES)
    run.target.owners[box] = run.target.accounts[-1]
    return box


def prepare(setup):
    boxes = boxes_of(setup.run)
    for box in boxes + [copies_of(setup.run)]:
        setup.create(box)
    for k in range(MESSAGES):
        setup.put(boxes[k % len(boxes)], "move-%d" % k)
    first_lists(setup, boxes)


def first_lists(setup, boxes):
    """Where each message is before anybody moves it: the same ops as at the end."""
    for box in boxes:
        setup.select(box, verb="EXAMINE", kind="examine")
        setup.do("first", box, "UID FETCH 1:* " + TOKENS, note=contents)
    setup.do("unselect", None, "CLOSE")


def finish(setup):
    final_lists(setup, boxes_of(setup.run) + [copies_of(setup.run)])
