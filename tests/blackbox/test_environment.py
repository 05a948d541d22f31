"""Options from environment variables, and secrets from mounted files."""
import os
import re
import subprocess

import pytest

from lib.server import binary

CLUSTER = {"CLUSTER_ETCD": "http://127.0.0.1:1", "CLUSTER_ETCD_PLAIN_HTTP": "true",
           "CLUSTER_ADVERTISE": "127.0.0.1", "CLUSTER_KEY": "/missing"}


def run(variables, *arguments, others=(), before=()):
    env = {"TIDEMARKD_" + k: str(v) for k, v in {"DATA": "/d", **variables}.items()}
    return subprocess.run([*before, binary(), *(arguments or ["--print-config"])], text=True,
                          capture_output=True, env={**os.environ, **env, **dict(others)})


def values(done):
    assert done.returncode == 0, done.stderr
    return dict(line.split("=", 1) for line in done.stdout.splitlines())


def test_every_option_has_its_own_variable():
    defaults = values(run({}))
    names = {re.sub("[.-]", "_", option).upper(): "" for option in defaults}
    assert len(names) == len(defaults)
    assert values(run({**names, "DATA": "/d"})) == defaults


def test_variables_override_the_file(tmp_path):
    (tmp_path / "f").write_text("data: /f\nloops: 2\nreaders: 5\nlmtp: {domains: [old.example]}\n")
    found = values(run({
        "LOOPS": "3\r\n", "READERS": "", "LMTP_DOMAINS": "a.example,b.example",
        "IMAP_LISTEN": "[::1]:1143 *:1144", "IMAPS_LISTEN": "[]", "SEARCH_INDEX": "off",
        "ABOUT_COMMENT": "a: [b] # c", "AUTH_MECHANISMS": "PLAIN", "MEMORY_PAGES": "64M",
        "TLS_CERTIFICATES": "{certificate: /c.pem, key: /k.pem}",
        "COLD_STORES": "{main: 'file:///packs'}"}, "--config", tmp_path / "f", "--print-config"))
    wanted = {"data": "/d", "loops": "3", "readers": "5", "search.index": "false",
              "imap.listen": '["[::1]:1143", "[::]:1144"]', "imaps.listen": "[]",
              "about.comment": "a: [b] # c", "auth.mechanisms": "[PLAIN]", "memory.pages": "64M"}
    assert {option: found[option] for option in wanted} == wanted
    assert re.findall(r"\w+\.example", found["lmtp.domains"]) == ["a.example", "b.example"]
    assert "/k.pem" in found["tls.certificates"] and "/packs" in found["cold.stores"]


@pytest.mark.parametrize("given, value", [
    ('"a b"\r', "a b"), ("'a b'", "a b"), ('"a" or "b"', '"a" or "b"'), ('"', '"')])
def test_quotes_around_a_whole_value_are_removed(given, value):
    assert values(run({"ABOUT_COMMENT": given}))["about.comment"] == value


@pytest.mark.parametrize("variable, value", [
    *(("AUTH_MASTER_USERS", value) for value in (
        "helpdesk   # not for ida", "helpdesk\t#not for ida", "helpdesk# not for ida",
        "  # not for ida", "#not for ida", '"helpdesk" # ida', "[helpdesk] # ida",
        "helpdesk\u00a0#not for ida")),
    ("HOSTNAME", "mail.example.org # ida"), ("MTA_NETWORKS", "postfix # ida"),
    ("LIMITS_TRUSTED", "10.0.0.0/8 # 192.0.2.1"), ("ACCOUNTS_FOLDERS", "Sent,Trash # ida"),
    ("DATA", "/missing # ida"), ("DATA", " # ida"), ("SIEVE_BEFORE", "/a.sieve # see /ida")])
def test_a_comment_does_not_become_a_value(variable, value):
    done = run({variable: value})
    assert done.returncode == 1 and "ida" not in done.stdout + done.stderr
    assert re.search("TIDEMARKD_%s: .*contains a comment" % variable, done.stderr)


def test_a_value_with_a_number_sign_keeps_working(tmp_path):
    data = tmp_path / "mail # our disk"
    data.mkdir()
    variables = {"DATA": data, "INSTALLATION_RECORD": tmp_path / "a#b",
                 "AUTH_MASTER_USERS": "a#b c", "ACCOUNTS_FOLDERS": "['Project #1']"}
    done = run(variables, "--check")
    assert done.returncode == 0
    assert re.findall(r"TIDEMARKD_(\w+): .*including the #", done.stderr) == ["DATA"]
    found = values(run({**variables, "DATA": data / "new"}))
    assert found["data"] == str(data / "new") and "Project #1" in found["accounts.folders"]


@pytest.mark.parametrize("variables, message", [
    ({"LOG_LEVL": "x"}, "LOG_LEVL: unknown option; the most similar one is TIDEMARKD_LOG_LEVEL"),
    ({"log_level": "x"}, "log_level: unknown option; the most similar one is TIDEMARKD_LOG_LEVEL"),
    ({"CLUSTER_ECTD": "x"}, "CLUSTER_ECTD: unknown option"),
    ({"LOOP": "2"}, "LOOP: unknown option"),
    ({"LOOPS": "many"}, 'LOOPS: loops: "many"'),
    ({"DATA": ""}, "DATA: data: is required"),
    ({"TLS_CERTIFICATES": "{key: ["}, "TLS_CERTIFICATES: invalid YAML"),
    ({"CONSOLE_LISTEN": "*:1081"}, "CONSOLE_LISTEN: console.listen: must be a loopback address"),
    ({"MTA_NETWORKS": "10.0.0.256"}, 'MTA_NETWORKS: mta.networks: "10.0.0.256" is not a network'),
    ({"CLUSTER_INITIAL_PEERS": "a:b"}, 'CLUSTER_INITIAL_PEERS: cluster.initial-peers: "a:b"'),
    ({"CLUSTER_ZONE": "a"}, "CLUSTER_ETCD_CA: cluster.etcd-ca: is required"),
    (CLUSTER | {"CLUSTER_KEY": "1 " + "ab" * 32}, "CLUSTER_KEY: cluster.key: must be the name of"),
    (CLUSTER, "CLUSTER_KEY: cluster.key: cannot read"),
    (CLUSTER | {"CLUSTER_ETCD_PLAIN_HTTP": ""}, "CLUSTER_ETCD: cluster.etcd: an http:// URL"),
    (CLUSTER | {"CLUSTER_ETCD": "https://a:1"}, "CLUSTER_ETCD: cluster.etcd: must have only http"),
    (CLUSTER | {"CLUSTER_ETCD_CA": "/ca"}, "CLUSTER_ETCD: cluster.etcd: plain HTTP uses no")])
def test_a_mistake_names_its_variable(variables, message):
    done = run(variables)
    assert done.returncode == 1 and "TIDEMARKD_" + message in done.stderr


def test_variables_that_are_not_options_only_cause_warnings(tmp_path):
    link = "tcp://10.0.0.1:143"
    foreign = dict.fromkeys(["OPTS", "ARGS", "OPTIONS", "CONFIG", "USER", "LOGS", "SERVICE_HOST",
                             "SERVICE_PORT_IMAP", "PORT_143_TCP_PORT"], "secret")
    foreign |= {"PORT": link, "PORT_143_TCP": link, "CLUSTER_CONTROL_PORT": link}
    done = run({"DATA": tmp_path, **foreign}, "--check")
    assert done.returncode == 0 and "secret" not in done.stderr
    assert set(re.findall(r"TIDEMARKD_(\w+) is ignored", done.stderr)) == set(foreign)
    assert values(run(foreign)) == values(run({}))


def test_the_variables_of_kubernetes_are_ignored(tmp_path):
    done = run({"DATA": tmp_path}, "--check", others={
        "TIDEMARK_PORT": "tcp://10.0.0.1:143", "TIDEMARK_SERVICE_HOST": "10.0.0.1",
        "TIDEMARK_LOG_LEVEL": "debug"})
    assert done.returncode == 0
    assert re.findall(r"TIDEMARK_\w+", done.stderr) == ["TIDEMARK_LOG_LEVEL"]


@pytest.mark.parametrize("folder, mode, is_accepted", [
    ("..2026", 0o644, True), ("..2026", 0o666, False), ("etc", 0o440, True), ("etc", 0o644, False)])
def test_only_a_mounted_key_may_be_readable_by_all(tmp_path, folder, mode, is_accepted):
    (tmp_path / folder).mkdir()
    key = tmp_path / "key"
    key.symlink_to(folder + "/key")
    key.write_text("1 " + "ab" * 32)
    key.chmod(mode)
    assert (run(CLUSTER | {"CLUSTER_KEY": key}).returncode == 0) == is_accepted
    if mode == 0o644 and subprocess.run(["unshare", "--mount", "true"]).returncode == 0:
        values(run(CLUSTER | {"CLUSTER_KEY": key}, before=[
            "unshare", "--mount", "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"', key]))


def test_a_key_in_place_of_its_file_name_is_not_logged():
    key = "5e" * 32
    done = run(CLUSTER | {"CLUSTER_KEY": "1 " + key})
    assert "not its content" in done.stderr and key not in done.stdout + done.stderr
