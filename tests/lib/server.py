"""server.py: one tidemarkd for tests: its configuration, its start, its end, its accounts.

All that the tests know of the configuration's keys stands in config_text(); all that they know
of the admin port stands in Admin. Crash and cluster tests use this too.

Environment: TIDEMARKD (the binary; default build/debug/tidemarkd), TIDEMARK_ARGS (added to its
command line, e.g. "--route remote"), TIDEMARK_LOOPS, TIDEMARK_COLD (see pack_everything()).
"""
import atexit
import contextlib
import functools
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import threading
import time

from lib.cold_stores import cold_section, file_store
from lib.ports import free_ports

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
START_LIMIT = 180.0  # seconds; a debug build under ASan on a busy machine
STOP_LIMIT = 180.0  # likewise
INHERITED = frozenset(os.environ)


def binary():
    return os.environ.get("TIDEMARKD") or os.path.join(ROOT, "build", "debug", "tidemarkd")


def with_hooks():
    """Are there crash and fault points in the binary?"""
    return reads_variable(binary(), "TIDEMARK_CRASH_AT")


@functools.cache
def reads_variable(program, name):
    with open(program, "rb") as f:
        return name.encode() + b"\0" in f.read()


def skip_if_hook_is_missing(env):
    """The release build ignores the variables that are hooks, so a test that sets one would miss
    its subject. All tests set the quiet time of the index, and only to save time."""
    if "PYTEST_CURRENT_TEST" not in os.environ or with_hooks():
        return
    for name in sorted(env.keys() - INHERITED - {"TIDEMARK_INDEX_QUIET_MILLISECONDS"}):
        if name.startswith("TIDEMARK_") and not reads_variable(binary(), name):
            import pytest  # The measurements use this module without it.
            pytest.skip("built without TIDEMARK_HOOKS")


@functools.cache
def is_sanitized():
    """A sanitizer retains freed memory, so the memory use of such a binary means nothing."""
    with open(binary(), "rb") as f:
        return re.search(rb"__[at]san_init", f.read()) is not None


def config_text(data, ports, certificates, client_ca, loops):
    """The only place in the tests that knows the configuration's keys."""
    certs = ", ".join('{certificate: "%s", key: "%s"}' % pair for pair in certificates)
    return """\
data: "{data}"
imap: {{listen: "127.0.0.1:{imap}"}}
imaps: {{listen: "127.0.0.1:{imaps}"}}
pop3: {{listen: "127.0.0.1:{pop3}"}}
pop3s: {{listen: "127.0.0.1:{pop3s}"}}
lmtp: {{listen: "127.0.0.1:{lmtp}"}}
admin: {{listen: "127.0.0.1:{admin}"}}
tls: {{certificates: [{certs}], client_ca: "{ca}"}}
auth: {{plaintext_on_loopback: true, iterations: 4096}}
loops: {loops}
""".format(data=data, certs=certs, ca=client_ca, loops=loops, **ports)


def openssl(*args, cwd):
    subprocess.run(("openssl",) + args, cwd=cwd, check=True, stdout=subprocess.DEVNULL,
                   stderr=subprocess.DEVNULL)


def make_certificates(folder, client_names=("alice",)):
    """A CA, two server certificates (localhost, other.example), one per client name."""
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
            "-keyout", "ca.key", "-out", "ca.pem", "-days", "30", "-subj", "/CN=test-ca",
            "-addext", "keyUsage=critical,keyCertSign,cRLSign", cwd=folder)
    for name in ("localhost", "other.example"):
        issue(folder, name, "subjectAltName=DNS:%s" % name)
    for name in client_names:
        issue(folder, name)


@functools.cache
def certificates():
    """A folder with those of all servers of this process: openssl takes longer than a server."""
    folder = tempfile.mkdtemp(prefix="tidemark-certificates-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    make_certificates(folder)
    return folder


@functools.cache
def shared_store():
    """Returns one store for all servers of this process, so that a restored one finds its packs."""
    folder = tempfile.mkdtemp(prefix="tidemark-cold-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return file_store(folder)


def issue(folder, name, extension=None):
    """NAME.pem and NAME.key, signed by the CA of make_certificates()."""
    openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
            "-keyout", name + ".key", "-out", name + ".csr", "-subj", "/CN=" + name, cwd=folder)
    args = ["x509", "-req", "-in", name + ".csr", "-CA", "ca.pem", "-CAkey", "ca.key",
            "-CAcreateserial", "-out", name + ".pem", "-days", "30"]
    if extension:
        with open(os.path.join(folder, name + ".ext"), "w") as f:
            f.write(extension + "\n")
        args += ["-extfile", name + ".ext"]
    openssl(*args, cwd=folder)


class Admin:
    """The admin HTTP port; `token`: the file with its token, for who is not on its machine."""

    def __init__(self, host, port, token=None):
        self.host, self.port, self.token = host, port, token

    def request(self, method, path, body=None):
        """(status, body bytes, headers)"""
        c = http.client.HTTPConnection(self.host, self.port, timeout=30)
        try:
            data = None if body is None else json.dumps(body)
            headers = {"Content-Type": "application/json"} if data else {}
            if self.token:
                with open(self.token) as f:
                    headers["Authorization"] = "Bearer " + f.read().strip()
            c.request(method, path, data, headers)
            r = c.getresponse()
            return r.status, r.read(), dict(r.getheaders())
        finally:
            c.close()

    def checked(self, method, path, body=None):
        """What it says, JSON as its value; a refusal fails the test."""
        status, data, headers = self.request(method, path, body)
        if not 200 <= status < 300:
            raise AssertionError("%s %s answered %d %r" % (method, path, status, data[:300]))
        return json.loads(data) if headers.get("Content-Type") == "application/json" else data

    def add(self, name, password):
        self.checked("POST", "/accounts", {"name": name, "password": password})

    def passwd(self, name, password):
        self.checked("PUT", "/accounts/" + name, {"password": password})

    def delete(self, name):
        self.checked("DELETE", "/accounts/" + name)

    def list(self):
        return self.checked("GET", "/accounts")["accounts"]

    def metrics(self):
        """Prometheus' text format -> {"name{labels}": value}"""
        out = {}
        for line in self.checked("GET", "/metrics").decode().splitlines():
            if line and not line.startswith("#"):
                name, _, value = line.rpartition(" ")
                out[name] = float(value)
        return out


class Server:
    """One process. `folder` holds data, configuration, certificates and logs; `extra` is more
    of its configuration. `program` replaces the binary under test."""

    def __init__(self, folder=None, args=(), loops=None, env=None, extra="", program=None):
        self.program = program
        self.own_folder = folder is None
        self.folder = folder or tempfile.mkdtemp(prefix="tidemark-test-")
        self.args = shlex.split(os.environ.get("TIDEMARK_ARGS", "")) + list(args)
        self.loops = loops or int(os.environ.get("TIDEMARK_LOOPS", "2"))
        self.env = dict(os.environ, **(env or {}))
        self.env.setdefault("ASAN_OPTIONS", "detect_leaks=1:abort_on_error=0:exitcode=99")
        self.env.setdefault("TIDEMARK_INDEX_QUIET_MILLISECONDS", "100")
        self.extra = extra
        self.data = os.path.join(self.folder, "data")
        self.config = os.path.join(self.folder, "tidemarkd.yaml")
        self.logs = []       # complete lines of the present run
        self.process = None
        self.host = "127.0.0.1"
        if not os.path.exists(os.path.join(self.folder, "ca.pem")):
            shutil.copytree(certificates(), self.folder, dirs_exist_ok=True)
        services = ("imap", "imaps", "pop3", "pop3s", "lmtp", "admin")
        self.ports = dict(zip(services, free_ports(len(services))))
        self.admin = Admin(self.host, self.ports["admin"])

    def path(self, name):
        return os.path.join(self.folder, name)

    def write_config(self):
        pairs = [(self.path(n + ".pem"), self.path(n + ".key"))
                 for n in ("localhost", "other.example")]
        os.makedirs(self.data, exist_ok=True)
        with open(self.config, "w") as f:
            f.write(config_text(self.data, self.ports, pairs, self.path("ca.pem"), self.loops)
                    + self.extra + self.pack_everything())

    def pack_everything(self):
        """With TIDEMARK_COLD, returns a `cold:` section that packs every body into a directory
        without a cache, and makes each read wait until its body is packed."""
        if not os.environ.get("TIDEMARK_COLD") or re.search("^cold:", self.extra, re.M):
            return ""
        self.env.setdefault("TIDEMARK_AWAIT_PACKING_MILLISECONDS", "5000")
        few = "partitions" not in self.extra + " ".join(self.args)  # Each is scanned in each round.
        # A round counts as a day, so by default a backup would lose its packs after six seconds.
        return "partitions: 8\n" * few + cold_section(
            {"main": shared_store()}, cache=0, bandwidth=0, keep="3650d",
            test={"round": "200ms", "min-age": 0, "min-size": 0})

    def command(self):
        return [self.program or binary(), "--config", self.config] + self.args

    def start(self, wait=True):
        if not os.path.exists(self.config):
            self.write_config()
        self.launch()
        if wait:
            self.wait_ready()
        return self

    def launch(self):
        if self.program is None:
            skip_if_hook_is_missing(self.env)
        self.logs = []
        self.ready = threading.Event()  # or it has ended
        self.is_up = False
        self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL,
                                        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                        env=self.env)
        self.reader = threading.Thread(target=self.read_log, args=(self.process,), daemon=True)
        self.reader.start()

    def read_log(self, process):
        """Also while the disk is full: the server would wait for whoever reads."""
        with open(self.path("log"), "ab", buffering=0) as keep:
            for line in process.stderr:
                with contextlib.suppress(OSError):
                    keep.write(line)
                text = line.decode("utf-8", "replace").rstrip("\n")
                self.logs.append(text)
                if "msg=ready" in text.split() or 'msg="ready"' in text:
                    self.is_up = True
                    self.ready.set()
        self.ready.set()

    def wait_ready(self):
        if (not self.ready.wait(START_LIMIT) or not self.is_up
                or self.process.poll() is not None):
            raise AssertionError("tidemarkd did not become ready:\n" + self.log_tail())

    def log_tail(self, lines=40):
        """The end of the log; of a sanitizer's report its beginning, which says what happened."""
        for i, line in enumerate(self.logs):
            if "Sanitizer:" in line or "runtime error:" in line:
                return "\n".join(self.logs[max(i - 5, 0):i + 2 * lines])
        return "\n".join(self.logs[-lines:])

    def wait_log(self, wanted, limit=30.0):
        """The first log line that contains `wanted`."""
        end = time.monotonic() + limit
        while time.monotonic() < end:
            for line in list(self.logs):
                if wanted in line:
                    return line
            time.sleep(0.02)
        raise AssertionError("%r not in the log:\n%s" % (wanted, self.log_tail()))

    def running(self):
        return self.process is not None and self.process.poll() is None

    def signal(self, number):
        self.process.send_signal(number)

    def wait_end(self, limit=STOP_LIMIT):
        """Wait for the process; its exit code."""
        code = self.process.wait(limit)
        self.reader.join(10)
        return code

    def stop(self):
        """SIGTERM; the exit code, which must be 0 also under the sanitizers."""
        if self.process is None:
            return 0
        if self.running():
            self.signal(signal.SIGTERM)
        try:
            return self.wait_end()
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError("tidemarkd did not stop within %g s:\n%s"
                                 % (STOP_LIMIT, self.log_tail()))

    def kill(self):
        if self.running():
            self.process.kill()
        self.wait_end()

    def remove(self):
        if self.process is not None:
            self.kill()
        if self.own_folder:
            shutil.rmtree(self.folder, ignore_errors=True)
