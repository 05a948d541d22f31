"""cluster_secret.py: replaces the secret in etcd from which the nodes derive the keys of console
sessions, JMAP tickets and VAPID. Each node follows etcd, and saves it in its file `secret`."""
from __future__ import annotations

import hmac
import json
import pathlib

from tidemark.etcd import Etcd, Silent, repeat
from tidemark.messages import Trouble

REPLACE_SECONDS = 120


def replace_secret(etcd: Etcd, cluster: str, data: str, key: str) -> None:
    """Returns when the node with this data directory uses the new secret. It is derived from the
    new cluster key, so all machines and all repetitions choose the same."""
    secret = hmac.digest(key.encode(), b"cluster secret", "sha256")
    name, saved = "/tidemark/%s/meta" % cluster, pathlib.Path(data, "secret")

    def attempt() -> bool:
        text = etcd.get(name)
        if text is None:
            raise Silent("etcd has no data of this cluster")
        meta = json.loads(text)
        if meta.get("secret") != secret.hex():
            etcd.replace(name, text, json.dumps({**meta, "secret": secret.hex()},
                                                separators=(",", ":")))
        if not saved.exists() or saved.read_bytes() != secret:
            raise Silent("the local node has not saved the new one in %s" % saved)
        return True

    try:
        repeat(REPLACE_SECONDS, attempt)
    except Silent as e:
        raise Trouble("cannot replace the secret behind console sessions: %s; run this command "
                      "again" % e) from e
