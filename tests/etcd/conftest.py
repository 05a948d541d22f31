"""The fixtures of the tests of the coordinator over real etcd."""
import os

import pytest

import etcds


@pytest.fixture
def make_etcd(tmp_path):
    """make_etcd(members, argument...): a cluster of its own."""
    made = []

    def make(members=1, *arguments):
        folder = tmp_path / ("etcd%d" % len(made))
        made.append(etcds.Etcd(folder, members, *arguments))
        return made[-1]
    yield make
    for e in made:
        e.end()


def _shared(factory, members):
    e = etcds.Etcd(factory.mktemp("etcd"), members)
    yield e
    e.end()


@pytest.fixture(scope="session")
def one_member(tmp_path_factory):
    yield from _shared(tmp_path_factory, 1)


@pytest.fixture(scope="session")
def three_members(tmp_path_factory):
    yield from _shared(tmp_path_factory, 3)


@pytest.fixture
def fresh(request):
    """fresh(etcd): as if it were a new etcd: under another cluster's keys."""
    import uuid

    def make(etcd):
        etcd.cluster = str(uuid.uuid4())
        return etcd
    return make


@pytest.fixture
def node(request):
    """node(etcd, ...): the coordinator of a node; all end in order, without a complaint."""
    if not os.path.exists(etcds.driver_binary()):
        pytest.skip("%s is not built" % etcds.driver_binary())
    made = []

    def make(etcd, **kw):
        made.append(etcds.Driver(etcd, **kw))
        return made[-1]
    yield make
    ends = [(d, d.end()) for d in made]
    for d, (code, errors) in ends:
        killed = code in (-9,)
        assert killed or (code == 0 and "Sanitizer" not in errors and
                          "runtime error" not in errors), "exit %s\n%s" % (code, errors)


@pytest.fixture
def cluster(node):
    """cluster(etcd, ...): the first node of a cluster that has been made."""
    def make(etcd, **kw):
        d = node(etcd, **kw)
        etcds.make_cluster(d, kw.get("partitions", 4))
        d.wait("listed")
        return d
    return make


@pytest.fixture
def proxy():
    made = []

    def make(port):
        made.append(etcds.Proxy(port))
        return made[-1]
    yield make
    for p in made:
        p.end()
