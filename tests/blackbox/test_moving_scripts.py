"""Sieve scripts come along with ops/import, and back with ops/export; ops/sieve changes them."""
import json
import os
import shutil
import subprocess

import pytest

from lib import dovecots
from lib.managesievec import Sieve, needs_worker, serve
from lib.server import ROOT

pytestmark = [pytest.mark.tidemark_only, needs_worker]

LISTS = 'require ["fileinto"];\nfileinto "Lists";\n'
with_dovecot = pytest.mark.skipif(not dovecots.here(), reason="no Dovecot, or not root")


@pytest.fixture(scope="module")
def node():
    s = serve().start()
    yield s
    assert s.stop() == 0
    s.remove()


@pytest.fixture(scope="module")
def dovecot():
    d = dovecots.Dovecot(location="maildir:~/Maildir", separator=".", prefix="INBOX.").start()
    yield d
    d.stop()


def tool(node, name, *arguments, code=0, stdin=""):
    """What one of ops/ says on stdout, and on stderr."""
    r = subprocess.run([os.path.join(ROOT, "ops", name),
                        "--sieve", "%s:%d" % (node.host, node.ports["sieve"]),
                        "--admin", "%s:%d" % (node.host, node.ports["admin"]), *arguments],
                       input=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                       env=dict(os.environ, IMAP_PASSWORD="pass"), timeout=300)
    assert r.returncode == code, r.stderr
    return r.stdout, r.stderr


def move(node, name, *arguments, code=0):
    out, err = tool(node, name, "--server", "%s:%d" % (node.host, node.ports["imap"]), *arguments,
                    code=code)
    return json.loads(out.splitlines()[-1]), err


def open_scripts(node, name):
    c = Sieve(node.host, node.ports["sieve"])
    assert c.login(name, "pass").ok
    return c


def put(dovecot, user, name, text, *options):
    subprocess.run(["doveadm", "-c", dovecot.config, "sieve", "put", "-u", user, *options, name],
                   input=text.encode(), check=True)


@pytest.mark.slow
@with_dovecot
def test_from_dovecot_and_back(node, dovecot):
    node.admin.add("joe", "pass")
    node.admin.checked("PUT", "/accounts/joe/names", {"names": "/"})  # others than there
    source = "dovecot:" + dovecot.config
    put(dovecot, "joe", "Grüße", LISTS, "-a")
    put(dovecot, "joe", "other", 'require "fileinto"; fileinto "INBOX.Lists.Old";\n')
    result, _ = move(node, "import", "--from", source, "joe")
    assert (result["scripts"], result["problems"]) == (2, [])
    c = open_scripts(node, "joe")
    assert sorted(c.scripts()) == ["Grüße*", "other"]
    assert c.okay("GETSCRIPT", "Grüße").lines == [[LISTS.encode()]]
    assert c.okay("GETSCRIPT", "other").lines == [[b'require "fileinto"; fileinto "Lists/Old";\n']]
    assert move(node, "import", "--from", source, "--check", "joe")[0]["problems"] == []

    put(dovecot, "joe", "other", "stop;\n", "-a")
    dovecot.doveadm("sieve", "delete", "-u", "joe", "Grüße")
    move(node, "import", "--from", source, "joe")
    assert c.scripts() == ["other*"]
    assert c.okay("GETSCRIPT", "other").lines == [[b"stop;\n"]]

    home = os.path.join(dovecot.dir, "mail", "back")
    os.mkdir(home)
    shutil.chown(home, "mail", "mail")
    names = os.path.join(dovecot.dir, "names")
    with open(names, "w") as f:
        f.write("joe,back\n")
    move(node, "export", "--to", "maildir:%s/mail/%%u/Maildir" % dovecot.dir, "--list", names)
    assert dovecot.doveadm("-f", "tab", "sieve", "list", "-u", "back").split() == [
        "script", "active", "other", "ACTIVE"]


@pytest.mark.slow
@with_dovecot
def test_names_are_those_that_programs_know(node, dovecot):
    """Unless somebody has said otherwise for the account."""
    node.admin.add("kay", "pass")
    page, source = "/accounts/kay/names", ("--from", "dovecot:" + dovecot.config, "kay")
    text = 'require "fileinto"; fileinto "INBOX.Lists.Old";\n'
    put(dovecot, "kay", "mine", text)
    names = lambda: node.admin.checked("GET", page)["names"]  # noqa: E731
    result, said = move(node, "import", "--check", *source, code=1)
    assert result["problems"] == ["kay"] and "tidemark account names kay INBOX." in said
    assert "INBOX.Lists.Old" in move(node, "import", *source)[1] and names() == "INBOX."
    assert open_scripts(node, "kay").okay("GETSCRIPT", "mine").lines == [[text.encode()]]
    node.admin.checked("PUT", page, {"names": "/"})
    assert move(node, "import", *source)[0]["problems"] == [] and names() == "/"
    assert open_scripts(node, "kay").okay("GETSCRIPT", "mine").lines == [
        [text.replace("INBOX.Lists.Old", "Lists/Old").encode()]]


@pytest.mark.slow
@with_dovecot
def test_the_one_script_that_nobody_managed(node, dovecot):
    node.admin.add("ann", "pass")
    home = os.path.join(dovecot.dir, "mail", "ann")
    os.mkdir(home)
    with open(os.path.join(home, ".dovecot.sieve"), "w") as f:
        f.write(LISTS)
    for path in (home, os.path.join(home, ".dovecot.sieve")):
        shutil.chown(path, "mail", "mail")
    move(node, "import", "--from", "dovecot:" + dovecot.config, "ann")
    assert open_scripts(node, "ann").scripts() == ["dovecot*"]


def test_from_another_server(node, tmp_path):
    """By ManageSieve, with the name and the password that IMAP has."""
    node.admin.add("old", "pass")
    node.admin.add("new", "pass")
    c = open_scripts(node, "old")
    assert c.okay("PUTSCRIPT", "a", LISTS) and c.okay("SETACTIVE", "a")
    (tmp_path / "list").write_text("new,old\n")
    move(node, "import", "--from", "%s:%d" % (node.host, node.ports["imap"]),
         "--old-sieve", "%s:%d" % (node.host, node.ports["sieve"]), "--list", tmp_path / "list")
    assert open_scripts(node, "new").scripts() == ["a*"]


@pytest.mark.slow
def test_for_somebody_else(node):
    node.admin.add("jim", "pass")
    tool(node, "sieve", "put", "jim", "a", stdin=LISTS)
    assert "line 1" in tool(node, "sieve", "put", "jim", "a", stdin="nonsense;", code=2)[1]
    tool(node, "sieve", "activate", "jim", "a")
    assert tool(node, "sieve", "list", "jim")[0] == "a *\n"


def test_the_warning_of_an_upload_is_shown(node, tmp_path):
    for name in "many", "moved":
        node.admin.add(name, "pass")
    script = 'require "include"; include "absent";'
    assert "absent" in tool(node, "sieve", "put", "many", "a", stdin=script)[1]
    (tmp_path / "list").write_text("moved,many\n")
    _, said = move(node, "import", "--from", "%s:%d" % (node.host, node.ports["imap"]),
                   "--old-sieve", "%s:%d" % (node.host, node.ports["sieve"]),
                   "--list", tmp_path / "list")
    assert "Sieve script a: " in said and "absent" in said


@pytest.mark.slow
def test_the_rest_for_somebody_else(node):
    node.admin.add("tom", "pass")
    tool(node, "sieve", "put", "tom", "a", stdin=LISTS)
    assert tool(node, "sieve", "get", "tom", "a")[0] == LISTS
    tool(node, "sieve", "activate", "tom", "a")
    assert "active" in tool(node, "sieve", "delete", "tom", "a", code=2)[1]
    tool(node, "sieve", "activate", "tom", "")
    tool(node, "sieve", "delete", "tom", "a")
    tool(node, "sieve", "--", "put", "tom", "-rf", stdin=LISTS)
    assert tool(node, "sieve", "get", "tom", "--", "-rf")[0] == LISTS
    tool(node, "sieve", "delete", "--", "tom", "-rf")
    assert tool(node, "sieve", "list", "tom")[0] == ""
