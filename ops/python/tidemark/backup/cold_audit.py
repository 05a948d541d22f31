"""cold_audit.py: asks the object stores whether the packs of a restored data directory exist."""
from __future__ import annotations

import json
import subprocess
import tempfile
from dataclasses import dataclass, field

from tidemark.admin import Json
from tidemark.backup.audit import FOLDERS_SHOWN
from tidemark.backup.cold_stores import ColdStores
from tidemark.backup.private_server import die_with_parent
from tidemark.backup.words import counted
from tidemark.messages import say
from tidemark.terminal import clean

PACKS_SHOWN = 50


@dataclass
class PackAudit:
    stores: dict[str, Json] = field(default_factory=dict)  # see server/main/pack_audit.h
    missing: list[Json] = field(default_factory=list)
    affected: list[Json] = field(default_factory=list)
    failure: str = ""  # why no store was asked

    def is_complete(self) -> bool:
        return not self.failure and not any(s["unverified"] for s in self.stores.values())

    def explain(self) -> None:
        advice = "run `tidemark cold check` after the start"
        if self.failure:
            say("warning: the packs were not verified (%s); %s" % (clean(self.failure), advice))
        for name, store in self.stores.items():
            if store["unverified"]:
                say("warning: the packs in the store %s were not verified (%s); %s"
                    % (name, clean(store["why"]), advice))
            elif not any(pack["store"] == name for pack in self.missing):
                say("the store %s lists the %s of this backup. No contents were read; to verify "
                    "them, run `tidemark cold check --read` after the start"
                    % (name, counted(store["packs"], "pack", "packs")))

    def problems(self) -> list[str]:
        lines = ["%s: store %s, object %s, with %s" % (
            pack["state"].upper(), pack["store"], pack["object"],
            counted(pack["bodies"], "message", "messages")) for pack in self.missing[:PACKS_SHOWN]]
        lines += [clean("in a missing or damaged pack: %s: folder %s, UID %s" % (
            a["account"], a["mailbox"], a["uids"])) for a in self.affected[:FOLDERS_SHOWN]]
        if self.missing:
            lines.append(
                "%s missing or damaged. Check the store's URL, or copy the objects back from an "
                "earlier version or a mirror. After the start, `tidemark cold check --read` names "
                "all messages" % counted(len(self.missing), "pack is", "packs are"))
        return lines


def audit_packs(program: str, data: str, cold: ColdStores) -> PackAudit:
    """Only reads. A store that cannot be asked leaves its packs unverified."""
    section = {"cold": {"read-only": True, "stores": cold.stores}} if cold.stores else {}
    with tempfile.NamedTemporaryFile("w", suffix=".yaml", encoding="utf-8") as config:
        json.dump({"data": data, **section}, config, ensure_ascii=False)
        config.flush()
        done = subprocess.run([program, "--config", config.name, "--verify-packs"], text=True,
                              capture_output=True, preexec_fn=die_with_parent)
    if done.returncode != 0:
        return PackAudit(failure=done.stderr.strip() or "exit code %d" % done.returncode)
    return PackAudit(**json.loads(done.stdout))
