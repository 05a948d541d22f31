"""Replicas that have applied the same log entries store the same rows."""
from lib import replicas
from lib.imapc import Lit
from lib.mails import simple_mail


def test_a_replica_that_was_killed_has_the_same_digests(make_cluster):
    cluster = make_cluster(partitions=4)
    account = cluster.account(owner=1)
    c = cluster.connect(1, account, select="INBOX")
    for i in range(6):
        if i == 3:
            cluster.kill(3)
        c.okay("APPEND INBOX ", Lit(simple_mail(subject=str(i)) + b"text\r\n" * 9000 * i))
        c.okay("STORE 1:* +FLAGS.SILENT (k%d)" % i)
    c.okay(r"STORE 2 +FLAGS.SILENT (\Deleted)")
    c.okay("EXPUNGE")
    cluster.start(3)
    cluster.wait_healthy()
    reports = replicas.assert_identical(cluster)
    assert replicas.compare({node: reports[node] for node in (2, 3)})[0] > 0


def test_a_difference_is_reported():
    def report(seq, digest):
        return {"partitions": [{"partition": 0, "seq": seq, "version": 1, "digest": digest}]}
    assert replicas.compare({1: report(5, "a"), 2: report(6, "b")}) == (0, [])
    assert len(replicas.compare({1: report(5, "a"), 2: report(5, "b")})[1]) == 1
