"""What is said to ops/node, and what it answers to a wrong call: one line, and 1."""
import io
import os
import socket
import subprocess

import pytest

from lib.server import ROOT, binary
from tidemark.cli.parser import parse
from tidemark.cli.table import load
from tidemark.configuration import Configuration
from tidemark.messages import Trouble, Usage
from tidemark.node import jmap
from tidemark.node.verbs import said_of
from tidemark.options import Display

pytestmark = pytest.mark.tidemark_only


def said_to_node(arguments):
    return said_of(parse(load("node"), arguments))


def test_what_is_said():
    said = said_to_node("init --domain a.org --domain b.org --from /srv/mail/ --restored".split())
    assert (said.domains, said.from_data, said.is_backup) == (["a.org", "b.org"], "/srv/mail", True)
    assert (said.partitions, said.admin, said.advertise) == (256, "127.0.0.1:1080", "")
    said = said_to_node("join TOKEN --advertise [fd00::1] --zone r1".split())
    assert (said.token, said.advertise, said.zone) == ("TOKEN", "[fd00::1]", "r1")
    said = said_to_node("recover --accept-loss 2.json --with 10.0.0.2 3.json".split())
    assert said.accept_loss and said.reports == ["2.json", "3.json"]
    assert said_to_node(["status", "--json", "--html", "x", "--seconds", "3"]).display == Display(
        quiet=True, html="x", seconds=3)
    assert said_to_node(["remove", "--lost", "7"]).lost == 7
    assert said_to_node(["lock-out", "3"]).stolen == 3


@pytest.mark.parametrize("call, why", [
    ("statsu", "unknown command 'statsu'; did you mean status?"),
    ("status --frob", "status: unknown option '--frob'"),
    ("token --advertise a", "--advertise is valid only with init and join"),
    ("join one two", "unexpected argument 'two'; join takes TOKEN"),
    ("join --advertise", "--advertise needs a value"),
    ("join --advertise a/b",
     "--advertise: 'a/b' is not an IP address or host name (put IPv6 addresses in brackets)"),
    ("init --domain a@b", "--domain: 'a@b' is not a valid domain name"),
    ("init --partitions 0", "--partitions: '0' is not a number from 1 to 99999"),
    ("join --jmap on", "--jmap: 'on' is not https, proxy or off"),
    ("remove --lost x", "--lost: 'x' is not a number from 1 to 99999"),
    ("lock-out x", "'x' is not the ID of a node"),
    ("restart --admin x", "--admin: 'x' is not HOST:PORT or https://HOST:PORT"),
])
def test_a_wrong_call_is_explained(call, why, monkeypatch):
    monkeypatch.setenv("ME", "ops/node")
    with pytest.raises(Usage) as e:
        said_to_node(call.split())
    assert str(e.value) == why + " (see ops/node --help)"


def test_a_wrong_call_ends_with_one_line():
    r = subprocess.run([os.path.join(ROOT, "ops/node"), "drain", "--frob"], capture_output=True,
                       text=True, timeout=60)
    assert (r.returncode, r.stdout) == (1, "")
    assert r.stderr == "ops/node: drain: unknown option '--frob' (see ops/node --help)\n"


@pytest.fixture
def chosen(tmp_path, monkeypatch):
    """chosen(options, typed): what a new machine says of its JMAP."""
    def choose(options, typed=None):
        config = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
        for stream in ("stdin", "stderr"):
            fake = io.StringIO(typed)
            fake.isatty = lambda: typed is not None
            monkeypatch.setattr("sys." + stream, fake)
        said = said_to_node(["init", *options.split()])
        jmap.choose(config, said)
        config.begin(str(tmp_path))
        jmap.configure(config, said)
        return jmap.explained(config, "mail.example.org", "the manual")
    return choose


@pytest.mark.parametrize("options, typed, told", [
    ("", None, "off;"),
    ("", "\n", "off;"),
    ("--jmap off", "https\n", "off;"),
    ("", "yes\nhttps\n", "https://mail.example.org/.well-known/jmap"),
    ("--jmap https --jmap-port 8443", None, "https://mail.example.org:8443/.well-known/jmap"),
    ("--jmap proxy", None, "at http://127.0.0.1:8080,"),
])
def test_jmap_is_off_until_it_is_chosen(chosen, monkeypatch, options, typed, told):
    monkeypatch.setattr(jmap, "is_taken", lambda *_: False)
    assert chosen(options, typed).startswith(told)


def test_a_new_configuration_enables_the_client_workarounds(chosen, monkeypatch, tmp_path):
    monkeypatch.setattr(jmap, "is_taken", lambda *_: False)
    chosen("--jmap proxy")
    config = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    assert config.value("jmap.client-workarounds") == "true"
    assert config.value("push.enabled") == "true"


@pytest.mark.parametrize("way", ("https", "proxy"))
def test_a_port_for_jmap_that_is_taken(chosen, tmp_path, way):
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        with pytest.raises(Trouble, match="port %d is in use by another program" % port):
            chosen("--jmap %s --jmap-port %d" % (way, port))
    assert not list(tmp_path.iterdir())


def test_a_new_configuration_has_the_better_defaults(tmp_path):
    config = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    config.begin(str(tmp_path))
    assert [config.value(option) for option in (
        "limits.command-length", "quota-warnings.percent", "users.follow-userdb",
        "sieve.vacation-sender", "limits.idle-notice")] == [
            "2M", '["80", "95"]', "true", "empty", "2m"]
