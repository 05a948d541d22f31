"""Every file with bodies of a standalone server, which repairs them from its standby."""
import contextlib
from unittest import mock

from damage_cases import cases
from damage_cells import OneNodeRun
from damage_sites import TOOL_LIMIT
from file_kinds import Cost
from lib import compressed
from lib.bitflips import scrub
from lib.standbys import LISTEN, Link, Site, standby_port
from lib.waiting import wait_until


class RunWithStandby(OneNodeRun):
    def __init__(self, standby, link, *args):
        super().__init__(*args)
        self.standby, self.link = standby, link

    def damage_files(self):
        with open(self.site.server.config, "a") as f:
            f.write(LISTEN)
        with mock.patch.dict(self.site.env, compressed.NEVER):  # The damage precedes a conversion.
            self.site.start()
        self.standby.join(self.site.admin, [self.link]).start()
        self.write()  # The log retains these messages for the standby.
        self.standby.wait_synced()
        self.site.stop()
        self.link.allowance = 0
        super().damage_files()

    def repair(self):
        scrub(self.site.admin, "--now", code=3)
        assert self.read(), "the server does not need its standby for this damage"
        self.link.allowance = float("inf")
        wait_until(lambda: not self.read(), TOOL_LIMIT, 1)
        scrub(self.site.admin, "--now")
        assert self.standby.stop() == 0
        assert not (lost := self.read()), "%s are unreadable" % lost
        self.site.stop()
        assert (done := self.run_check()).returncode == 0, done.stderr


@cases("one_node", ci=["bulk_oldest-flipped"], only=lambda row: row.cost is Cost.BODIES)
def test_no_body_stays_lost(one_node, row, damage, tmp_path):
    standby = Site()
    try:
        with contextlib.closing(Link(lambda: standby_port(one_node.server.logs))) as link:
            RunWithStandby(standby, link, one_node, row, damage, tmp_path).apply(
                ["start", "repair"])
    finally:
        standby.remove()
