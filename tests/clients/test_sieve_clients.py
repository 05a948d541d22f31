"""Programs with which people edit their Sieve scripts: sieve-connect, and Roundcube with its plugin
managesieve."""
import json
import os
import types

import pytest

from lib import imapc
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import Sieve, needs_worker, serve
from programs import left, need, run
from roundcube import Person, Webmail, open_browser

pytestmark = [pytest.mark.tidemark_only, pytest.mark.slow, needs_worker]

LISTS = 'require ["fileinto"];\nfileinto "Lists";\n'
ROUNDCUBE = "/usr/share/roundcube"
PLUGIN = ROUNDCUBE + "/plugins/managesieve/lib/Roundcube"

# Roundcube's own class, as its plugin uses it.
PHP = """<?php
define('INSTALL_PATH', '/var/lib/roundcube/');
set_include_path('%(roundcube)s/program/lib' . PATH_SEPARATOR . get_include_path());
require_once 'Net/Sieve.php';
require_once 'Roundcube/bootstrap.php';
require_once '%(plugin)s/rcube_sieve.php';
require_once '%(plugin)s/rcube_sieve_script.php';
function say($x) { echo 'said ', json_encode($x), "\\n"; }  // beside PHP's warnings

$tls = ['ssl' => ['verify_peer' => false, 'verify_peer_name' => false]];
$s = new rcube_sieve('joe', 'pass', '127.0.0.1', %(port)d, null, true, [], false, null, null, $tls);
say($s->error());
$s->script = new rcube_sieve_script('', []);
$s->script->add_rule([
    'type' => 'if', 'join' => false, 'name' => 'lists', 'disabled' => false,
    'tests' => [['test' => 'header', 'not' => false, 'arg1' => 'subject', 'arg2' => '[list]',
                 'type' => 'contains']],
    'actions' => [['type' => 'fileinto', 'target' => 'Lists']]]);
say([$s->save('roundcube'), $s->activate('roundcube'), $s->copy('copy', 'roundcube')]);
say([$s->get_active(), $s->load('copy'), count($s->script->content)]);
say([$s->save_script('bad', "keep;\\nnonsense;\\nkeep;\\nmore;\\n"),
     array_column($s->get_error_lines(), 'line')]);
say([$s->deactivate(), $s->remove('copy'), $s->get_scripts()]);
"""


@pytest.fixture(scope="module")
def node():
    s = serve().start()
    s.admin.add("joe", "pass")
    yield s
    assert s.stop() == 0
    s.remove()


def test_sieve_connect(node, tmp_path):
    need("sieve-connect")
    script, back = tmp_path / "a.sieve", tmp_path / "back.sieve"
    script.write_text(LISTS)
    (tmp_path / "password").write_text("pass\n")

    def call(*arguments, check=True):
        with open(tmp_path / "password") as f:
            return run("sieve-connect", "-s", node.host, "-p", node.ports["sieve"], "-u", "joe",
                       "--notlsverify", "--passwordfd", f.fileno(), *arguments, check=check,
                       pass_fds=[f.fileno()]).decode()

    call("--upload", "--localsieve", script, "--remotesieve", "mine")
    call("--activate", "--remotesieve", "mine")
    assert '"mine" ACTIVE' in call("--list")
    call("--download", "--remotesieve", "mine", "--localsieve", back)
    assert back.read_text() == LISTS
    script.write_text("keep;\nnonsense;\n")
    refused = call("--upload", "--localsieve", script, "--remotesieve", "mine", check=False)
    assert "line 2" in refused
    call("--deactivate")
    call("--delete", "--remotesieve", "mine")
    assert "mine" not in call("--list")


def test_what_roundcube_says(node, tmp_path):
    need("php")
    if not os.path.exists(PLUGIN) or not os.path.exists("/usr/share/php/Net/Sieve.php"):
        pytest.skip("roundcube-plugins or php-net-sieve is not installed")
    (tmp_path / "test.php").write_text(PHP % {"roundcube": ROUNDCUBE, "plugin": PLUGIN,
                                              "port": node.ports["sieve"]})
    said = [json.loads(line[5:]) for line in run("php", tmp_path / "test.php").splitlines()
            if line.startswith(b"said ")]
    assert said == [False, [True, True, True], ["roundcube", True, 1], [False, ["2", "4"]],
                    [True, True, ["roundcube"]]]
    c = Sieve(node.host, node.ports["sieve"])
    assert c.login("joe", "pass").ok
    (text,), = c.okay("GETSCRIPT", "roundcube").lines
    assert b'fileinto "Lists"' in text


@pytest.fixture
def ann(node, tmp_path):
    """Somebody at Roundcube."""
    node.admin.add("ann", "pass")
    webmail = Webmail(tmp_path, node.host, node.ports["imap"], node.ports["sieve"])
    browser = open_browser()
    yield Person(browser, webmail, types.SimpleNamespace(name="ann", password="pass"))
    browser.quit()
    webmail.stop()


def test_a_filter_made_in_roundcube_sorts_mail(node, ann):
    c = imapc.Client(node.host, node.ports["imap"])
    c.login("ann", "pass")
    c.okay("CREATE News")
    c.okay("SUBSCRIBE News")
    ann.add_filter("newsletters", "[news]", "News")
    with Lmtp(node.host, node.ports["lmtp"]) as lmtp:
        lmtp.lhlo()
        for subject in "[news] of today", "lunch":
            lmtp.deliver(["ann"], simple_mail(subject=subject))
    assert (left(c, "News"), left(c, "INBOX")) == (1, 1)
