"""Which backups a full restore needs. Most runs here contain only the list of nodes."""
import os
import tempfile
from pathlib import Path
from typing import Union

import pytest

from lib.backups import Place, next_second, share_of
from tidemark.backup.audit import Audit, save_audit
from tidemark.backup.coverage import save_lacking
from tidemark.backup.everything import Merging, parts_at
from tidemark.backup.vault import Run, Share, Vault, Vaults
from tidemark.progress import Progress

pytestmark = pytest.mark.ci

PARTITIONS, NOW, HOUR = 8, 1_800_000_000, 3600
# The node, the age in hours, and the partitions that it lacked (earlier releases: their number).
Backup = tuple[int, int, Union[int, list[int]]]


def add_run(vault: Vault, nodes: int, backup: Backup) -> Share:
    node, hours, lacking = backup
    vault.make()
    share, at = vault.share("node%d" % node), NOW - hours * HOUR
    for path in share.runs, share.files:
        os.makedirs(path, exist_ok=True)
    text = b"copies 3\n" + b"".join(b'%d {"state":"member"}\n' % (n + 1) for n in range(nodes))
    if isinstance(lacking, list):
        save_lacking(share, at, lacking)
    with tempfile.TemporaryFile() as f:
        f.write(text)
        f.seek(0)
        content = share.put(f, len(text), [])
    share.add(Run(at, at, node, "cluster", PARTITIONS, 1, "", {"nodes": content},
                  len(lacking) if isinstance(lacking, list) else lacking))
    return share


def problems_in(vault: Vault) -> list[str]:
    parts = parts_at(Vaults([vault.path]), float("inf"), "")
    return Merging("", 0, "", Progress("", 0, str)).problems(parts)


@pytest.mark.parametrize("nodes, backups, problem", [
    (5, [(1, 0, [])], ""),
    (3, [(3, 0, [2, 5])], "2 of 8 partitions (2, 5) may exist only in the missing backups"),
    (3, [(3, 0, [2, 5]), (3, 1, [5]), (3, 2, [])], ""),
    (3, [(3, 0, [2]), (3, 25, [])], "partitions (2)"),
    (3, [(3, 0, [2]), (1, 25, [])], "of these nodes: 2"),
    (2, [(2, 0, [2]), (1, 25, [])], ""),
    (2, [(2, 0, [2]), (1, 1, [2, 3])], "(2) were not current on any node"),
    (5, [(1, 0, [0, 1]), (2, 1, [2, 3])], ""),
    (5, [(1, 0, [0, 1]), (2, 1, [1, 2]), (3, 1, [1])], "partitions (1)"),
    (3, [(3, 0, 1)], "of these nodes: 1, 2"),
    (3, [(3, 0, 1), (3, 1, 0)], ""),
    (5, [(1, 0, 3), (2, 1, 3)], "of these nodes: 3, 4, 5"),
    (5, [(1, 0, 3), (2, 1, 3), (3, 1, 3)], ""),
    (5, [(1, 0, 6), (2, 1, 6), (3, 1, 6)], "of these nodes: 4, 5")])
def test_every_partition_needs_a_current_replica(nodes: int, backups: list[Backup], problem: str,
                                                 tmp_path: Path) -> None:
    vault = Vault(str(tmp_path))
    for backup in backups:
        add_run(vault, nodes, backup)
    found = problems_in(vault)
    assert len(found) == bool(problem) and problem in "".join(found)


def test_a_replica_without_acknowledged_changes_is_reported(tmp_path: Path) -> None:
    vault = Vault(str(tmp_path))
    save_audit(add_run(vault, 5, (1, 0, [])), NOW,
               Audit("", [], [{"partition": 3, "outdated": True}], True))
    problem, = problems_in(vault)
    assert "lacked acknowledged changes in 1 of 8" in problem


def test_the_list_of_partitions_follows_its_run(tmp_path: Path) -> None:
    vault = Vault(str(tmp_path))
    add_run(vault, 3, (1, 30, [1]))
    share = add_run(vault, 3, (1, 0, [2]))
    share.put_before(NOW - HOUR)
    assert share.remove_before(NOW - 2 * HOUR) == 1
    assert os.listdir(share.lacking) == os.listdir(share.runs)
    assert "partitions (2)" in problems_in(vault)[0]


@pytest.mark.tidemark_only
def test_a_time_between_backups_needs_a_current_replica_in_both(tmp_path: Path) -> None:
    place = Place(extra="partitions: 1\n")
    try:
        place.ops("backup")
        moment = next_second()
        place.ops("backup")
        said, _ = place.ops("restore", "--to", tmp_path / "whole", "--at", moment)
        assert "no current replica" not in said and "for some accounts" not in said
        share = share_of(place)
        save_lacking(share, share.whole_times()[-1], [0])
        said, _ = place.ops("restore", "--to", tmp_path / "early", "--at", moment)
        assert "1 of 1 partitions (0) may lack changes" in said and "for some accounts" in said
        said, _ = place.ops("restore", "joe", "--at", moment)
        assert "no current replica of this account at its next backup" in said
    finally:
        place.server.stop()
        place.server.remove()
