"""mbsync chooses SCRAM if the server offers it, and never falls back."""
import glob
import pathlib
from collections.abc import Iterator

import pytest

from lib.mtac import edit_config, tidemark
from lib.server import Server, binary
from programs import need, run
from sync_configs import MBSYNC_CONFIG
from tidemark.cluster import run as local
from tidemark.configuration import WITHOUT_SCRAM, Configuration

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def own_server() -> Iterator[Server]:
    need("mbsync")
    if not glob.glob("/usr/lib/*/sasl2/libscram.so*"):
        pytest.skip("Cyrus SASL has no module for SCRAM")
    s = Server(extra="partitions: 1\n")
    s.start()
    yield s
    s.stop()
    s.remove()


def lists_folders(s: Server, folder: pathlib.Path, name: str, password: str) -> bool:
    text = MBSYNC_CONFIG.format(host="localhost", port=s.ports["imaps"], user=name,
                                password=password, folder=folder)
    (folder / "mail").mkdir(exist_ok=True)
    (folder / "rc").write_text(text.replace("SSLType None\nAuthMechs LOGIN",
                                            "SSLType IMAPS\nCertificateFile " + s.path("ca.pem")))
    return b"INBOX" in run("mbsync", "-c", folder / "rc", "--list", "all", check=False)


def test_trace_names_scram_and_a_new_configuration_omits_it(own_server: Server,
                                                            tmp_path: pathlib.Path) -> None:
    s = own_server
    s.admin.add("joe", "secret")
    app = s.admin.checked("POST", "/accounts/joe/app-passwords", {"name": "mbsync"})["password"]
    s.admin.checked("POST", "/accounts",
                    {"name": "ida", "hash": "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="})
    logins = ("joe", app, "an application password"), ("ida", "secret", "an imported hash")
    assert lists_folders(s, tmp_path, "joe", "secret")
    for name, password, cause in logins:
        assert not lists_folders(s, tmp_path, name, password)
        traced = tidemark("trace", name, "--admin", "127.0.0.1:%d" % s.ports["admin"]).stdout
        assert "IMAP from 127.0.0.1: the client chose SCRAM, which cannot verify " + cause in traced

    new = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    new.begin(str(tmp_path))
    assert s.stop() == 0
    edit_config(s.config, "auth: {", "auth: {mechanisms: %s, " % new.value("auth.mechanisms"))
    s.start()
    for name, password, _ in logins:
        assert lists_folders(s, tmp_path, name, password)


@pytest.mark.parametrize("is_new", [True, False])
def test_tidemark_run_omits_scram_only_in_a_new_directory(tmp_path: pathlib.Path,
                                                          is_new: bool) -> None:
    config = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    if not is_new:
        config.replace("auth: {plaintext_on_loopback: true}\n")
    for _ in "first", "second":
        local.Server(local.Said(data=str(tmp_path)), binary()).write_config()
        assert (WITHOUT_SCRAM in config.text()) == is_new
