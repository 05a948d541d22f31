"""The table of commands (ops/python/tidemark/cli): released spellings, help, completion, JSON."""
import json
import os
import re
import subprocess
import sys

import pytest

from lib.server import ROOT, binary
from tidemark.cli import help
from tidemark.cli.__main__ import completions, execute
from tidemark.cli.parser import find_option, parse, run
from tidemark.cli.table import commands, function_of, load

pytestmark = pytest.mark.tidemark_only

RELEASED = os.path.join(os.path.dirname(__file__), "released_commands.txt")


def tidemark(*arguments):
    done = subprocess.run([os.path.join(ROOT, "ops", "tidemark"), *map(str, arguments)],
                          capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_released_verbs_options_and_abbreviations_remain():
    with open(RELEASED) as f:
        lines = [line.split(":") for line in f if not line.startswith("#")]
    assert len(lines) > 100
    for call, spellings in lines:
        name, _, word = call.partition(" ")
        command = load(name)
        verb = command.verb(word)
        assert verb, call
        for spelling in spellings.split():
            short, rest, equals = re.fullmatch(r"([a-z-]+)(?:\[(.*)\])?(=?)", spelling).groups("")
            for length in range(len(rest) + 1):
                option = find_option(command, command.options_of(verb), short + rest[:length])
                assert option, (call, spelling)
                assert (option.name, bool(option.value)) == (short + rest, bool(equals)), call


@pytest.mark.parametrize("names, without_arguments, unknown_option", [
    ("account alias check cluster domain mta node offsite", 1, 1),
    ("bench export import restore sieve trace undelete verify", 1, 2),
    ("cold token", 2, 2), ("run status stop", None, 1), ("backup scrub", None, 2)])
def test_released_exit_codes_of_wrong_calls(names, without_arguments, unknown_option):
    for command in map(load, names.split()):
        verb = command.verbs[-1].name.split()
        assert run(command, [*verb, "--frob"]) == unknown_option, command.name
        assert without_arguments is None or run(command, []) == without_arguments, command.name


def test_every_row_has_a_script_a_function_and_help():
    for name, command in commands().items():
        assert os.access(os.path.join(ROOT, "ops", name), os.X_OK)
        assert not command.around or callable(function_of(command.around))
        for verb in command.verbs:
            assert callable(function_of(verb.run))
            text = help.help_text(command, verb)
            assert all(o.name in text for o in command.options_of(verb).values() if o.help)


def test_the_help_of_a_verb_covers_only_that_verb():
    text = tidemark("account", "quota", "--help")
    assert "--storage SIZE" in text and "--hash" not in text and text.count("\n") < 40
    assert tidemark("help", "account", "quota") == text


def test_help_is_a_name_after_two_hyphens(capsys):
    assert execute(load("account"), ["show", "--", "joe", "-h"]) == 1
    assert "unexpected argument '-h'" in capsys.readouterr().err


def test_completion():
    assert {"account", "help"} <= set(completions([]))
    assert "quota" in completions(["account"])
    assert "--storage" in completions(["account", "quota", "joe"])
    assert "--hash" not in completions(["account", "quota", "joe"])
    assert completions(["account", "quota", "--token"]) == []


def test_forms_of_a_command_line():
    given = parse(load("account"), ["--admin", "a:1", "quota", "--messages=5", "--", "-x"])
    assert (given.verb, given.admin, given.messages, given.name) == ("quota", "a:1", 5, "-x")
    assert parse(load("trace"), ["joe", "--folder", "-rf"]).folder == "-rf"
    assert parse(load("cold"), ["status", "--json"]).json


def test_tokens_as_json(tmp_path, capsys):
    def token(*arguments):
        assert run(load("token"), [*arguments, "--json", "--data", str(tmp_path)]) == 0
        return json.loads(capsys.readouterr().out)

    for spelling in "delete", "remove":
        assert token("add", "robot", "read")["token"]
        assert token("list") == {"tokens": [{"name": "robot", "rights": "read", "stored": "file"}]}
        assert token(spelling, "robot") == {"name": "robot", "done": "deleted"}
    assert token("list") == {"tokens": []}


def test_reports_as_json(server):
    at = "--admin", "%s:%d" % (server.host, server.ports["admin"])
    assert json.loads(tidemark("scrub", "--json", *at))["nodes"]
    assert json.loads(tidemark("token", "list", "--json", *at)) == {"tokens": []}


def test_the_servers_manual_page(tmp_path):
    subprocess.run([sys.executable, os.path.join(ROOT, "ops", "install.d", "manual.py"),
                    os.path.join(ROOT, "ops", "tidemark"), binary(), tmp_path], check=True)
    page = (tmp_path / "man8" / "tidemarkd.8").read_text().replace("\\-", "-")
    assert {"SIGNALS", "EXIT STATUS", "FILES"} <= set(re.findall(r"^\.SH (.*)", page, re.M))
    assert ".B tidemarkd --config FILE [--check]\nrun the server" in page
    assert "SECONDS [--only PARTITION [--last-entry N]]\nused by" in page


def test_status_reports_errors_under_its_own_name(tmp_path):
    done = subprocess.run([os.path.join(ROOT, "ops", "tidemark"), "status", "--dir", tmp_path],
                          capture_output=True, text=True, timeout=300)
    assert done.returncode == 1 and "tidemark status: there is no cluster" in done.stderr
