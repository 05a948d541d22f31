"""Certificate files that change under a running server, which gets no signal."""
from collections.abc import Iterator
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from lib.domain_keys import certificate, presented
from lib.ports import free_ports
from lib.server import Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

FILES = {"certificate": "localhost.pem", "key": "localhost.key"}


def mount(folder: Path, version: str, pair: dict[str, str]) -> str:
    """Swaps the files as Kubernetes does for a secret. Returns the certificate."""
    (folder / version).mkdir()
    for part, name in FILES.items():
        (folder / version / name).write_text(pair[part])
    (folder / "..new").symlink_to(version)
    (folder / "..new").rename(folder / "..data")
    return pair["certificate"]


def shown(server: Server) -> set[str]:
    return {presented(server.ports[port], "localhost") for port in ("imaps", "console")}


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Server]:
    console, = free_ports(1)
    server = Server(str(tmp_path), extra='console: {tls: "127.0.0.1:%d"}\n' % console)
    server.ports["console"] = console
    mount(tmp_path, "..1", certificate("localhost"))
    for name in FILES.values():
        (tmp_path / name).unlink()
        (tmp_path / name).symlink_to("..data/" + name)
    yield server.start()
    assert server.stop() == 0


def test_a_swapped_link_is_noticed(site: Server, tmp_path: Path) -> None:
    new = mount(tmp_path, "..2", certificate("localhost"))
    wait_until(lambda: shown(site) == {new}, limit=30, step=0.5)


def test_the_old_pair_stays_until_the_new_one_is_complete(site: Server, tmp_path: Path) -> None:
    old, new = shown(site), certificate("localhost")
    (tmp_path / FILES["certificate"]).write_text(new["certificate"])
    site.wait_log("does not belong to the certificate")
    assert shown(site) == old
    (tmp_path / FILES["key"]).write_text(new["key"])
    wait_until(lambda: shown(site) == {new["certificate"]}, limit=30, step=0.5)


def test_a_key_that_clients_reject_replaces_nothing(site: Server, tmp_path: Path) -> None:
    old = shown(site)
    mount(tmp_path, "..2", certificate("localhost", key=ec.generate_private_key(ec.SECP256K1())))
    assert "cannot load" in site.wait_log("most clients reject")
    assert shown(site) == old

    # It does not prevent a start, or the renewal of the other certificates.
    assert site.stop() == 0
    site.start()
    assert "probably a mistake" in site.wait_log("most clients reject")
    other = certificate("other.example")
    (tmp_path / "other.example.pem").write_text(other["certificate"])
    (tmp_path / "other.example.key").write_text(other["key"])
    site.wait_log("loaded the changed TLS certificates")
    assert presented(site.ports["imaps"], "other.example") == other["certificate"]
