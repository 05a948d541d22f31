"""work_notes.py: claims by annotation (RFC 5257) instead of a keyword: who wins writes his name to
the message, and takes it away again. Ops as in work_claims.py.
"""
from .wire import told_notes
from .work import Setup
from .work_claims import Claimer, make

BOX = "notes"


class Noter(Claimer):
    workload = BOX
    items = "(ANNOTATION (/comment value.shared) MODSEQ)"
    told = staticmethod(told_notes)

    def claiming(self) -> str:
        return 'ANNOTATION (/comment (value.shared "%s"))' % self.name

    def releasing(self) -> str:
        return "ANNOTATION (/comment (value.shared NIL))"


def prepare(setup: Setup) -> None:
    make(setup, BOX)


def finish(setup: Setup) -> None:
    """A last look, in a new session."""
    last = Noter(setup.run, 0)
    last.endpoint = setup.endpoint - 1  # Each retry moves `setup` to another endpoint.
    last.connect()
    last.opened()
    last.hang_up()
