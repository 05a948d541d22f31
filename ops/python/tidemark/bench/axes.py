"""axes.py: of what there can be more and more, and what is measured then."""
import typing

FOLDERS_OF_ONE = 10000  # account; a server may have a bound, as ours has
SHARED_BY_ONE = 100     # account
SESSIONS_OF_ONE = 100   # likewise
MESSAGES_OF_ONE = 100   # folder


class Run(typing.NamedTuple):
    mode: str                       # of the load generator
    args: typing.Callable[[int], list[object]]  # for a size
    job: str = ""                   # it grows with the size: what is counted is the time for each


class Axis(typing.NamedTuple):
    name: str
    first: int
    most: int
    runs: tuple[Run, ...]


def in_one_mailbox(n: int) -> list[object]:
    """What filled the mailbox goes to its last place on the disk when more is written."""
    return ["--clients", 32, "--messages", n, "--accounts", 1, "--warm-up", 3 if n > 1000 else 1]


def one_reads(n: int) -> list[object]:
    return ["--clients", 1, "--messages", n]


AXES: dict[str, Axis] = {
    "messages": Axis("messages in the mailbox", 1000, 10 ** 6, (
        Run("flags-shared", in_one_mailbox), Run("changedsince", in_one_mailbox),
        Run("select", in_one_mailbox))),
    "saved": Axis("messages in the mailbox, half of them in $", 1000, 10 ** 6, (
        Run("saved", one_reads, "message"),)),
    "conversation": Axis("messages in one conversation", 10, 10 ** 4, (
        Run("conversation", one_reads, "message"),)),
    "mailboxes": Axis("mailboxes", 10, 10 ** 5, (
        Run("flags-mixed", lambda n: ["--clients", 32, "--messages", 32, "--mailboxes", n,
                                      "--accounts", -(-n // FOLDERS_OF_ONE)]),)),
    # Before "folders": one's own names take LIST their time as well.
    "shared": Axis("folders that others have shared", 10, 10 ** 4, (
        Run("list-shared", lambda n: ["--clients", 1, "--mailboxes", n, "--accounts",
                                      -(-n // SHARED_BY_ONE)], "folder"),)),
    "folders": Axis("folders of an account, with 100 messages each", 10, FOLDERS_OF_ONE, (
        Run("list-status", lambda n: ["--clients", 1, "--messages", MESSAGES_OF_ONE,
                                      "--mailboxes", n], "folder"),
        Run("list-own", lambda n: ["--clients", 1, "--mailboxes", n], "folder"))),
    "accounts": Axis("accounts", 10, 10 ** 5, (
        Run("flags-own", lambda n: ["--clients", 32, "--accounts", n]),)),
    "connections": Axis("idle connections", 10, 5 * 10 ** 4, (
        Run("connections", lambda n: ["--clients", n, "--accounts", max(32, n // SESSIONS_OF_ONE),
                                      "--messages", 100]),)),
    "nodes": Axis("nodes", 1, 5, tuple(
        Run(mode, lambda n: ["--clients", 32])
        for mode in ("flags-shared", "flags-own", "claims", "fetch"))),
}


def sizes(what: str, most: int) -> list[int]:
    """Powers of ten, two at least, and the highest; of nodes the odd numbers."""
    axis = AXES[what]
    top = min(axis.most, most)
    if what == "nodes":
        return [n for n in (1, 3, 5) if n <= top]
    found = [axis.first, axis.first * 10]
    while found[-1] * 10 <= top:
        found.append(found[-1] * 10)
    return found + [top] * (found[-1] < top)
