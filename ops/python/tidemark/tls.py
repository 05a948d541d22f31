"""tls.py: how the commands verify the certificates of servers."""
from __future__ import annotations

import ssl
from typing import Optional


def verifying_context(ca_file: Optional[str] = None) -> ssl.SSLContext:
    """Returns a context that verifies the chain and the host name, with `ca_file` or the system's
    CAs. Python 3.13 would also reject a CA without keyUsage, such as the etcd CA of a cluster that
    was created before release 0.11.0, or a CA made with `openssl req -x509`."""
    context = ssl.create_default_context(cafile=ca_file)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
