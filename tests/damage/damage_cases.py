"""Turns the rows of the table into the parameters of tests."""
import pytest

from file_kinds import ROWS


def cases(site, ci=(), only=lambda row: True):
    """`site` is "one_node" or "three_nodes". The cases that `ci` does not name are slow."""
    names = {"%s-%s" % (row.name, damage): (row, damage)
             for row in ROWS if not getattr(row, site) and only(row) for damage in row.damages()}
    marks = dict.fromkeys(ci, pytest.mark.ci)
    assert set(marks) <= set(names)
    return pytest.mark.parametrize("row,damage", [
        pytest.param(*case, id=name, marks=marks.get(name, pytest.mark.slow))
        for name, case in names.items()])
