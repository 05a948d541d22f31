"""pretended.py: a verb of ops/node on a machine that is a folder, MACHINE, with a systemd, an etcd
and a node that are files in it. Run by test_interrupted.py.

Each step has happened when it is written down; after number CUT nothing follows. A job of systemd
does not need who has asked for it. CHANGED is what else is different here.
"""
import json
import os
import shutil
import signal
import sys
import tempfile

from tidemark import machine, messages, programs
from tidemark.node import machine_certificates
from tidemark.admin import Admin, NoAnswer
from tidemark.etcd import Etcd, Member
from tidemark.cli import parser, table
from tidemark.node import init, invitation, join, node, rejoin, restart, rotate_key, verbs
from tidemark.node.node import Node
from tidemark.node.services import Services

FOLDER, CUT = os.environ["MACHINE"], int(os.environ["CUT"])
HERE = "10.0.0.1"
steps = 0


def step(*words):
    global steps
    with open("steps", "a") as f:
        f.write(" ".join(map(str, words)) + "\n")
    steps += 1
    if steps == CUT:
        os.kill(os.getpid(), signal.SIGKILL)


def read(name):
    with open(name) as f:
        return f.read()


def write(name, text):
    with open(name, "w") as f:
        f.write(text)


# ---- files

def counted(name, call):
    def changed(*args, **kw):
        result = call(*args, **kw)
        step(name, *args)
        return result
    return changed


class Pretended(machine.Machine):
    def __init__(self):
        super().__init__(FOLDER)
        self.conf = os.path.join(FOLDER, "etc")
        self.tls = os.path.join(self.conf, "etcd")
        self.etcd_data, self.tokens = os.path.join(FOLDER, "etcd"), os.path.join(FOLDER, "tokens")
        self.config = machine.Configuration(self.file("tidemarkd.yaml"), "false")
        self.data = os.path.join(FOLDER, "data")

    def run_once(self, *options):
        if not os.path.exists("data/node"):
            os.makedirs("data", exist_ok=True)
            write("data/node", "format 2\ncluster %s\nnode 4\npartitions 8\n" % self.uuid())
        step("node", *options)
        return ""


# ---- systemd

def systemctl(self, *words):
    unit = words[-1]
    enabled, active = "enabled." + unit, "active." + unit
    if words[0] == "is-active":
        return os.path.exists(active)
    if words[0] == "daemon-reload":
        return True
    if words[0] == "enable":
        write(enabled, "")
    if words[0] == "disable":
        remove(enabled)
    if words[0] in ("disable", "stop"):
        remove(active)
    elif words[0] in ("start", "restart") or "--now" in words:
        if unit == "tidemark-etcd":
            etcd_starts()
        write(active, "")
    step("systemctl", *words)
    return True


def remove(name):
    if os.path.exists(name):
        os.unlink(name)


# ---- etcd, which others have as well: its members, and rows

def members():
    if not os.path.exists("members"):
        return []
    return [Member(*(line.split(", ")[i] for i in (0, 2, 3, 4)), line.endswith("true"))
            for line in read("members").splitlines()]


def write_members(all_of_them):
    write("members", "".join("%s, %s, %s, %s, %s, %s\n" % (
        m.id, "started" if m.name else "unstarted", m.name, m.peer, m.client,
        str(m.learner).lower()) for m in all_of_them))


def etcd_starts():
    """With what is on its disk, or as the first of a new one."""
    if os.path.exists("etc/etcd/arguments") and read("etc/etcd/arguments").endswith("\nnew\n"):
        write_members([Member("new", "", "https://%s:7148" % HERE, "", False)])
    mine = [m for m in members() if HERE + ":" in m.peer]
    if not os.path.isdir("etcd/data/member/wal") and mine and mine[0].name:
        print("etcd panics: its log is gone")
        sys.stdout.flush()
        os.kill(os.getpid(), signal.SIGABRT)
    os.makedirs("etcd/data/member/wal", exist_ok=True)
    write_members([Member(m.id, "m1", m.peer, "https://%s:7147" % HERE, m.learner)
                   if not m.name and m in mine else m for m in members()])


class PretendedEtcd:
    def __init__(self, urls, tls, seconds=5):
        self.urls, self.tls = urls, tls

    def is_there(self):
        return True

    def look(self):
        return "1", members()

    def answers(self, _):
        return True

    def cluster_version(self):
        return ""  # as etcd reports before it has decided

    def add_learner(self, peer):
        write_members([*members(), Member("new", "", peer, "", True)])
        step("etcd: add", peer)

    def promote(self, member):
        write_members([Member(m.id, m.name, m.peer, m.client, False) if m == member else m
                       for m in members()])
        step("etcd: promote", member.id)

    def remove(self, member):
        write_members([m for m in members() if m != member])
        step("etcd: remove", member.id)

    def rows(self):
        """Lines "KEY VALUE"; and the row of node 3, of which others may know something newer."""
        found = dict(line.split(" ", 1) for line in read("rows").splitlines()) \
            if os.path.exists("rows") else {}
        theirs = "join." in self.tls and os.path.exists("others-row")
        name = "others-row" if theirs else "row"
        if os.path.exists(name):
            found["/tidemark/uuid/node/3"] = read(name).strip()
        return found

    def write_rows(self, rows):
        write("rows", "".join("%s %s\n" % row for row in rows.items()))

    def get(self, key):
        return self.rows().get(key)

    def below(self, prefix):
        return {k: v for k, v in self.rows().items() if k.startswith(prefix)}

    def put(self, key, value):
        self.write_rows({**self.rows(), key: value})
        step("etcd: put", key, value)

    def put_all(self, rows):
        for key, value in rows:
            self.put(key, value)

    def create(self, key, value):
        if key not in self.rows():
            self.put(key, value)

    def delete(self, key):
        self.write_rows({k: v for k, v in self.rows().items() if k != key})


# ---- the node

def admin_text(self, method, path, body=None):
    if not os.path.exists("active.tidemarkd") and not os.path.exists("page"):
        raise NoAnswer("no answer")
    if method != "GET":
        if "state" in (body or {}):
            write("row", json.dumps(body) + "\n")
        step("%s %s" % (method, path), json.dumps(body, separators=(",", ":")))
        return ""
    if path.startswith("/cluster/plan"):
        return read("plan") if os.path.exists("plan") else '{"complete": true, "nodes": []}'
    if path == "/cluster" and os.path.exists("page"):
        return read("page")
    return json.dumps({"node": 3, "ready": True, "nodes": [], "coordinator": {"health": "well"}})


# ---- a token

def fetch_files(_machine, _token, names, _verb):
    folder = tempfile.mkdtemp(prefix="join.", dir="etc")
    for name in names:
        write(os.path.join(folder, name), "https://10.0.0.2:7147\n" if name == "etcd-urls" else
              ("uuid\n" if os.path.exists("others-row") else "new\n") if name == "cluster" else
              name)
    return folder


def nothing(*_args, **_kw):
    return None


def install(_services):
    for folder in ("etc/etcd", "data", "etcd"):
        os.makedirs(folder, exist_ok=True)


os.chdir(FOLDER)
os.geteuid = lambda: 0
shutil.chown = os.fsync = nothing
for call in ("replace", "rename", "remove"):
    setattr(os, call, counted(call, getattr(os, call)))
shutil.rmtree = counted("rmtree", shutil.rmtree)
for name, value in vars(PretendedEtcd).items():
    if callable(value):
        setattr(Etcd, name, value)
Services.systemctl = systemctl
Admin.text = admin_text
Node.why_not = lambda self, question: ""
Node.wait_until = nothing
node.allow_paths = nothing
programs.current_etcd = lambda: programs.etcd("etcd")  # To ask apt for an update takes seconds.
machine_certificates.MachineCertificates.make = nothing
machine_certificates.MachineCertificates.renew = nothing
for module in (init, join, restart):
    if hasattr(module, "install_all"):
        module.install_all = install
    for name in ("install_service", "install_tidemarkd", "install_units",
                 "refuse_older"):
        if hasattr(module, name):
            setattr(module, name, nothing)
restart.can_start = lambda _: True
init.give_all_to = nothing
init.make_tokens = lambda *_: ["token"]
invitation.read_token = nothing
invitation.read_secret = lambda _: "token"
invitation.fetch_files = fetch_files
rejoin.is_listening = lambda *_: not os.path.exists("other-is-down")
rotate_key.WAIT_SECONDS = 1
rotate_key.seal = lambda way, text, key: text
verbs.Machine = Pretended
exec(os.environ["CHANGED"])
os.makedirs("run/systemd/system", exist_ok=True)
messages.run(lambda: parser.run(table.load("node"), sys.argv[1:]))
