"""The fixtures of the tests of real clusters."""
import contextlib
import http.server
import json
import os
import threading

import pytest

from lib import clusters, machines
from lib.server import binary
from sites import Site, program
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
    earlier = one_cluster.tsan_reports()
    one_cluster.heal()
    yield one_cluster
    one_cluster.close_clients()
    if request.node.rep_call_failed:
        print(one_cluster.log_tails(30))
    if reports := [r for r in one_cluster.tsan_reports() if r not in earlier]:
        pytest.fail("\n\n".join(reports))


@pytest.hookimpl(tryfirst=True, hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    if call.when == "call":
        item.rep_call_failed = outcome.get_result().failed


@pytest.fixture
def make_cluster(request):
    """make_cluster(nodes, ...): one of the test's own."""
    made = []

    def make(*args, **kw):
        made.append(clusters.Cluster(*args, **kw))
        return made[-1]
    yield make
    complaints = [x for c in made for x in c.complaints()]
    with contextlib.ExitStack() as ends:
        for c in made:
            ends.callback(c.end)
            if getattr(request.node, "rep_call_failed", False):
                print(c.log_tails(100))
    assert not complaints, complaints[:10]


@pytest.fixture(scope="session", autouse=True)
def etcd_is_there():
    """It is fetched before several workers want it."""
    for name in ("etcd", "etcdctl"):
        programs.etcd(name)


@pytest.fixture
def make_site():
    made = []

    def make(count, init):
        if not os.path.exists(program()):
            pytest.skip("%s is not built" % program())
        try:
            made.append(Site(count, init))
        except machines.NoMachines as e:
            pytest.skip("no machines here: %s" % e)
        return made[-1]
    yield make
    for s in made:
        s.end()


@pytest.fixture
def says():
    """says(JSON) -> HOST:PORT of an admin port; or {PAGE: JSON}, if a node says more."""
    made = []

    def make(said):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                page = said.get(self.path) if "/cluster" in said else said
                self.send_response(404 if page is None else 200)
                self.end_headers()
                self.wfile.write(json.dumps(page).encode())

            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                self.do_GET()

            def log_message(self, *_):
                pass
        made.append(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=made[-1].serve_forever, daemon=True).start()
        return "127.0.0.1:%d" % made[-1].server_port
    yield make
    for s in made:
        s.shutdown()
        s.server_close()
