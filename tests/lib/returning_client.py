"""A TLS client that offers the ticket of its previous connection."""
from __future__ import annotations

import socket
import ssl

from lib.imapc import insecure_tls


class ReturningClient:
    def __init__(self, name: str = "localhost") -> None:
        self.name, self.context = name, insecure_tls()
        self.session: ssl.SSLSession | None = None

    def resumes(self, port: int) -> bool:
        with socket.create_connection(("127.0.0.1", port), 120) as plain:
            with self.context.wrap_socket(plain, server_hostname=self.name,
                                          session=self.session) as tls:
                assert tls.recv(4096).startswith(b"* OK")  # the ticket precedes the greeting
                self.session = tls.session
                return bool(tls.session_reused)
