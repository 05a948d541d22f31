"""Spam learning with a real rspamd. It has the stock classifier, but loads no modules and no maps,
and its only name server is a socket of the test, which must receive nothing."""
import contextlib
import glob
import json
import os
import shutil
import socket
import subprocess
import tempfile
import urllib.request

import pytest

from lib import imapc
from lib.mails import simple_mail
from lib.mtas import printed, replaced, unpacked
from lib.ports import free_ports
from lib.server import Server
from lib.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.tidemark_only,
              pytest.mark.skipif(not shutil.which("rspamd"), reason="rspamd is not installed")]
CONFIG = """
options {
  pidfile = "@DIR@/pid"; control_socket = "@DIR@/control"; tempdir = "@DIR@";
  filters = ""; disable_hyperscan = true; disable_monitoring = true; url_tld = "@DIR@/tlds";
  dns { nameserver = ["127.0.0.1:@DNS@"]; }
}
logging { type = "file"; filename = "@DIR@/log"; level = "info"; }
lang_detection { languages_enable = ["en"]; }
actions { reject = 15; }
.include "/etc/rspamd/statistic.conf"
worker "controller" {
  bind_socket = "127.0.0.1:@PORT@"; count = 1; password = "reader"; enable_password = "teacher";
}
"""
SPAM = simple_mail("offer", " ".join("pills%d cheap%d" % (i, i) for i in range(40)) + "\r\n")
HAM = simple_mail("minutes", " ".join("agenda%d item%d" % (i, i) for i in range(40)) + "\r\n")


def request(url):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(url, None, {"Password": "teacher"}), None, 60) as r:
            return json.load(r)
    except OSError:
        return None


@contextlib.contextmanager
def redis(port):
    root = unpacked("redis-tools")  # Debian's redis-server is a link to this program.
    process = subprocess.Popen(
        ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""],
        executable=root + "/usr/bin/redis-check-rdb",
        env={"LD_LIBRARY_PATH": ":".join(glob.glob(root + "/usr/lib/*/"))})

    def is_listening():
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", port)) == 0
    try:
        wait_until(is_listening)
        yield
    finally:
        process.terminate()
        process.wait()


@contextlib.contextmanager
def rspamd(classifier):
    (port,) = free_ports(1)
    with tempfile.TemporaryDirectory() as folder, socket.socket(type=socket.SOCK_DGRAM) as dns:
        dns.bind(("127.0.0.1", 0))
        with open(os.path.join(folder, "tlds"), "w") as f:
            f.write("org\nnet\n")  # the complete list takes long to compile
        os.mkdir(os.path.join(folder, "local.d"))
        with open(os.path.join(folder, "local.d/classifier-bayes.conf"), "w") as f:
            f.write(classifier)
        config = os.path.join(folder, "rspamd.conf")
        with open(config, "w") as f:
            f.write(CONFIG.replace("@DIR@", folder).replace("@PORT@", str(port))
                    .replace("@DNS@", str(dns.getsockname()[1])))
        process = subprocess.Popen(["rspamd", "--no-fork", "--insecure", "-c", config] + [
            "--var=%s=%s" % (name, folder)
            for name in ("CONFDIR", "LOCAL_CONFDIR", "DBDIR", "RUNDIR", "LOGDIR")])
        url = "http://127.0.0.1:%d" % port
        try:
            wait_until(lambda: process.poll() is not None or request(url + "/auth"))
            assert process.poll() is None
            yield url
        finally:
            process.terminate()
            process.wait()
        with pytest.raises(BlockingIOError):
            dns.recv(512, socket.MSG_DONTWAIT)


def outcomes(url):
    """Lets a user report two messages as spam, and one as ham."""
    s = Server()
    with open(s.path("password"), "w") as f:
        f.write("teacher\n")
    s.extra = ('rspamd: {url: "%s", password-file: "%s"}\naccounts: {folders: [Junk]}\n'
               % (url, s.path("password")))
    s.start()
    try:
        s.admin.add("joe", "pw")
        c = imapc.Client(s.host, s.ports["imap"])
        c.login("joe", "pw")
        c.okay("APPEND INBOX ", imapc.Lit(SPAM))
        c.okay("APPEND INBOX ", imapc.Lit(b"Subject: too short\r\n\r\n"))
        c.okay("APPEND Junk ", imapc.Lit(HAM))
        c.select()
        c.okay("MOVE 1:2 Junk")
        c.select("Junk")
        c.okay("MOVE 1 INBOX")
        wait_until(lambda: s.admin.metrics()["tidemark_spam_learn_queue"] == 0)
        found = {name.partition("{")[2][:-1]: value for name, value in s.admin.metrics().items()
                 if name.startswith("tidemark_spam_learn_total") and value}
        print(s.log_tail())
        assert s.stop() == 0
        return found
    finally:
        s.remove()


def test_rspamd_learns_from_users_while_redis_runs(tmp_path):
    (port,) = free_ports(1)
    (tmp_path / "c").write_text("data: /d\n")
    with rspamd(replaced(printed("rspamd", "--bayes", "--config", str(tmp_path / "c")),
                         (":6379", ":%d" % port))) as url:
        with redis(port):
            assert outcomes(url) == {'class="spam",outcome="learned"': 1,
                                     'class="spam",outcome="ignored"': 1,
                                     'class="ham",outcome="learned"': 1}
            assert request(url + "/stat")["learned"] == 2
        assert outcomes(url).get('class="ham",outcome="failed"') == 1


def test_learning_fails_with_the_stock_configuration():
    with rspamd("") as url:
        assert outcomes(url).get('class="ham",outcome="failed"') == 1
