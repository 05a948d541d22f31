"""`tidemark cold` counts a partition once, however many nodes report it."""
import pytest

from tidemark.cold import uncovered_partitions

pytestmark = pytest.mark.tidemark_only

TWO = {"partitions": 2, "unread": 0, "read": [1, 2]}


@pytest.mark.parametrize("nodes, uncovered", [
    ([TWO, {"partitions": 1, "unread": 0, "read": [0]}], 0),
    ([TWO, {"partitions": 1, "unread": 0, "read": [1]}], 1),
    ([TWO, {"partitions": 1, "unread": 1, "read": []}], 1),
    ([TWO, {"partitions": 1, "unread": 0, "read": []}], 1),
    ([TWO, {"partitions": 1}], 0),
    ([{"partitions": 2}], 1),
    ([{"partitions": 3, "unread": 3, "read": []}], 3),
    ([{"partitions": 2, "unread": 0, "read": []}, {"partitions": 1}], 0)],
    ids=["all", "twice", "unread", "just started", "mixed", "0.12.0", "none read", "old protocol"])
def test_uncovered_partitions(nodes, uncovered):
    assert uncovered_partitions({"partitions": 3, "nodes": nodes}) == uncovered
