"""What ops/node does to a machine is cut off after each of its steps, as by Ctrl-C, a lost
connection or a power cut: the service runs all the same, or does when the command is repeated. The
machine, its systemd and etcd are files here (pretended.py)."""
import json
import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

from lib.clusters import ROOT
from lib.ports import free_ports
from lib.variants import slow

pytestmark = pytest.mark.ci

PRETENDED = os.path.join(ROOT, "tests", "cluster", "pretended.py")


class Machine:
    def __init__(self, folder):
        self.folder = folder
        for name in ("etc/etcd", "data"):
            (folder / name).mkdir(parents=True)

    def put(self, **files):
        for name, text in files.items():
            (self.folder / "etc" / name.replace("_", ".")).write_text(text)

    def runs(self, *units):
        for unit in units:
            (self.folder / ("enabled." + unit)).touch()
            (self.folder / ("active." + unit)).touch()

    def has(self, what):
        return (self.folder / what).exists()

    def read(self, name):
        return (self.folder / name).read_text()

    def write(self, name, text):
        (self.folder / name).write_text(text)

    def steps(self):
        return self.read("steps").splitlines()

    def is_one_of_three(self):
        """Node 3, at 10.0.0.1; each machine has a member of etcd."""
        self.write("data/node", "format 2\nnode 3\n")
        self.write("row", '{"state":"member"}\n')
        self.write("members", members(1, 2, 3))
        (self.folder / "etcd/data/member/wal").mkdir(parents=True)

    def run(self, command, changed="", cut=0, fails=False):
        """`ops/node COMMAND`, with what else is different here; True: it was cut off."""
        (self.folder / "steps").write_text("")
        env = dict(os.environ, MACHINE=str(self.folder), CUT=str(cut), ME="ops/node",
                   CHANGED=changed, PYTHONPATH=os.path.join(ROOT, "ops", "python"))
        env.pop("TIDEMARK_CALLED", None)
        r = subprocess.run([sys.executable, PRETENDED, *command.split()], env=env, text=True,
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, timeout=60)
        self.said = r.stdout
        assert fails is None or r.returncode in ((1,) if fails else (0, -signal.SIGKILL)), r.stdout
        assert cut != 1 or r.returncode != 0, "not even the first step was interrupted"
        return r.returncode != 0


def members(*machines):
    """What etcdctl says of them."""
    return "".join("id%d, started, m%d, https://10.0.0.%d:7148, https://10.0.0.%d:7147, false\n" %
                   (i, i, i, i) for i in machines)


def cuts(tmp_path, every=8):
    """(number, machine): each machine is cut off a step later, and in the short run a few. Who uses
    it stops."""
    for cut in range(1, 100, 1 if "TIDEMARK_LONG" in os.environ else every):
        yield cut, Machine(tmp_path / str(cut))
    raise AssertionError("it never ends")


JOIN = "join --advertise 10.0.0.1"
INIT = "init --advertise 10.0.0.1"
ALONE = {"tidemarkd_yaml": "data: data\n"}
MEMBER = {"created": "", "cluster": "uuid\n", "tidemarkd_yaml":
          "cluster:\n  etcd: [\"https://10.0.0.2:7147\"]\n  advertise: 10.0.0.1\n"}


@pytest.mark.slow
@pytest.mark.parametrize("files", [*slow(ALONE), MEMBER], ids=["alone", "member"])
@pytest.mark.parametrize("verb", [*slow("restart"), "upgrade"])
def test_a_node_whose_restart_is_interrupted_runs(tmp_path, verb, files):
    for cut, m in cuts(tmp_path):
        m.put(**files)
        m.runs("tidemarkd")
        was_cut = m.run(verb, cut=cut)
        assert m.has("active.tidemarkd") and m.has("enabled.tidemarkd"), m.steps()
        if not was_cut:
            return


@pytest.mark.parametrize("files", [*slow(ALONE), MEMBER], ids=["alone", "member"])
def test_a_restart_starts_a_node_that_is_stopped(tmp_path, files):
    m = Machine(tmp_path)
    m.put(**files)
    m.run("restart")
    assert m.has("active.tidemarkd") and m.has("enabled.tidemarkd"), m.said


def test_a_join_says_what_will_move_and_what_does_not_fit(tmp_path):
    m = Machine(tmp_path)
    m.write("plan", json.dumps({"complete": True, "moving_bytes": 3_000_000_000, "nodes": [
        {"id": 4, "share": 6, "planned": 3, "arriving": 3, "lacks_space": True}]}))
    m.run(JOIN)
    assert re.search(r"3 replicas of about 3(\.0)? GB in total will be copied: 3 to node 4", m.said)
    assert "node 4 gets only 3 of its share of 6 replicas, for lack of space" in m.said


@pytest.mark.parametrize("name", ["tidemarkd", "tidemark-etcd"])
def test_a_service_that_cannot_start_is_tried_for_good(name):
    """Its disk may be full for a day. And jemalloc reads /proc/sys/vm/overcommit_memory."""
    with open("%s/ops/systemd/%s.service" % (ROOT, name)) as f:
        unit = dict(line.strip().split("=", 1) for line in f if re.match("[A-Z][A-Za-z]*=", line))
    assert unit["StartLimitIntervalSec"] == "0" and unit["Restart"] in ("always", "on-failure")
    assert 1 <= int(unit["RestartSec"]) <= 10 and "RestartSteps" not in unit
    assert unit.get("ProcSubset", "all") == "all"


def test_what_is_refused_names_the_way_on(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.runs("tidemarkd")
    m.run("restart", "Node.why_not = lambda *_: 'too few'", fails=True)
    assert "now: too few. To restart it anyway" in m.said
    assert "systemctl restart tidemarkd" in m.said
    m.run(INIT, fails=True)
    assert "ops/node token" in m.said and "ops/node join" in m.said


def test_who_was_alone_comes_back_if_it_is_made_a_cluster(tmp_path):
    """With the next boot at the latest; and the command may be repeated."""
    for cut, m in cuts(tmp_path):
        m.put(**ALONE)
        m.runs("tidemarkd")
        was_cut = m.run(INIT, cut=cut)
        assert m.has("enabled.tidemarkd"), m.steps()
        if was_cut and not m.has("etc/created"):
            m.run(INIT)
        assert m.has("etc/created")
        if not was_cut:
            return


def test_a_node_whose_removal_is_interrupted_can_be_removed(tmp_path):
    """Nothing is left of it but its data."""
    for cut, m in cuts(tmp_path):
        m.put(**MEMBER)
        m.is_one_of_three()
        m.runs("tidemarkd", "tidemark-etcd")
        was_cut = m.run("remove", cut=cut)
        if m.has("etc/created"):
            m.run("remove")
            assert "removed from the cluster" in m.said
        assert not [n for n in ("created", "cluster", "tidemarkd.yaml") if m.has("etc/" + n)]
        assert m.has("data.removed/node") and not m.has("data") and "removed" in m.read("row")
        assert "10.0.0.1:" not in m.read("members") and "10.0.0.2:" in m.read("members")
        assert not [f for f in os.listdir(m.folder) if f.startswith(("active", "enabled"))]
        if not was_cut:
            return


@pytest.mark.parametrize("replaced", [False, True])
@pytest.mark.parametrize("command", ["remove --lost 2", "lock-out 2"])
def test_a_lost_node_takes_no_member_of_etcd_from_its_successor(tmp_path, command, replaced):
    """Who has waited for new copies, and was cut off, repeats the command when a new machine has
    the old address."""
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.is_one_of_three()
    (tmp_path / "etc/lock-out").mkdir()
    m.write("etc/lock-out/node", "2 10.0.0.2\n")
    m.write("etc/lock-out/first", "")
    m.write("page", json.dumps({"node": 3, "nodes": [
        {"id": 2, "address": "10.0.0.2:7143", "state": "removed", "here": False},
        {"id": 3, "address": "10.0.0.1:7143", "state": "member", "here": True},
        {"id": 4, "address": "10.0.0.%d:7143" % (2 if replaced else 4), "state": "member",
         "here": True}]}))
    m.run(command, """
from tidemark.node import lock_out
lock_out.invite = lock_out.LockSteps.run = lock_out.replace_secret = nothing""")
    assert ("10.0.0.2:" in m.read("members")) == replaced, m.said


def test_a_machine_that_has_lost_its_disk_joins_again(tmp_path):
    """What the administrator has configured goes on."""
    for cut, m in cuts(tmp_path):
        m.put(**dict(MEMBER, tidemarkd_yaml="tls: {}\ncluster:\n  zone: old\nimap: {}\n"))
        m.is_one_of_three()
        shutil.rmtree(m.folder / "data")
        shutil.rmtree(m.folder / "etcd")
        was_cut = m.run(JOIN, cut=cut)
        if was_cut and not m.has("enabled.tidemarkd"):
            m.run(JOIN, fails=None)
            if "To start that node, run `ops/node restart`" in m.said:
                m.run("restart")
        assert m.has("enabled.tidemarkd") and m.read("etc/cluster") == "new\n"
        text = m.read("etc/tidemarkd.yaml")
        assert "tls: {}\nimap: {}\n" in text and "old" not in text and "cluster:" in text
        assert "new, started" in m.read("members")
        if not was_cut:
            return


def test_a_name_that_is_not_known_is_refused_before_anything_is_changed(tmp_path):
    unknown = """
import socket
def refuse(*_):
    raise socket.gaierror(-2, "Name or service not known")
socket.getaddrinfo = refuse"""
    for verb in ("init", "join"):
        m = Machine(tmp_path / verb)
        m.run(verb + " --advertise no-such-host.invalid", unknown, fails=True)
        assert m.said.startswith(
            "ops/node: --advertise: cannot resolve no-such-host.invalid on this machine: ")
        assert m.said.count("\n") == 1 and not m.steps()


def test_missing_files_are_named_before_anything_is_changed(tmp_path):
    m = Machine(tmp_path)
    m.run("init --from /no/such", fails=True)
    assert m.said == "ops/node: there is no directory /no/such\n" and not m.steps()
    m.put(**MEMBER)
    m.is_one_of_three()
    m.runs("tidemarkd")
    m.write("rows", "")
    m.run("recover /no/such.json", "Node.has_etcd = lambda *_: False", fails=True)
    assert m.said.startswith("ops/node: /no/such.json") and m.said.count("\n") == 1
    assert not m.steps()


@pytest.mark.parametrize("others", [(2,), (2, 3)])
def test_the_second_machine_says_that_both_are_needed(tmp_path, others):
    m = Machine(tmp_path)
    m.write("members", members(*others))
    m.run(JOIN)
    assert ("both machines are needed" in m.said) == (len(others) == 1)


def test_only_a_machine_that_was_removed_joins_again(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.is_one_of_three()
    m.run(JOIN, fails=True)
    assert "To start that node, run `ops/node restart`" in m.said
    assert "mv %s/data " % tmp_path in m.said
    m.write("row", '{"state":"removed"}')
    m.run("status", fails=True)
    assert "removed from the cluster; run `ops/node rejoin`" in m.said
    m.run(JOIN)
    assert m.read("data.removed/node").endswith("node 3\n") and m.has("active.tidemarkd")


@pytest.mark.slow
def test_an_interrupted_rejoin_keeps_the_old_data(tmp_path):
    for cut, m in cuts(tmp_path, every=2):
        m.put(**MEMBER, cluster_key="1 key\n")
        m.is_one_of_three()
        m.write("row", '{"state":"removed"}')
        was_cut = m.run("rejoin", cut=cut)
        if m.has("etc/rejoining"):
            m.run("rejoin")
        assert m.read("data.removed/node").endswith("node 3\n") and m.has("active.tidemarkd")
        assert "node 4" in m.read("data/node") and not m.has("data.removed-2")
        if not was_cut:
            return


def test_an_unfinished_rejoin_is_reported_and_does_not_block_the_next(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER, cluster_key="1 key\n", rejoining="1 https://10.0.0.2:7147\n")
    m.run("status", fails=True)
    assert "run `ops/node rejoin` again" in m.said
    m.is_one_of_three()
    m.write("row", '{"state":"removed"}')
    m.run("rejoin")
    assert m.read("data.removed/node").endswith("node 3\n") and "node 4" in m.read("data/node")


# Only the etcd of the other machine, which the configuration lacks, has removed this node.
SURVIVOR = "Node.is_removed_in = lambda _, urls, n: urls == ['https://10.0.0.3:7147'] and n == 3"


def test_rejoin_finds_a_survivor_that_the_configuration_lacks(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER, cluster_key="1 key\n")
    m.is_one_of_three()
    m.write("page", '{"nodes":[{"id":2,"state":"member","address":"10.0.0.3:1"}]}')
    m.run("rejoin", SURVIVOR + "\nServices.end = lambda *_: remove('page')")
    assert m.has("data.removed/node") and "node 4" in m.read("data/node")


def test_after_two_take_overs_a_rejoin_needs_the_loss_accepted(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER, cluster_key="1 key\n")
    m.is_one_of_three()
    m.write("members", members(1))
    m.write("rows", '/tidemark/uuid/node/2 {"state":"removed","address":"10.0.0.3:1"}\n')
    m.run("status", SURVIVOR + """
from tidemark.node import status
sys.exit(print(status.processes(Node(Pretended())).get("rival")))""")
    assert m.said == "10.0.0.3\n"
    m.run("rejoin", SURVIVOR, fails=True)
    assert "both this machine and 10.0.0.3 have taken over" in m.said and not m.steps()
    m.write("other-is-down", "")
    m.run("rejoin --accept-loss", SURVIVOR, fails=True)
    assert "cannot consent" in m.said and not m.steps()
    os.remove(tmp_path / "other-is-down")
    rows = m.read("rows")
    m.write("rows", rows + "/tidemark-rejoin/uuid/2-3 2\n")
    m.run("rejoin --accept-loss", SURVIVOR, fails=True)
    assert "10.0.0.3 is already rejoining" in m.said and not m.steps()
    m.write("rows", rows)
    assert m.run("rejoin --accept-loss", SURVIVOR, cut=1) and m.has("data/node")
    assert m.steps() == ["etcd: put /tidemark-rejoin/uuid/2-3 3"]
    m.write("members", members(3))
    m.run("rejoin --accept-loss", SURVIVOR)
    assert m.has("data.removed/node") and "node 4" in m.read("data/node")


def test_the_timer_ends_an_interrupted_take_over(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER, recovering="key value\n")
    m.is_one_of_three()
    m.write("page", '{"node":3,"cluster":"uuid","coordinator":{"health":"well","history":"1"}}')
    m.run("status", """
from tidemark.node.etcd_keeping import Keeper
sys.exit(Keeper(Pretended()).keep_once())""")
    assert not m.has("etc/recovering") and "10.0.0.3:7147" in m.read("etc/tidemarkd.yaml")


def test_min_insync_reaches_the_survivor_first(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.write("members", members(1, 2, 3))
    m.write("rows", "".join('/tidemark/uuid/node/%d {"address":"10.0.0.%d:1"}\n' % (n, n + 1)
                            for n in (1, 2)))
    m.run("status", """
from tidemark.node import min_insync
Etcd.answers = lambda _, member: member.host != "10.0.0.2"
min_insync.request = lambda _, number, value: step("request", number, value)
sys.exit(min_insync.offer(Node(Pretended()), 1))""")
    assert m.steps()[-2:] == ["request 2 1", "request 1 1"]


def test_in_a_container_a_command_for_systemd_does_not_ask_for_root(tmp_path):
    m = Machine(tmp_path)
    m.write("page", '{"orchestrated":true}')
    m.run("restart", "os.geteuid = lambda: 10001", fails=True)
    assert "containers.md" in m.said and "as root" not in m.said


def test_rejoin_refuses_with_an_outdated_cluster_key(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER, cluster_key="1 key\n")
    m.is_one_of_three()
    m.write("row", '{"state":"removed"}')
    m.write("rows", "/tidemark-key/uuid/2/3/1 1\n")
    m.run("rejoin", fails=True)
    assert "the cluster key has changed" in m.said and not m.steps()


def test_a_machine_that_was_removed_while_it_was_away_joins_by_its_token(tmp_path):
    """Its own etcd is no more, or takes its certificates no more. What runs waits for that."""
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.is_one_of_three()
    m.runs("tidemarkd")
    m.write("others-row", '{"state":"removed"}')
    m.run(JOIN, "Admin.is_ready = lambda _: False")
    assert m.read("data.removed/node").endswith("node 3\n") and m.has("active.tidemarkd")


@pytest.mark.parametrize("place", ["restored", "data"])
def test_a_backup_begins_a_new_cluster_on_a_machine_of_the_old_one(tmp_path, place):
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.is_one_of_three()
    os.rename(m.folder / "data", m.folder / "data.old")  # as the manual says
    (m.folder / place).mkdir()
    m.write(place + "/node", "format 1\ncluster restored\nnode 1\npartitions 8\n")
    m.run("%s --from %s/%s" % (INIT, tmp_path, place))
    assert m.read("etc/cluster") == "restored\n" and m.has("active.tidemarkd")
    assert "restored" in m.read("data/node") and m.has("data.old/node")


def test_a_recovery_that_is_interrupted_can_be_repeated(tmp_path):
    """No member of the new etcd loses its log. The node learns where that one is."""
    for cut, m in cuts(tmp_path):
        m.put(**MEMBER)
        m.is_one_of_three()
        m.write("members", members(2))
        m.runs("tidemarkd", "tidemark-etcd")
        was_cut = m.run("recover --with 10.0.0.2", cut=cut)
        m.run("recover --with 10.0.0.2")
        assert m.steps()[-1].endswith('/cluster/accept {"etcd":"https://10.0.0.2:7147"}')
        assert m.read("members").count("7147, false") == 2 and "m1, " in m.read("members")
        assert m.has("etcd/data/member/wal") and m.has("enabled.tidemark-etcd")
        if not was_cut:
            return


def test_a_node_that_does_not_run_needs_not_be_told_of_a_new_etcd(tmp_path):
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.is_one_of_three()
    m.write("members", members(2))
    m.run("recover --with 10.0.0.2")
    assert "start it with `ops/node restart`" in m.said and "m1, " in m.read("members")


RECOVER = """
from tidemark.node import recover
recover.reported = nothing
recover.rows_of = lambda *_, **__: [("/tidemark/uuid/part/00000", "{}"),
                                    ("/tidemark/uuid/meta", '{"new":1}')]
def says(self, method, path, body=None):
    if method == "POST":
        write("accepted", "")
        step(path)
    return '{"coordinator":{"health":"%s"}}' % ("well" if os.path.exists("accepted") else "silent")
Admin.text = says
begin = recover.EtcdMember.begin
def begin_empty(self, token):
    write("rows", "")
    begin(self, token)
recover.EtcdMember.begin = begin_empty
"""


def test_a_new_etcd_that_nobody_was_told_of_is_used_when_recover_is_repeated(tmp_path):
    """On a machine that had none: its node does not find it."""
    for cut, m in cuts(tmp_path, 4):
        m.put(**MEMBER)
        m.runs("tidemarkd")
        m.write("rows", "")
        was_cut = m.run("recover", RECOVER, cut)
        if was_cut and not m.has("accepted"):
            m.run("recover", RECOVER)
        assert m.has("accepted") and '/meta {"new":1}' in m.read("rows"), m.said
        if not was_cut:
            assert not m.has("etc/recovering")
            m.run("recover", RECOVER, fails=True)
            assert "etcd is still working" in m.said
            return


DONE = "/tidemark-key/uuid/2/%d/1 1\n"  # node 1 has done this step
SLOW = """
def wait(self, question, seconds):
    if question == "keys:2,1":
        raise SystemExit(1)
Node.wait_until = wait"""
PAGE = '{"node":3,"nodes":[{"id":1,"state":"member"},{"id":3,"state":"member"}]}'


@pytest.mark.parametrize("others, changed", [(3, SLOW), (2, "")], ids=["slow", "first"])
def test_a_new_key_that_is_interrupted_is_not_followed_by_another(tmp_path, others, changed):
    """The others would wait for the end of the first, and this machine for them."""
    m = Machine(tmp_path)
    m.put(**dict(MEMBER, cluster_key="1 old\n"))
    m.runs("tidemarkd")
    m.write("rows", "".join(DONE % step for step in range(1, others + 1)))
    m.write("page", PAGE)
    m.run("rotate-key", changed, fails=True)
    m.write("rows", m.read("rows") + DONE % 3)
    m.run("rotate-key")
    assert m.read("etc/cluster.key").startswith("2 ") and "generation 2" in m.said
    assert "/2/3/3 1" in m.read("rows")
    m.run("rotate-key", fails=True)
    assert m.read("etc/cluster.key").startswith("2 ") and "\n3 " in m.read("etc/cluster.key")


def test_a_report_waits_until_the_node_misses_etcd(tmp_path):
    """Before that it would be refused."""
    m = Machine(tmp_path)
    m.put(**MEMBER)
    m.run("report", """
asked = []
def says(*_):
    asked.append(1)
    return '{"coordinator":{"health":"%s"}}' % ("silent" if len(asked) > 3 else "well")
Admin.text, Node.has_etcd = says, lambda _: False""")
    assert m.said == '{"coordinator":{"health":"silent"}}\n'


def test_a_wait_is_as_long_as_it_should_be_when_the_clock_jumps():
    script = """. ops/lib.sh; tries=0
        comes() { SECONDS=$((SECONDS + 3600)); [ $((++tries)) -eq 3 ]; }
        wait_for 30 comes"""
    subprocess.run(["bash", "-c", script], cwd=ROOT, check=True, timeout=60)


LOSE_ETCD = """
import os, shutil, subprocess, sys
from tidemark import machine, programs
from tidemark.node import etcd_member
from tidemark.certificates import make_missing
from tidemark.machine import Machine, read, write
from tidemark.node.services import Services
machine.ETCD_CLIENT_PORT, machine.ETCD_PEER_PORT = map(int, sys.argv[2:4])
etcd_member.ETCD_CLIENT_PORT, etcd_member.ETCD_PEER_PORT = map(int, sys.argv[2:4])
program = programs.etcd("etcd")
class Started(Services):
    def start(self, _):
        arguments = read(self.machine.tls + "/arguments").split("\\n")
        with open(self.machine.conf + "/log", "a") as log:
            self.process = subprocess.Popen([program, *arguments], stdout=log, stderr=log)
m = Machine(sys.argv[1])
make_missing(m.tls)
write(m.file("cluster"), "uuid\\n")
services = Started(m)
member = etcd_member.EtcdMember(services, "127.0.0.1")
member.begin()
services.process.kill()
services.process.wait()
services.start("")
member.wait_ready()
services.process.kill()
services.process.wait()
shutil.rmtree(member.data)
services.start("")
assert services.process.wait(60) == 1 and not member.has_begun()
"""


def test_an_etcd_that_has_lost_its_disk_creates_no_other(tmp_path):
    """The first one, which had to."""
    r = subprocess.run([sys.executable, "-c", LOSE_ETCD, str(tmp_path), *map(str, free_ports(2))],
                       env=dict(os.environ, PYTHONPATH=os.path.join(ROOT, "ops", "python")),
                       stdout=subprocess.PIPE, text=True, stderr=subprocess.STDOUT, timeout=180)
    assert r.returncode == 0, r.stdout + (tmp_path / "etc/tidemark/log").read_text()[-2000:]


def test_systemd_cannot_start_a_server_on_data_that_is_still_being_moved(tmp_path):
    m = Machine(tmp_path)
    m.put(**ALONE)
    (m.folder / "restored").mkdir()
    m.write("restored/node", "format 1\ncluster restored\nnode 1\npartitions 8\n")
    m.run("init --from %s/restored" % tmp_path, cut=1)
    assert m.steps() == ["systemctl stop tidemarkd"] and m.has("restored/node")
