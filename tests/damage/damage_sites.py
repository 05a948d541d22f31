"""A standalone server and a cluster of three nodes, whose files can be reset to a saved moment.

    older    after the first messages
    stopped  after more messages and a backup; the logs are truncated
    killed   after the last messages, which are only in the logs and in bulk/
"""
import contextlib
import itertools
import os
import re
import shutil
import signal
import subprocess
import tempfile
from unittest import mock

import sample_mail
from damages import delete, files_below, replace
from lib import compressed, erasure
from lib.clusters import Cluster, end_processes, pids
from lib.cold_stores import cold_section, file_store
from lib.lost_bodies import SMALL_FILES
from lib.ports import keep_ports
from lib.server import ROOT, START_LIMIT, Server, binary
from lib.waiting import wait_until
from sample_mail import LARGE, PASSWORD, SMALL, TINY
from tidemark.cluster.changes import join
from tidemark.cluster.cluster import Cluster as ManagedCluster
from tidemark.cluster.place import Place, made_of
from tidemark.offsite.copying import report_time

TOOL_LIMIT = 90.0  # seconds
ERASED = "leaver"   # the account that each run erases


def run_tool(name, *args, limit=TOOL_LIMIT, env=None):
    """Runs a script of ops/. The exit code is None if it has not ended within the limit."""
    command = [os.path.join(ROOT, "ops", name), *map(str, args)]
    try:
        return subprocess.run(command, text=True, capture_output=True, timeout=limit,
                              env={**os.environ, "TIDEMARKD": binary(), **(env or {})})
    except subprocess.TimeoutExpired as e:
        return subprocess.CompletedProcess(command, None, "", (e.stderr or b"").decode())


def address(admin):
    return "%s:%d" % (admin.host, admin.port)


def problems_in(log):
    """Returns the last line of each kind of warning or error."""
    return "\n".join({re.search('msg=".*?"|$', line).group(): line for line in log
                      if "level=info" not in line}.values())


def start_or_refuse(server):
    """Returns False if the server has refused to start. A crash is no refusal."""
    server.start(wait=False)
    assert server.ready.wait(START_LIMIT), "the start hangs:\n" + server.log_tail()
    assert server.is_up or server.wait_end() > 0, "the start crashes:\n" + server.log_tail()
    return server.is_up


class Site:
    """`folder` has all files of the site. The damaged node has `data`, `admin` and `port`."""

    def __init__(self):
        self.saved = tempfile.mkdtemp(prefix="tidemark-damage-")
        self.vault = os.path.join(self.saved, "vault")  # Its last backup has all of "stopped".
        self.mail, self.markers, self.files_seen = {}, {}, set()
        self.folder, self.is_renumbered = None, False

    def populate(self):
        self.create()
        self.admin.add(ERASED, PASSWORD)
        self.erased_partition = self.admin.checked("GET", "/cluster/owner/" + ERASED)["partition"]
        self.accounts = self.add_accounts()
        self.messages = []
        self.add_mail([TINY, SMALL, LARGE])
        self.exercise()
        self.save("older")
        self.start()
        self.add_mail([TINY, SMALL, LARGE])
        self.admin.add("passer", PASSWORD)
        self.admin.delete("passer")
        self.truncate_logs()
        self.exercise()
        self.save("stopped")
        self.start()
        self.add_mail([SMALL, LARGE])
        self.kill()
        self.save("killed")

    def add_mail(self, sizes):
        """Mixes the messages that must survive with messages that must be erased."""
        with sample_mail.login(self.port, ERASED) as c:
            for size in sizes:
                word = self.markers["message %d" % len(self.markers)] = erasure.marker()
                erasure.append(c, erasure.message(word, size))
        for account in self.accounts:
            self.messages += sample_mail.append(self.port, account, sizes)

    def exercise(self):
        """Makes the node write all its kinds of files, and stops it."""
        wait_until(lambda: self.admin.metrics()["tidemark_search_index_messages"]
                   >= len(self.messages) + len(self.markers), step=0.1)
        self.admin.checked("POST", "/scrub", {})
        wait_until(lambda: not any(n["requested"] for n in
                                   self.admin.checked("GET", "/scrub")["nodes"]), step=0.1)
        wait_until(self.flush_by_backup, step=0.1)
        self.record_files()
        self.stop()

    def flush_by_backup(self):
        """Returns False if a background change has followed, which stays unflushed for minutes."""
        done = run_tool("backup", "--admin", address(self.admin), "--to", self.vault)
        assert done.returncode == 0, done.stderr
        return self.admin.metrics()["tidemark_log_unflushed_bytes"] == 0

    def record_files(self):
        self.files_seen |= {os.path.relpath(path, self.data) for path in files_below(self.data)
                            if not path.endswith((".new", ".tmp", ".dbtmp"))}

    def save(self, moment):
        self.record_files()
        replace(os.path.join(self.saved, moment), self.folder)
        self.mail[moment] = list(self.messages)

    def saved_data(self, moment, data=None):
        return os.path.join(self.saved, moment, os.path.relpath(data or self.data, self.folder))

    def reset(self, moment):
        self.kill()
        replace(self.folder, os.path.join(self.saved, moment))
        self.messages, self.is_renumbered = list(self.mail[moment]), False
        self.env.update(SMALL_FILES)

    def remove(self):
        shutil.rmtree(self.saved)

    # ---- files that a node has only at times

    def empty_landing_files(self, env):
        with mock.patch.dict(self.env, env):
            self.start()
        for admin in self.admins():
            compressed.await_compression(admin)
        self.stop()

    def compress(self):
        self.empty_landing_files(compressed.SOON)
        self.record_files()

    def mark_rebuilt(self):
        open(os.path.join(self.data, "state", "REBUILT"), "w").close()

    def leave_temporary_directories(self):
        older = self.saved_data("older")
        for name in "state.new", "state.old", "state.gone-1", "state.rebuilt":
            replace(os.path.join(self.data, name), os.path.join(older, "state"))
        replace(os.path.join(self.data, "words.before"), os.path.join(older, "words"))
        replace(os.path.join(self.data, "copy"), older)

    def set_aside(self):
        """The node never reads these items, but they contain the account that is erased."""
        older = self.saved_data("older")
        replace(os.path.join(self.data, "aside", "1700000000-replaced"), older)
        replace(os.path.join(self.data, "aside", "1700000001-discarded-p%d" % self.erased_partition,
                             "data"), older)


class OneNode(Site):
    def create(self):
        self.server = Server(extra="partitions: 2\n", env=SMALL_FILES)
        self.server.extra += "installation-record: %s\n" % self.server.path("installation")
        self.folder, self.data = self.server.folder, self.server.data
        self.admin, self.port = self.server.admin, self.server.ports["imap"]
        self.env = self.server.env
        keep_ports(self.server.ports.values())
        self.start()

    def admins(self):
        return [self.admin]

    def add_accounts(self):
        return add_account_to_each_partition(self.admin, 2)

    def truncate_logs(self):
        """The next backup does it."""

    def start(self):
        self.server.start()

    def stop(self):
        assert self.server.stop() == 0, self.server.log_tail()

    def kill(self):
        self.server.kill()

    def log_tail(self):
        return problems_in(self.server.logs)

    def remove(self):
        if self.folder:
            self.server.remove()
        super().remove()

    @contextlib.contextmanager
    def without_mail(self):
        """Yields another server with the same accounts, whose users have deleted all mail."""
        server = Server(extra="partitions: 2\n")
        try:
            replace(server.data, self.saved_data("older"))
            server.start()
            for account in self.accounts:
                sample_mail.expunge_all(server.ports["imap"], account)
            yield server
        finally:
            server.remove()

    def await_conversion(self):
        """Moves the large chunks into state/. The next start begins to move them out."""
        self.empty_landing_files(compressed.AS_RELEASED)
        self.env["TIDEMARK_COMPRESS_SECONDS"] = "1"

    def mark_restored(self):
        subprocess.run([*self.server.command(), "--restored"], check=True, capture_output=True)
        self.is_renumbered = True

    def use_optional_files(self):
        with open(self.server.config) as f:
            config = re.sub("^tls:.*", "", f.read(), flags=re.M)
        os.mkdir(self.server.path("store"))
        with open(self.server.config, "w") as f:
            f.write(config + cold_section({"main": file_store(self.server.path("store"))},
                                          after="365d", test={}))  # No body is packed.
        self.start()
        assert run_tool("token", "add", "--data", self.data, "panel", "read").returncode == 0
        report_time(self.data, 1)
        self.stop()
        with open(os.path.join(self.data, "smtp-logins"), "wb") as f:
            f.write(bytes(range(64)))  # four logins
        self.record_files()


class ThreeNodes(Site):
    """Starts the processes itself, because ops/cluster insists that each node becomes ready."""
    VICTIM, PARTITIONS = 1, 3

    def create(self):
        with mock.patch.dict(os.environ, SMALL_FILES):
            self.cluster = Cluster(partitions=self.PARTITIONS)
        self.folder, self.data = self.cluster.dir, self.cluster.data(self.VICTIM)
        self.admin, self.port = self.cluster.admin(self.VICTIM), self.cluster.port(self.VICTIM)
        self.place = Place(self.folder, made_of(self.folder))
        self.processes, self.children = self.cluster.said, {}
        self.env = self.cluster.env
        keep_ports(self.cluster.ports)

    def admins(self):
        return [self.cluster.admin(n) for n in self.cluster.ids()]

    def add_accounts(self):
        return add_account_to_each_partition(self.admin, self.PARTITIONS)

    def truncate_logs(self):
        """Only an erasure drops the entries that are retained for absent replicas."""
        done = run_tool("account", "erase", "passer", "--admin", address(self.admin))
        assert done.returncode == 0, done.stderr

    def launch(self):
        self.place.etcds.start(1)
        self.place.etcds.ready(1)
        for n in self.cluster.ids():
            delete(self.place.nodes.file(n, "log"))
            self.launch_node(n)

    def launch_node(self, node):
        command = self.place.nodes.command(binary(), node)
        with open(self.place.nodes.file(node, "log"), "ab") as log:
            self.children[node] = self.place.nodes.process(node).start(
                command + self.cluster.env["TIDEMARK_ARGS"].split(), log,
                {**self.cluster.env,
                 "TIDEMARKD_INSTALLATION_RECORD": self.place.nodes.file(node, "installation")})

    def replace_node(self, node):
        """Takes a stopped node. Unlike ops/cluster, this does not wait for a balanced cluster."""
        admin = self.cluster.admin(self.cluster.others(node)[0])
        wait_until(lambda: admin.request("POST", "/cluster/nodes/%d" % node,
                                         {"state": "lost"})[0] == 204, TOOL_LIMIT, 0.2)
        open(self.place.nodes.file(node, "removed"), "w").close()
        new = max(self.cluster.ids()) + 1
        join(ManagedCluster(self.place, binary()), new)
        self.launch_node(new)
        self.cluster.learn(self.place.processes(states=False))

    def start(self):
        self.launch()
        self.cluster.wait_healthy(TOOL_LIMIT)

    def stop(self):
        """Without etcd, the nodes keep their roles."""
        self.place.etcds.kill(1)
        self.place.nodes.stop_all(self.cluster.ids())
        self.kill()

    def kill(self):
        running = [pid for pid in pids(self.folder).values() if pid]
        end_processes(self.folder)
        for child in self.children.values():
            child.send_signal(signal.SIGKILL)
            child.wait()
        self.children = {}
        for pid in running:
            self.cluster.wait_gone(pid)
        for folder in pids(self.folder):
            delete(os.path.join(folder, "pid"))

    def reset(self, moment):
        super().reset(moment)
        self.cluster.learn(self.processes)

    def log_tail(self):
        return "\n".join("--- node %d\n%s" % (n, problems_in(self.cluster.log(n).splitlines()))
                         for n in self.cluster.ids())

    def remove(self):
        if self.folder:
            self.cluster.end()
        super().remove()

    def use_host_name(self):
        path = self.place.nodes.file(2, "tidemarkd.yaml")
        with open(path) as f:
            config = f.read().replace('advertise: "127.0.0.1"', 'advertise: "localhost"')
        with open(path, "w") as f:
            f.write(config)
        self.start()
        wait_until(lambda: os.path.exists(os.path.join(self.data, "addresses")))
        self.stop()


def add_account_to_each_partition(admin, partitions):
    names = {}
    for name in map("user{}".format, itertools.count()):
        names.setdefault(admin.checked("GET", "/cluster/owner/" + name)["partition"], name)
        if len(names) == partitions:
            break
    for name in names.values():
        admin.add(name, PASSWORD)
    return sorted(names.values())
