"""A node that joins behaves like the others, whatever the defaults of a new configuration are."""
import os
import re
import shutil

import pytest

from lib.server import binary
from tidemark.machine import Machine, read, write
from tidemark.messages import Trouble
from tidemark.node.equal_options import adopt_options
from tidemark.node.shared_sections import SECTIONS_FILE, adopt_sections, offer_sections, shared_text

pytestmark = pytest.mark.tidemark_only

OPTIONS = ("auth.min-password-length", "auth.reject-weak-passwords", "auth.mechanisms",
           "sieve.enabled", "sending.relay", "sending.limit-smtp", "console.require-second-factor")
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


def adopt(machine):
    adopt_sections(machine)
    adopt_options(machine.config, read(machine.file(SECTIONS_FILE)))


@pytest.mark.parametrize("sections", ["", """lmtp:
  domains: [a.example, b.example]
  recipients: whole-address
  delimiter: "-+"
accounts: {folders: [Sent, "Entwürfe #1"], names: ., deleted-folder: "[Old]", keep-trash: 30d}
quota: {storage: 5G, messages: 9000}
quota-warnings: {percent: 90}
limits: {message-size: 10M}
sharing: {with: nobody}
"""], ids=["defaults", "edited"])
def test_only_options_that_may_differ_do_so_after_a_join(tmp_path, sections):
    first, second = invited(tmp_path, sections)
    write(str(tmp_path / "key"), "1 %s\n" % os.urandom(32).hex(), 0o600)
    for machine in first, second:
        machine.config.add("cluster:\n  etcd: http://127.0.0.1:1\n  etcd-plain-http: true\n"
                           "  key: %s/key\n  bind: 127.0.0.1\n  advertise: 127.0.0.1\n" % tmp_path)
    first.config.add("  copies: 2\n")
    offer_sections(first)
    shutil.copy(first.file(SECTIONS_FILE), second.conf)
    for _ in "first", "repeated":
        adopt(second)
        differing = dict(first.config.values().items() ^ second.config.values().items())
        local = ("mta.", "memory.", "scrub.", "limits.connections", "search.cache",
                 "search.open-files", "search.compaction-threads")
        assert {option for option in differing if not option.startswith(local)} == {
            "limits.commands", "limits.traffic", "limits.command-length", "lmtp.announce-dsn",
            "limits.idle-notice"}


def test_own_values_stay_and_are_reported(tmp_path, capsys):
    _, second = invited(tmp_path, "quota: {storage: 5G, messages: 9}\n"
                        "rspamd: {url: 'http://127.0.0.1:1'}\n")
    second.config.add("quota:\n    # messages: 1\n    storage: 1G\n")
    adopt(second)
    assert [second.config.value("quota." + key) for key in ("storage", "messages")] == ["1G", "9"]
    assert re.findall(r"warning: (\S+)", capsys.readouterr().err) == ["rspamd.url", "quota.storage"]


def test_a_value_that_is_invalid_here_changes_nothing(tmp_path, capsys):
    _, second = invited(tmp_path, "")
    before = second.config.text()
    adopt_options(second.config, 'equal-options: {"sharing.with": "new", "new.option": "1"}\n')
    assert second.config.text() == before and "warning: sharing.with" in capsys.readouterr().err


@pytest.mark.parametrize("is_older", [False, True])
def test_a_console_with_other_rules_is_reported(tmp_path, capsys, is_older):
    first, second = invited(tmp_path, CONSOLE % "support")
    if is_older:
        write(second.file(SECTIONS_FILE), shared_text(first))
    second.config.add(CONSOLE % "")
    adopt(second)
    assert capsys.readouterr().err.count("differs from the cluster's") == 1


def test_global_scripts_must_be_copied_first(tmp_path):
    _, second = invited(tmp_path, "sieve: {enabled: true, before: %s/spam.sieve}\n" % tmp_path)
    with pytest.raises(Trouble, match="spam.sieve"):
        adopt_sections(second)


@pytest.mark.parametrize("sections", [
    "openid: {issuer: 'https://id.example', client-id: console, ca: %s, client-secret-file: %s, "
    "name: ID}\n",
    "users: {create-accounts: true}\nldap: {servers: ['ldaps://dc.example'], base: 'dc=example', "
    "ca: %s, bind-dn: tidemark, password-file: %s}\n",
    "users: {url: 'https://id.example/', url-ca: %s}\noauth: {keys: %s, audience: mail}\n",
    "oauth: {introspection-url: 'https://id.example/', ca: %s, client-id: mail, "
    "client-secret-file: %s}\n"], ids=["openid", "ldap", "users", "oauth"])
def test_the_identity_provider_is_copied_once_its_files_are(tmp_path, sections):
    files = [str(tmp_path / name) for name in ("ca.pem", "secret")]
    first, second = invited(tmp_path, sections % tuple(files))
    with pytest.raises(Trouble, match=" and ".join(files)):
        adopt(second)
    for path in files:
        write(path, "x\n", 0o600)
    adopt(second)
    assert not [option for option, _ in first.config.values().items() ^
                second.config.values().items()
                if option.startswith(("users.", "ldap.", "oauth.", "openid."))]


def test_another_identity_provider_is_reported(tmp_path, capsys):
    section = "openid: {{issuer: 'https://{0}.example', client-id: {0}, account-claim: {0}}}\n"
    _, second = invited(tmp_path, section.format("a"))
    second.config.add(section.format("b"))
    adopt(second)
    assert set(re.findall(r"warning: (\S+)", capsys.readouterr().err)) == {
        "openid.issuer", "openid.client-id", "openid.account-claim"}
