"""A node's digests describe the options that are in effect, without anything local."""
import hashlib
import re
import signal
from pathlib import Path

import pytest

from lib.managesievec import needs_worker
from lib.server import ROOT, Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

OPTIONS = """partitions: 1
sieve: {{enabled: true, {when}: {folder}/global.sieve}}
sending: {{relay: "smtp://127.0.0.1:{relay}"}}
cold: {{stores: {{main: {{url: "file:{folder}", drain: {drain}}}}}}}
quota: {{storage: {quota}}}
quota-warnings: {{percent: {percent}}}
accounts: {{names: "{names}"}}
"""


@needs_worker
def test_digests_follow_what_is_in_effect(tmp_path):
    server = Server()
    values = dict(when="before", relay=server.ports["lmtp"], drain="false", quota="1G",
                  percent=[80, 95], names="/")

    def configure(name, script, **changes):
        folder = tmp_path / name
        folder.mkdir(exist_ok=True)
        (folder / "tidemark-store").touch()
        (folder / "global.sieve").write_text(script)
        server.extra = OPTIONS.format(folder=folder, **values | changes)
        server.write_config()

    def digests():
        node, = server.admin.checked("GET", "/cluster/health")["nodes"]
        return node["metrics"]["tidemark_option_digest"]

    def expect(changed, script, **changes):
        configure("b", script, **changes)
        server.signal(signal.SIGHUP)
        wait_until(lambda: {name for name, _ in digests().items() ^ first.items()} == changed)

    try:
        configure("a", "keep;")
        server.start()
        first = digests()
        # Other releases compute the same.
        assert first["quota.storage"] == int(
            hashlib.sha256(b"quota.storage=1G").hexdigest()[:12], 16)
        server.stop()
        configure("b", "keep;", relay=server.ports["pop3"], quota="1024M", percent=[95, 80])
        server.start()
        assert digests() == first
        expect({"quota.storage"}, "not a script", quota="2G", names=".")
        expect({"sieve.before"}, "stop;")
        expect({"sieve.before", "sieve.after", "cold.stores"}, "keep;", when="after", drain="true")
    finally:
        server.remove()


def test_no_description_demands_equality_in_place_of_the_mark():
    tables = "".join(p.read_text() for p in Path(ROOT, "server/config").glob("options_*.c"))
    assert "EQUAL_VALUE" in tables
    assert not re.findall(r"(?:same|Set it)[\w ]* on (?:all|every) node",
                          re.sub(r'"\n\s*"', "", tables))
