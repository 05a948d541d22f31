"""The fixtures of the tests of real clusters."""
import os

import pytest

from lib import clusters
from lib.server import binary
from tidemark import programs


def pytest_collection_modifyitems(config, items):
    for item in items:
        item.add_marker(pytest.mark.cluster)


def pytest_configure(config):
    config.addinivalue_line("markers", "cluster: needs a cluster of real processes")


@pytest.fixture(scope="session")
def one_cluster():
    """Three nodes for all tests that leave it whole."""
    if not os.path.exists(binary()):
        pytest.skip("%s is not built" % binary())
    c = clusters.Cluster(jmap=True)
    yield c
    complaints = c.complaints()
    c.end(keep=bool(complaints))
    assert not complaints, complaints[:10]


@pytest.fixture
def cluster(one_cluster, request):
    """The shared one, whole at the beginning of each test; what was broken is repaired."""
    one_cluster.heal()
    yield one_cluster
    one_cluster.close_clients()
    if request.node.rep_call_failed:
        print(one_cluster.log_tails(30))


@pytest.hookimpl(tryfirst=True, hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    if call.when == "call":
        item.rep_call_failed = outcome.get_result().failed


@pytest.fixture
def make_cluster():
    """make_cluster(nodes, ...): one of the test's own."""
    made = []

    def make(*args, **kw):
        made.append(clusters.Cluster(*args, **kw))
        return made[-1]
    yield make
    complaints = [x for c in made for x in c.complaints()]
    for c in made:
        c.end()
    assert not complaints, complaints[:10]


@pytest.fixture(scope="session", autouse=True)
def etcd_is_there():
    """It is fetched before several workers want it."""
    for name in ("etcd", "etcdctl"):
        programs.etcd(name)
