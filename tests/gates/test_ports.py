"""The ports that tests give to their servers are usable by every client."""
from lib import ports


def test_no_server_gets_a_port_that_browsers_refuse(monkeypatch):
    """Chromium shows an empty page for the ports of X11 and IRC, among others."""
    monkeypatch.setattr(ports, "is_free", lambda port: True)
    block = ports.Block()
    block.first = block.next = 6000
    given = {block.take(1) for _ in range(ports.BLOCK)}
    assert 6664 in given and not given & {6000, 6566, 6665, 6669, 6679, 6697}
