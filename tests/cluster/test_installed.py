"""The same work from a clone and from an installed copy, in folders with blanks in their names."""
import imaplib
import json
import os
import shutil
import smtplib
import subprocess

import pytest

from lib.clusters import ROOT
from lib.ports import free_ports
from lib.server import binary
from lib.variants import slow

BUILD = os.path.dirname(binary())
HOOKS = ("TIDEMARKD", "TIDEMARK_CALLED")


def run(*command, text=None, **env):
    """What it printed. Nothing of this checkout is in its environment."""
    clean = {k: v for k, v in os.environ.items() if k not in HOOKS}
    r = subprocess.run([str(c) for c in command], input=text, stdout=subprocess.PIPE, cwd="/",
                       stderr=subprocess.PIPE, text=True, env=dict(clean, **env), timeout=300)
    assert r.returncode == 0, r.stderr[-3000:]
    return r


def cloned(top):
    """By a local address; the program is not built again."""
    run("git", "clone", "-q", "--depth", "1", "file://" + ROOT, top / "a clone")
    return [top / "a clone" / "ops" / "tidemark"], {"TIDEMARKD": binary()}


def installed(top):
    if not os.path.exists(os.path.join(BUILD, "bench")):
        pytest.skip("the load generator is not built")
    run("cmake", "--install", BUILD, "--prefix", top / "a prefix")
    return [top / "a prefix" / "bin" / "tidemark"], {"HOME": str(top)}


@pytest.mark.ci
@pytest.mark.parametrize("get", [cloned, *slow(installed)])
def test_the_main_job(tmp_path, get):
    tidemark, env = get(tmp_path)
    ports = dict(zip(("imap", "imaps", "lmtp", "admin"), free_ports(4)))
    data = tmp_path / "my mail"
    said = run(*tidemark, "run", "--detach", "--data", data, "--account", "joe", text="secret\n",
               *[x for k, v in ports.items() for x in ("--" + k, v)], **env)
    try:
        assert json.loads(said.stdout.splitlines()[-1])["data"] == str(data)
        run(*tidemark, "account", "add", "ann", "--admin", "127.0.0.1:%d" % ports["admin"],
            text="other\n", **env)
        with smtplib.LMTP("127.0.0.1", ports["lmtp"]) as lmtp:
            lmtp.sendmail("a@example.org", ["joe@example.org"], b"Subject: first\r\n\r\nHello\r\n")
        with imaplib.IMAP4("127.0.0.1", ports["imap"]) as box:
            box.login("joe", "secret")
            assert box.select() == ("OK", [b"1"])
            assert b"Subject: first" in box.fetch("1", "(BODY[HEADER])")[1][0][1]
        (tmp_path / "accounts.csv").write_text("ann,joe,secret\n")
        moved = run(*tidemark, "import", "--from", "127.0.0.1:%d" % ports["imap"],
                    "--list", tmp_path / "accounts.csv", "--server", "127.0.0.1:%d" % ports["imap"],
                    "--admin", "127.0.0.1:%d" % ports["admin"], IMAP_PASSWORD="", **env)
        assert json.loads(moved.stdout)["added"] == 1
        verdict = run(*tidemark, "verify", "--server", "127.0.0.1:%d" % ports["imap"], "--user",
                      "ann", "--seconds", 1, "--clients", 2, IMAP_PASSWORD="other", **env)
        assert json.loads(verdict.stdout.splitlines()[-1])["ok"]
    finally:
        run(*tidemark, "stop", "--data", data, **env)
    assert json.loads(run(*tidemark, "check", "--data", data, **env).stdout)["consistent"]


@pytest.mark.ci
def test_an_installed_copy_is_whole(tmp_path):
    """Every command has a manual page, is completed by the shell, and names itself as called."""
    tidemark, env = installed(tmp_path)
    top = tmp_path / "a prefix"
    env["PATH"] = "%s:%s" % (top / "bin", os.environ["PATH"])
    commands = run("tidemark", "--complete", **env).stdout.split()
    assert {"account", "node", "verify", "bench", "cluster", "run", "import", "export"} \
        <= set(commands)
    assert not {"test", "package"} & set(commands)  # those need the source
    commands.remove("help")
    for name in commands:
        assert "usage: tidemark %s" % name in run("tidemark", name, "--help", **env).stdout
        page = top / "share" / "man" / "man1" / ("tidemark-%s.1" % name)
        assert "tidemark %s" % name in page.read_text()
    for name in ("alerts.yml", "alertmanager.yml", "dashboard.json"):
        assert (top / "lib/tidemark/ops/monitoring" / name).exists()
    assert "imap.listen" in (top / "share/man/man5/tidemarkd.yaml.5").read_text()
    script = """. "$0"; COMP_WORDS=(tidemark account quo); COMP_CWORD=2; _tidemark
        echo "${COMPREPLY[@]}" """
    complete = top / "share/bash-completion/completions/tidemark"
    assert run("bash", "-c", script, complete, **env).stdout == "quota\n"


def test_a_new_script_is_a_command(tmp_path):
    """Without a change elsewhere: its head is its help."""
    shutil.copytree(os.path.join(ROOT, "ops"), tmp_path / "ops")
    (tmp_path / "ops" / "greet").write_text("""#!/bin/bash
# ops/greet: say hello. Nothing else.
#
# usage: ops/greet NAME
ME=ops/greet
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
help_if_asked "$@"
[ $# -eq 1 ] || usage "NAME is missing"
say "hello $1; ops/greet can do no more"
""")
    (tmp_path / "ops" / "greet").chmod(0o755)
    env = {"PATH": "%s:%s" % (tmp_path / "ops", os.environ["PATH"])}
    assert "  greet     say hello\n" in run("tidemark", "help", **env).stdout
    assert "usage: tidemark greet NAME" in run("tidemark", "help", "greet", **env).stdout
    assert run("tidemark", "greet", "joe", **env).stderr == (
        "tidemark greet: hello joe; tidemark greet can do no more\n")
    assert run(tmp_path / "ops" / "greet", "joe").stderr == (
        "ops/greet: hello joe; ops/greet can do no more\n")
