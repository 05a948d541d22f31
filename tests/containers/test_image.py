"""The image without Compose."""
import pytest
import yaml

from lib.consolec import Console
from lib.server import ROOT
from projects import ANN, PASSWORD, eventually, from_manual
from tidemark.configuration import Configuration


def test_the_image_runs_without_privileges_and_keeps_its_data(engine):
    def start():
        command = from_manual("podman run -d").partition("\n")[2]
        engine.run("sh", "-c", command.replace(" -d ", " -d --name node --cap-drop all "))
        eventually(lambda: engine.is_healthy("node"))

    start()
    assert engine.podman("exec", "node", "stat", "-c", "%u", "/proc/1") == "10001"
    engine.podman("exec", "-i", "node", "tidemark", "account", "add", ANN, stdin=PASSWORD + "\n")
    engine.podman("exec", "node", "tidemark", "node", "status")
    assert "containers.md" in engine.run("podman", "exec", "node", "tidemark", "node", "restart",
                                         check=False).stderr
    engine.podman("stop", "node")
    assert engine.podman("inspect", "--format", "{{.State.ExitCode}}", "node") == "0"
    engine.podman("rm", "node")
    start()
    assert Console(8443, tls=True).login(ANN, PASSWORD).is_signed_in()


def test_the_health_check_fails_without_a_server(engine):
    engine.podman("run", "-d", "--name", "idle", "localhost/tidemark", "sleep", "600")
    assert not engine.is_healthy("idle")


@pytest.mark.parametrize("image", ["tidemark", "tidemark-mta", "tidemark-certbot"])
def test_an_image_contains_no_secret(engine, image):
    assert engine.podman("run", "--rm", "--user", "0", "localhost/" + image, "sh", "-c",
                         "grep -rl 'BEGIN.*PRIVATE KEY' /etc /var; find /etc -name *.secret") == ""


def test_the_defaults_are_those_of_node_init(tmp_path):
    generated = Configuration(str(tmp_path / "config"), "")
    generated.begin("/data")
    wanted = yaml.safe_load(generated.text())
    del wanted["data"], wanted["mta"], wanted["sending"]["relay"], wanted["limits"]["connections"]
    for path in "sending.check-from", "sending.enforce-dmarc", "auth.notify-owner":
        section, option = path.split(".")
        assert wanted[section].pop(option)
        assert option.upper().replace("-", "_") + "=true" in from_manual(">>.env")
    with open(ROOT + "/ops/containers/options.env") as f:  # A new image must not change these.
        variables = f.read().splitlines()
    for section in "memory", "scrub", "search":
        for option, value in wanted.pop(section).items():
            name = "%s_%s" % (section, option.replace("-", "_"))
            assert "TIDEMARKD_%s=%s" % (name.upper(), value) in variables
    mechanisms = ",".join(wanted["auth"].pop("mechanisms"))
    for name in "image/start-node", "chart/values.yaml":
        with open(ROOT + "/ops/containers/" + name) as f:
            assert mechanisms in f.read().split()
    with open(ROOT + "/ops/containers/image/tidemarkd.yaml") as f:
        image = yaml.safe_load(f)
    for section, options in wanted.items():
        assert options.items() <= image[section].items()
