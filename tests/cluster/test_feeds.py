"""What a forwarded STORE sends between nodes (rule W10)."""
import statistics

from lib.imapc import Lit
from lib.mails import simple_mail

ROUNDS = 6
KEYWORD = "k" * 60


def bytes_per_store(cluster, account, front, sessions):
    """The sessions take turns, so each STORE must report the changes of all other sessions.
    The median ignores the first rounds' setup."""
    clients = [cluster.connect(front, account, "INBOX") for _ in range(sessions)]
    costs = []
    for number in range(ROUNDS):
        for i, c in enumerate(clients):
            before = cluster.sent_bytes("control", [account.owner])
            r = c.okay("STORE %d %sFLAGS (\\Flagged)" % (i + 1, "+-"[number % 2]))
            assert number == 0 or len(r.all("FETCH")) == sessions
            costs.append(cluster.sent_bytes("control", [account.owner]) - before)
    return statistics.median(costs)


def test_more_sessions_do_not_make_a_store_send_more(cluster):
    account = cluster.account()
    front = cluster.others(account.owner)[0]
    cluster.connect(front, account).okay("APPEND INBOX", *[
        part for n in range(24) for part in (" (%s) " % KEYWORD, Lit(simple_mail(str(n)), True))])
    few, many = (bytes_per_store(cluster, account, front, n) for n in (4, 24))
    assert many < few + 3 * len(KEYWORD)  # 20 more rows would be 20 more keywords
