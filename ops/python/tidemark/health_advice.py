"""health_advice.py: reads health_advice.json, so that there is advice even if no node answers.

The server embeds the same file. server/admin/reports/health_advice.h describes its format.
"""
from __future__ import annotations

import json
import re
import shlex
from dataclasses import dataclass
from pathlib import Path

from tidemark.messages import as_called

TABLE = json.loads(Path(__file__).with_suffix(".json").read_text(encoding="utf-8"))
CHECKS = TABLE["checks"]


def with_local_names(advice: str) -> str:
    """Writes each `tidemark COMMAND` in the way that the running command was called."""
    return as_called(re.sub(r"(^|`)tidemark (?=[a-z])", r"\1ops/", advice, flags=re.M))


@dataclass(frozen=True)
class Commands:
    """Describes how the nodes were started, which decides the commands in the advice."""
    kind: str = "node"  # node (systemd), orchestrated (containers), cluster or run
    me: str = "ops/node"  # the command that manages them
    directory: str = ""  # of ops/cluster or ops/run

    def advice(self, check: str, node: int = 0, case: str = "advice", **known: str) -> str:
        """Returns one alternative on each line. `known` overrides words of the table, and is
        inserted unchanged."""
        text = "\n".join(CHECKS[check][case])
        for word, kinds in TABLE["words"].items():
            if word not in known:
                text = text.replace("{%s}" % word, kinds.get(self.kind, kinds["node"]))
        text = (with_local_names(text).replace("{id}", str(node or "ID")).replace("{me}", self.me)
                .replace("{dir}", shlex.quote(self.directory)))
        return re.sub(r"\{(\w+)\}", lambda found: known.get(found[1], found[0]), text)
