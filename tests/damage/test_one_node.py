"""Every kind of file of a standalone server, with every damage and every tool."""
from damage_cases import cases
from damage_cells import OneNodeRun


@cases("one_node", ci=["state_current-removed", "bulk_newest-removed", "state_manifest-flipped",
                       "state-removed", "optional-truncated", "disk-truncated"])
def test_all_tools(one_node, row, damage, tmp_path):
    OneNodeRun(one_node, row, damage, tmp_path).apply(OneNodeRun.TOOLS)


@cases("one_node", only=lambda row: row.is_latent)
def test_an_erasure_meets_the_damage_first(one_node, row, damage, tmp_path):
    OneNodeRun(one_node, row, damage, tmp_path).apply(["start", "erase", "scrub", "restore"])
