"""Full links between nodes slow uploads and downloads down, and cause neither copies nor failures.
tests/measure/busy_link measures the times."""
import pytest

import releases
from accidents import cut_cluster
from lib import narrow_links
from lib.server import binary

MBIT = 30
MAIL_BYTES = 1000000


def narrowed(cluster):
    try:
        narrow_links.narrow(cluster.net, MBIT)
    except OSError as e:
        pytest.skip("links cannot be limited here: %s" % e)
    cluster.wait_spread()
    return [cluster.account(owner=n) for n in cluster.ids() * 2]


@pytest.mark.ci
def test_mail_crosses_a_full_link_once():
    with cut_cluster() as cluster:
        clients = narrow_links.connect_everywhere(cluster, narrowed(cluster), 36)
        mail = narrow_links.random_mail(MAIL_BYTES)
        up = narrow_links.append_all(cluster, clients, mail)
        assert up.refusals == 0 and up.bytes_per_byte < 2.5, up
        down = narrow_links.fetch_all(cluster, clients, mail)
        assert down.refusals == 0 and down.bytes_per_byte < 1, down


@pytest.mark.slow
def test_the_last_release_shares_a_narrow_link_with_this_one():
    """The old nodes still resend blindly, so the load is light and its bytes are not counted."""
    with cut_cluster(program=releases.program(11)) as cluster:
        accounts, mail = narrowed(cluster), narrow_links.random_mail(MAIL_BYTES)
        cluster.env["TIDEMARKD"] = binary()
        for node in cluster.ids()[:2]:
            cluster.restart(node)
            cluster.wait_spread()
            for account in accounts:
                clients = narrow_links.connect_everywhere(cluster, [account], 3)
                assert narrow_links.append_all(cluster, clients, mail).refusals == 0
                assert narrow_links.fetch_all(cluster, clients, mail).refusals == 0
