"""The clients of object stores, their options, and the probe of `tidemarkd --check`."""
import contextlib
import json
import os
import random
import signal
import ssl
import subprocess
import time
from email.utils import formatdate

import pytest

from http_proxy import HttpProxy
from lib.cold_stores import S3Mock, file_store
from lib.ports import free_ports
from lib.radosgw import Radosgw
from lib.s3_signing import write_credentials
from lib.server import binary, certificates
from lib.variants import slow
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

DRIVER = os.path.join(os.path.dirname(binary()), "objects_driver")
DATA = random.Random(1).randbytes(3_000_000)


class Client:
    def __init__(self, process, folder):
        self.process, self.folder = process, folder

    def send(self, *words):
        print(*words, file=self.process.stdin, flush=True)

    def result(self):
        """Returns the name of the error, and the details."""
        error, _, details = self.process.stdout.readline().strip().partition(" ")
        return error, details.strip()

    def __call__(self, *words):
        self.send(*words)
        return self.result()

    def put(self, name, data):
        (self.folder / "upload").write_bytes(data)
        return self("put", name, self.folder / "upload")


@contextlib.contextmanager
def client_of(store, folder, timeout_ms=60000, env=None):
    command = [DRIVER, store["url"], store.get("credentials", "-"), str(timeout_ms)]
    with subprocess.Popen(command + [store["ca"]] if "ca" in store else command, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=env) as process:
        yield Client(process, folder)
    assert process.returncode == 0


@pytest.fixture
def mock(tmp_path):
    with S3Mock(tmp_path) as m:
        yield m


def tls_context():
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificates() + "/localhost.pem", certificates() + "/localhost.key")
    return tls


def check_contract(c):
    assert c("list", "c/1/") == ("ok", "")
    for name, data in (("c/1/b", DATA), ("c/1/a", b""), ("c/1/c", b"abc"), ("c/10/d", b"d"),
                       ("c/1/below/e", b"e")):
        assert c.put(name, data) == ("ok", "")
    assert c("list", "c/1/") == ("ok", "c/1/a:0 c/1/b:3000000 c/1/c:3")
    assert c("get", "c/1/b", 1_234_567, 300_000) == ("ok", DATA[1_234_567:1_534_567].hex())
    assert c("get", "c/1/c", 1, 5) == ("corrupt", "6263 the object is shorter than expected")
    assert c("get", "c/1/c", 3, 1)[0] == "corrupt"
    assert c("delete", "c/1/c") == c("delete", "c/1/c") == ("ok", "")
    assert c("get", "c/1/c", 0, 1)[0] == "not-found"
    assert c("lifecycle", "c/") == ("ok", "")


def test_a_directory_stores_objects_only_while_it_has_its_marker(tmp_path):
    with client_of(file_store(tmp_path / "a store"), tmp_path) as c:
        check_contract(c)
        (tmp_path / "a store" / "tidemark-store").unlink()
        for error, why in (c.put("c/1/x", b"x"), c("list", "c/2/"), c("get", "c/1/x", 0, 1),
                           c("delete", "c/1/b")):
            assert error == "io" and "tidemark-store is missing" in why


def test_a_directory_that_hangs_times_out(tmp_path):
    os.mkfifo(tmp_path / "tidemark-store")
    with client_of({"url": "file://%s" % tmp_path}, tmp_path, timeout_ms=100) as c:
        assert c("list", "c/1/")[0] == "timed-out"


def test_uploads_to_a_directory_that_hangs_do_not_pile_up(tmp_path):
    """Each upload that hangs keeps a thread, and a copy of its bytes."""
    marker = tmp_path / "tidemark-store"
    os.mkfifo(marker)
    with open(tmp_path / "pack", "wb") as f:
        f.truncate(33 << 20)
    with client_of({"url": "file:%s" % tmp_path}, tmp_path, timeout_ms=50) as c:
        def put():
            return c("put", "c/1/%x" % random.getrandbits(64), tmp_path / "pack")[0]

        threads = []
        for _ in range(2):
            assert put() == "timed-out"
            threads.append(len(os.listdir("/proc/%d/task" % c.process.pid)))
        assert threads[0] == threads[1]
        with open(marker, "r+b", buffering=0):  # lets all jobs continue
            wait_until(lambda: len(list(tmp_path.glob("c/1/*"))) > 1 or put() == "ok")


def test_a_bucket_stores_objects_and_ignores_the_environment(mock, tmp_path):
    mock.page_size = 1
    with S3Mock(tmp_path) as proxy:
        env = os.environ | dict.fromkeys(("http_proxy", "all_proxy"), proxy.url) | {
            "no_proxy": "", "AWS_SECRET_ACCESS_KEY": "other"}
        with client_of(mock.store | {"url": mock.url + "/site.a/"}, tmp_path, env=env) as c:
            check_contract(c)
        assert not proxy.requests
    assert mock.objects["site.a/c/1/b"] == DATA


def test_reads_are_retried_and_a_put_is_sent_once(mock, tmp_path):
    mock.objects["c/1/a"] = b"0123456789"
    with client_of(mock.store, tmp_path) as c:
        for fault in ("503", "truncate", "close", "whole", "idle", "throttled"):
            mock.fail(fault, times=1)
            assert c("get", "c/1/a", 2, 4) == ("ok", b"2345".hex())
            mock.fail(fault, times=1)
            assert c("list", "c/1/") == ("ok", "c/1/a:10")
        for fault, error in (("503", "busy"), ("close", "timed-out"), ("full", "no-space"),
                             ("denied", "denied"), ("redirect", "io")):
            c("get", "c/1/a", 0, 1)  # leaves an open connection
            mock.requests.clear()
            mock.fail(fault, times=1)
            assert c.put("c/1/b", b"b")[0] == error and mock.requests == {"PUT": 1}
        mock.fail("error-200", times=1)
        assert c("list", "c/1/") == ("ok", "c/1/a:10")
        mock.fail("false-200")
        assert c("list", "c/1/")[0] == "io"


@pytest.mark.parametrize("fault, times", [("503", 6), ("close", 4)])
def test_only_the_timeout_limits_the_retries(mock, tmp_path, fault, times):
    mock.objects["c/1/a"] = b"a"
    with client_of(mock.store, tmp_path) as c:
        mock.fail(fault, times=times)
        assert c("get", "c/1/a", 0, 1) == ("ok", "61")
    with client_of(mock.store, tmp_path, timeout_ms=500) as c:
        mock.fail(fault)
        assert c("get", "c/1/a", 0, 8 << 20)[0] in ("busy", "timed-out")


def test_retry_after_is_obeyed(mock, tmp_path):
    with client_of(mock.store, tmp_path) as c:
        mock.retry_after, began = "1", time.monotonic()
        mock.fail("503", times=1)
        assert c.put("c/1/a", b"a")[0] == "busy" and c.put("c/1/b", b"b")[0] == "ok"
        mock.fail("503", times=1)
        assert c("get", "c/1/b", 0, 1) == ("ok", "62")
        assert time.monotonic() - began >= 1.99 and mock.requests == {"PUT": 2, "GET": 2}
        mock.skew = -800  # By this machine's clock, the date has passed.
        mock.retry_after = formatdate(time.time() - 100, usegmt=True)
        mock.fail("503", times=2)
        assert c("get", "c/1/b", 0, 1)[0] == c.put("c/1/c", b"c")[0] == "busy"
        assert c.put("c/1/d", b"d") == ("busy", "the store has asked for a pause")
        assert mock.requests == {"PUT": 3, "GET": 3}


def test_requests_are_signed_with_the_time_of_the_store(mock, tmp_path, capfd):
    with client_of(mock.store, tmp_path) as c:
        mock.skew = 3 * 86400
        assert "clock differs" in c.put("c/1/x", b"x")[1] and mock.requests == {"PUT": 1}
        assert c.put("c/1/a", b"a") == ("ok", "")
        for mock.skew in (-3600, 0):
            mock.requests.clear()
            assert c("get", "c/1/a", 0, 1) == c("get", "c/1/a", 0, 1) == ("ok", "61")
            assert mock.requests == {"GET": 3}
    assert capfd.readouterr().err.count("the clock differs") == 2


def test_a_session_token_is_signed(mock, tmp_path):
    with open(mock.store["credentials"], "a") as f:
        f.write("aws_session_token = to/ken+=\n")
    mock.token = "to/ken+="
    with client_of(mock.store, tmp_path) as c:
        assert c.put("c/1/a", b"a") == ("ok", "")


@pytest.mark.parametrize("host, path, prefix", [
    ("mail.localhost", "/site/a", "site/a/"), ("mail.localhost", "/mail", "mail/"),
    ("mail.localhost", "", ""), ("s3.localhost", "/mail/site", "site/")])
def test_the_bucket_is_named_in_the_host_or_in_the_path(mock, tmp_path, host, path, prefix):
    store = mock.store | {"url": "http://%s:%d%s" % (host, mock.server_address[1], path)}
    with client_of(store, tmp_path) as c:
        check_contract(c)
    assert prefix + "c/1/b" in mock.objects
    mock.lifecycle = ("<LifecycleConfiguration><Rule><Prefix>%sc/</Prefix><Status>Enabled</Status>"
                      "<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>"
                      % prefix)
    with client_of(store, tmp_path) as c:
        assert "deletes packs" in c("lifecycle", "c/")[1]
    with client_of(store, tmp_path) as c:
        mock.fail("denied")
        assert c("list", "c/1/")[0] == "denied"


@pytest.mark.parametrize("has_tls", [False, True])
def test_requests_use_the_proxy_of_the_credentials_file(tmp_path, has_tls):
    with S3Mock(tmp_path, tls_context() if has_tls else None) as mock, \
            HttpProxy(mock.server_address[1]) as proxy:
        def client(url):
            with open(write_credentials(tmp_path), "a") as f:
                f.write("proxy = %s\n" % url)
            return client_of(mock.store | {"ca": certificates() + "/ca.pem"}, tmp_path,
                             env=os.environ | {"no_proxy": "*"})
        with client(proxy.url) as c:
            check_contract(c)
        assert proxy.methods == ({"CONNECT"} if has_tls else {"GET", "PUT"})
        mock.requests.clear()
        for url in proxy.url.replace("joe", "jim"), proxy.url.removeprefix("http://"):
            with client(url) as c:
                error, why = c("list", "c/1/")
                assert error == "denied" and "the proxy" in why and "hidden" not in why
        assert not mock.requests


def test_a_stalled_request_can_be_cancelled(mock, tmp_path):
    mock.fail("stall")
    with client_of(mock.store, tmp_path, timeout_ms=3_600_000) as c:
        c.send("get", "c/1/a", 0, 1)
        wait_until(lambda: mock.in_flight == 1)
        c.process.send_signal(signal.SIGUSR1)
        assert c.result()[0] == "closed"


def test_requests_fail_fast_while_nothing_answers(mock, tmp_path):
    mock.objects["c/1/a"] = b"a"
    with client_of(mock.store, tmp_path, timeout_ms=3000) as c:
        mock.fail("close")
        assert c("get", "c/1/a", 0, 1)[0] == "timed-out"
        mock.requests.clear()
        assert c("get", "c/1/a", 0, 1)[0] == "timed-out" and mock.requests["GET"] <= 1
        mock.fail("stall")

        def times_out_early():
            began = time.monotonic()
            assert c("get", "c/1/a", 0, 1)[0] == "timed-out"
            return time.monotonic() - began < 2.9
        assert any(times_out_early() for _ in range(5))
        mock.fail(None)
        wait_until(lambda: c("get", "c/1/a", 0, 1) == ("ok", "61"))


def test_tls_needs_the_stores_authority(tmp_path):
    with S3Mock(tmp_path, tls_context()) as mock:
        with client_of(mock.store, tmp_path) as c:
            assert "cannot verify the store's certificate" in c("list", "c/1/")[1]
        with client_of(mock.store | {"ca": certificates() + "/ca.pem"}, tmp_path) as c:
            assert c("list", "c/1/") == ("ok", "")


@pytest.mark.slow
def test_a_real_server(tmp_path):
    with Radosgw() as real:
        with client_of(real.store | {"url": real.url + "/site"}, tmp_path) as c:
            check_contract(c)
            for i in range(1010):
                assert c.put("c/2/%04d" % i, b"x") == ("ok", "")
            assert c("list", "c/2/")[1].split() == ["c/2/%04d:1" % i for i in range(1010)]
            assert real.request("PUT", "/mail?lifecycle=", (
                b"<LifecycleConfiguration><Rule><ID>old</ID><Prefix>site/</Prefix><Status>Enabled"
                b"</Status><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>"
            ))[0] == 200
            assert '"old" deletes packs' in c("lifecycle", "c/")[1]
        wrong = real.store | {"credentials": write_credentials(tmp_path, secret="wrong")}
        for store, why in ((wrong, "SignatureDoesNotMatch"),
                           (real.store | {"url": real.url + "s"}, "NoSuchBucket"),
                           (real.store | {"url": real.url[:-4]}, "not the listing of a bucket")):
            with client_of(store, tmp_path) as c:
                assert why in c("list", "c/1/")[1]


@pytest.mark.parametrize("text", [
    "\ufeff[default]\r\naws_access_key_id = AK # ours\r\n\r\naws_secret_access_key=s/e+c=\u00a0",
    "AK:s/e+c=\n", "AK\ns/e+c=\n", '{"keys": [{"accessKey": "AK", "secret_key": "s/e+c="}]}',
    "sep=;\r\nUser name;Access key ID;Secret access key\r\njoe;AK;s/e+c=\r\n",
    *slow("export AWS_ACCESS_KEY_ID=\"AK\"\nexport AWS_SECRET_ACCESS_KEY='s/e+c='\n",
          "[main]\ntype = s3\naccess_key_id = AK\nsecret_access_key = s/e+c=\n",
          "# main\naccess_key: AK\nsecret_key: s/e+c=\n", "AK s/e+c=",
          "Access key ID,Secret access key\nAK,s/e+c=\n")])
def test_credentials_in_the_usual_forms(tmp_path, text):
    (tmp_path / "keys").write_bytes(text.encode())
    assert subprocess.check_output([DRIVER, tmp_path / "keys"]) == b"AK s/e+c=\n"


def run_server(tmp_path, cold, option="--check"):
    (tmp_path / "c.yaml").write_text(
        "data: data\nlmtp: {domains: example.org}\nsieve: {enabled: false}\ncold: %s\n" % cold)
    return subprocess.run([binary(), "--config", "c.yaml", option], cwd=tmp_path, text=True,
                          capture_output=True, timeout=120)


def test_the_check_only_warns_of_stores(mock, tmp_path):
    (tmp_path / "two").write_text("[a]\naccess_key=A\nsecret_key=hidden\n[b]\naccess_key=B\n")
    stores = {
        "good": mock.store, "directory": file_store(tmp_path / "good"),
        "secret": {"url": mock.url + "/1",
                   "credentials": write_credentials(tmp_path, "wrong", "hidden")},
        "bucket": mock.store | {"url": mock.url + "s"},
        "port": mock.store | {"url": "http://127.0.0.1:%d/mail" % free_ports(1)[0]},
        "absent": {"url": mock.url + "/2", "credentials": "absent"},
        "two": {"url": mock.url + "/3", "credentials": "two"},
        "unmounted": {"url": "file:%s" % tmp_path}}
    done = run_server(tmp_path, json.dumps({"write": "good", "stores": stores}))
    warned = dict(line.partition("cold.stores.")[2].split(": ", 1)
                  for line in done.stderr.splitlines())
    assert done.returncode == 0 and "hidden" not in done.stderr
    for name, text in (("secret", "check the credentials"), ("bucket", "check the URL"),
                       ("port", "Connection refused"), ("absent", "No such file"),
                       ("two", "two:5: there is more than one"), ("unmounted", "mount the")):
        assert text in warned.pop(name)
    assert not warned and set(mock.requests) == {"LIST", "LIFECYCLE"}


@pytest.mark.slow
def test_the_check_does_not_wait_for_stalled_stores(mock, tmp_path):
    mock.fail("stall")
    stores = {name: mock.store | {"url": mock.url + "/" + name} for name in "abc"}
    done = run_server(tmp_path, json.dumps({"write": "a", "timeout": "5m", "stores": stores}))
    assert done.returncode == 0 and done.stderr.count("did not answer in time") == 3
    assert mock.peak == 3


def test_mistakes_in_the_options_are_named(tmp_path):
    done = run_server(tmp_path, """
  keep: 0
  stores:
    a: {url: "s3://mail"}
    b: {url: "https://me:hidden@localhost/mail"}
    c: {url: "http://127.0.0.1/mail"}
    d: {url: "file:cold", secret: hidden}
    e: file:/cold
    f: {url: "file:///cold/"}
    e: file:/other""")
    assert done.returncode == 1 and "hidden" not in done.stderr
    assert [line.split(": ")[:2] for line in done.stderr.splitlines()] == [
        ["c.yaml:%s" % at, "cold." + key] for at, key in (
            ("5:9", "keep"), ("7:14", "stores.a.url"), ("8:14", "stores.b.url"),
            ("9:5", "stores.c.credentials"), ("10:14", "stores.d.url"),
            ("10:35", "stores.d.secret"), ("12:5", "stores.f.url"), ("13:5", "stores.e"))]
    assert "cold.write: is required" in run_server(
        tmp_path, "{stores: {a: 'file:/a', b: 'file:/b'}}").stderr


def test_the_options_are_printed(tmp_path):
    lines = run_server(tmp_path, "{keep: forever, stores: {a: {url: 'file:/a', drain: yes}}}",
                       "--print-config").stdout.splitlines()
    assert {"cold.keep=forever", "cold.test.round=1d",
            'cold.stores={"a": {"url": "file:/a", "drain": true}}'} <= set(lines)
