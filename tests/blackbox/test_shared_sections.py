"""A node that joins behaves like the others, whatever the defaults of a new configuration are."""
import os
import shutil

import pytest

from lib.server import binary
from tidemark.machine import Machine
from tidemark.messages import Trouble
from tidemark.node.shared_sections import SECTIONS_FILE, adopt_sections, offer_sections

pytestmark = pytest.mark.tidemark_only

OPTIONS = ("auth.min-password-length", "auth.reject-weak-passwords", "sieve.enabled",
           "sending.relay", "sending.limit-smtp", "console.require-second-factor")
CONSOLE = 'console: {listen: "127.0.0.1:1081", require-second-factor: [%s]}\n'


def invited(tmp_path, sections):
    first, second = Machine(str(tmp_path / "1")), Machine(str(tmp_path / "2"))
    for machine in first, second:
        os.makedirs(machine.conf)
        machine.config.program = binary()
    first.config.replace("data: /srv/mail\n" + sections)
    second.config.begin("/srv/mail")
    offer_sections(first)
    shutil.copy(first.file(SECTIONS_FILE), second.conf)
    return first, second


@pytest.mark.parametrize("sections", [
    "", "auth:\n  min-password-length: 12\n\n# Filters\nsieve: {enabled: false}\n" +
    CONSOLE % "support"])
def test_the_settings_of_the_cluster_replace_the_generated_ones(tmp_path, sections):
    first, second = invited(tmp_path, sections)
    adopt_sections(second)
    assert [second.config.value(o) for o in OPTIONS] == [first.config.value(o) for o in OPTIONS]
    assert second.config.value("limits.commands") == "2000" and not second.config.listens("console")
    assert "# Per account" in second.config.text()


def test_a_console_with_other_rules_is_reported(tmp_path, capsys):
    _, second = invited(tmp_path, CONSOLE % "support")
    second.config.add(CONSOLE % "")
    adopt_sections(second)
    assert "differs from the cluster's" in capsys.readouterr().err


def test_global_scripts_must_be_copied_first(tmp_path):
    _, second = invited(tmp_path, "sieve: {enabled: true, before: %s/spam.sieve}\n" % tmp_path)
    with pytest.raises(Trouble, match="spam.sieve"):
        adopt_sections(second)
