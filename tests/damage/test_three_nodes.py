"""Every kind of file of a cluster node, with every damage and every tool."""
from damage_cases import cases
from damage_cells import AllNodesRun, ThreeNodesRun
from file_kinds import Cost


@cases("three_nodes")
def test_all_tools(three_nodes, row, damage, tmp_path):
    ThreeNodesRun(three_nodes, row, damage, tmp_path).apply(ThreeNodesRun.TOOLS)


@cases("three_nodes", only=lambda row: row.is_latent)
def test_an_erasure_meets_the_damage_first(three_nodes, row, damage, tmp_path):
    ThreeNodesRun(three_nodes, row, damage, tmp_path).apply(["start", "erase", "scrub", "finish"])


@cases("three_nodes", only=lambda row: row.is_latent)
def test_a_snapshot_meets_the_damage_first(three_nodes, row, damage, tmp_path):
    ThreeNodesRun(three_nodes, row, damage, tmp_path).apply(
        ["start", "snapshot", "scrub", "finish"])


@cases("three_nodes", only=lambda row: row.is_latent and row.cost is Cost.BODIES)
def test_all_nodes_have_the_damage(three_nodes, row, damage, tmp_path):
    AllNodesRun(three_nodes, row, damage, tmp_path).apply(AllNodesRun.TOOLS)
