"""Turns the rows of the table into the parameters of tests."""
import pytest

from file_kinds import ROWS


def cases(site, quick=(), only=lambda row: True):
    """`site` is "one_node" or "three_nodes". All cases but those named in `quick` are slow."""
    names = {"%s-%s" % (row.name, damage): (row, damage)
             for row in ROWS if not getattr(row, site) and only(row) for damage in row.damages()}
    assert set(quick) <= set(names)
    return pytest.mark.parametrize("row,damage", [
        pytest.param(*case, id=name, marks=() if name in quick else pytest.mark.slow)
        for name, case in names.items()])
