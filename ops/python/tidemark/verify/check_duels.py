"""check_duels.py: concurrent updates of one object (jmap_duels.py) are atomic."""
from __future__ import annotations

import copy
import itertools
import json
from collections.abc import Iterable
from typing import Any

from .rules import Findings

Json = dict[str, Any]


def patched(before: Json, patches: Iterable[Json]) -> Json:
    """Applies PatchObjects (RFC 8620 5.3) whose paths have at most two parts."""
    after = copy.deepcopy(before)
    for path, value in itertools.chain.from_iterable(patch.items() for patch in patches):
        name, _, member = path.partition("/")
        if not member:
            after[name] = copy.deepcopy(value)
        elif value is None:
            after[name].pop(member, None)
        else:
            after[name][member] = value
    return after


def duels(ops: list[Json], findings: Findings) -> None:
    for op in (op for op in ops if op["k"] == "duel"):
        findings.note("pairs of concurrent JMAP updates that were compared with both orders",
                      int(len(op["patches"]) > 1))
        if all(patched(op["before"], order) != op["after"]
               for order in itertools.permutations(op["patches"])):
            shown = tuple(json.dumps(op[key]) for key in ("patches", "before", "after"))
            findings.violation("set-not-atomic", "jmap",
                               "no order of the updates %s turns %s into %s" % shown, [op])
