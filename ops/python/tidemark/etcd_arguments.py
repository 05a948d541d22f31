"""etcd_arguments.py: what a member of etcd is started with."""
from __future__ import annotations

import re


def listen_url(url: str) -> str:
    """What it binds for a URL that others know it by: it takes no names there."""
    host, _, port = url.removeprefix("https://").rpartition(":")
    is_address = host.startswith("[") or re.fullmatch("[0-9.]+", host)
    return url if is_address else "https://0.0.0.0:" + port


def arguments(tls: str, name: str, data: str, urls: tuple[str, str], initial: str,
              token: str) -> list[str]:
    """`tls`: a folder of certificates.py. `urls`: of clients, and of its peers. `initial`: all
    members, as NAME=PEER-URL,... `token`: of the cluster, so that another one's are refused."""
    client, peer = urls
    options = {
        "name": name, "data-dir": data,
        "initial-cluster-token": token, "initial-cluster": initial,
        "initial-advertise-peer-urls": peer, "listen-peer-urls": listen_url(peer),
        "listen-client-urls": listen_url(client), "advertise-client-urls": client,
        "cert-file": tls + "/server.pem", "key-file": tls + "/server.key",
        "trusted-ca-file": tls + "/ca.pem", "client-cert-auth": "",
        "peer-cert-file": tls + "/server.pem", "peer-key-file": tls + "/server.key",
        "peer-trusted-ca-file": tls + "/ca.pem", "peer-client-cert-auth": "",
        "heartbeat-interval": "50", "election-timeout": "500",
        "pre-vote": "",  # A returning member then forces no election. Only etcd 3.5 defaults to it.
        "auto-compaction-mode": "periodic", "auto-compaction-retention": "10m",
        "experimental-watch-progress-notify-interval": "2s", "snapshot-count": "10000",
        "logger": "zap", "log-level": "error",
    }
    return [word for key, value in options.items() for word in ("--" + key, value) if word]
