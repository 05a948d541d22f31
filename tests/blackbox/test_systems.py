"""How the scripts and the server adapt to the system: its package manager, and its CPU limits."""
import os
import shutil
import subprocess

import pytest

from lib.server import ROOT, Server
from tidemark.cores import allowed_cores

pytestmark = pytest.mark.tidemark_only
TOOLS = ("awk basename bash cat chmod cp dirname env grep id ln mkdir mktemp mv rm sed sleep tail "
         "tee").split()


@pytest.fixture
def system(tmp_path):
    """Returns a function that runs shell code with lib.sh, a few tools and the given scripts."""
    (tmp_path / "bin").mkdir()
    for name in TOOLS:
        (tmp_path / "bin" / name).symlink_to(shutil.which(name))

    def run(code, **scripts):
        for name, text in {"sudo": 'exec "$@"', **scripts}.items():
            script = tmp_path / "bin" / name.replace("_", "-")
            script.write_text("#!/bin/bash\n" + text)
            script.chmod(0o755)
        return subprocess.run(["bash", "-c", '. "$0/ops/lib.sh"; ' + code, ROOT], cwd=tmp_path,
                              env={"PATH": str(tmp_path / "bin"), "DPKG_ROOT": str(tmp_path)},
                              capture_output=True, text=True, timeout=60)
    return run


def test_without_apt_missing_dependencies_are_listed(system):
    r = system("start run")
    assert r.returncode == 1 and "python3 is missing" in r.stderr
    present = dict.fromkeys(("cc", "cmake", "protoc_c", "openssl", "curl", "python3"), "")
    r = system("install_packages build", pkg_config='[ "$2" != rocksdb ]', **present)
    assert r.returncode == 1
    assert [line.split()[0] for line in r.stderr.splitlines()[1:]] == ["ninja", "rocksdb.pc"]
    r = system("install_packages build", pkg_config="", ninja="")
    assert (r.returncode, r.stderr) == (0, "")


@pytest.mark.parametrize("old, package", [("cc", "gcc_impl_linux-"), ("cmake", "cmake=4.4")])
def test_only_a_tool_that_is_too_old_is_downloaded(system, tmp_path, old, package):
    code = "PATH=$PWD/bin TOOLCHAIN=$PWD/toolchain; need_toolchain"
    r = system(code, **{"cc": "", "cmake": "", old: "exit 1"})
    assert r.returncode == 1 and "needs GCC 16 and CMake 4.4" in r.stderr
    r = system(code, micromamba='echo "$@" >>calls; exit 1')
    assert r.returncode == 1 and "micromamba could not install " + package in r.stderr
    assert len((tmp_path / "calls").read_text().splitlines()) == 1


@pytest.mark.parametrize("code", [0, 1])
def test_installed_packages_leave_no_service(system, tmp_path, code):
    wants, protocols = "etc/systemd/system/multi-user.target.wants", "usr/share/dovecot/protocols.d"
    for folder in (wants, protocols, "etc/rc2.d", "usr/sbin"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / wants / "ssh.service").touch()
    apt = """[[ $* == *" install "* ]] || exit 0
        usr/sbin/policy-rc.d dovecot start; echo $? >policy
        ln -s /nowhere %s/dovecot.service; : >%s/imapd.protocol; : >etc/rc2.d/S01dovecot
        exit %d""" % (wants, protocols, code)
    assert system("install_packages test", apt_get=apt, dpkg_query="").returncode == code
    assert (tmp_path / "policy").read_text() == "101\n"
    assert [os.listdir(tmp_path / f) for f in (wants, protocols, "etc/rc2.d", "usr/sbin")] == [
        ["ssh.service"], [], ["K01dovecot"], []]


@pytest.mark.parametrize("candidate, is_installed", [("1.0", True), ("(none)", False)])
def test_a_package_that_the_release_lacks_is_optional(system, tmp_path, candidate, is_installed):
    """As on a fresh machine, apt knows no package before its update."""
    (tmp_path / "usr/sbin").mkdir(parents=True)
    done = system("install_packages test", dpkg_query="", apt_get='echo "$@" >>calls',
                  apt_cache='[ ! -e calls ] || echo "Candidate: %s"' % candidate)
    calls = (tmp_path / "calls").read_text()
    assert done.returncode == 0 and " python3-pytest " in calls, done.stderr
    assert ("chromium-headless-shell" in calls) == is_installed


def test_on_a_mac_the_start_points_to_the_container():
    done = subprocess.run([ROOT + "/ops/run", "--data", "/dev/null/x"], capture_output=True,
                          text=True, env=dict(os.environ, OSTYPE="darwin24"))
    assert done.returncode == 1 and "needs Linux" in done.stderr and "containers.md" in done.stderr


def test_a_downloaded_package_follows_apt(system, tmp_path):
    def refresh(version, download=": >x.deb"):
        r = system("refresh_package x out", dpkg_query="", apt_get=download,
                   apt_cache="echo Candidate: " + version,
                   dpkg_deb='[ $1 = -f ] && echo %s || { mkdir x; echo %s >x/program; }' %
                   (version, version))
        assert r.returncode == 0
        return (tmp_path / "out/program").read_text().strip(), "downloading" in r.stderr
    assert [refresh("1"), refresh("1"), refresh("2"), refresh("3", "exit 1")] == [
        ("1", True), ("1", False), ("2", True), ("2", True)]


def test_a_trial_cluster_follows_the_cpu_quota(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "sched_getaffinity", lambda _pid: range(64))
    assert allowed_cores(tmp_path) == 64
    for path, text in (("proc/self/cgroup", "0::/a/b\n"), ("sys/fs/cgroup/a/b/cpu.max", "max 100"),
                       ("sys/fs/cgroup/a/cpu.max", "150 100")):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text)
    assert allowed_cores(tmp_path) == 2


class OnOneCore(Server):
    def command(self):
        return ["taskset", "-c", str(min(os.sched_getaffinity(0))), *super().command()]


def test_threads_follow_the_allowed_cores():
    s = OnOneCore(loops="0").start()
    try:
        tasks = "/proc/%d/task/" % s.process.pid
        names = [open(tasks + task + "/comm").read() for task in os.listdir(tasks)]
    finally:
        s.stop()
        s.remove()
    assert [sum(name.startswith(kind) for name in names) for kind in ("loop", "reader")] == [1, 1]
