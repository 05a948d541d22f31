"""option_variables.py: the environment variables that override tidemarkd's configuration file.

In a container, the tools inherit those of the running server. A temporary server that they start,
such as the one that reads a backup, would then use the live data directory.
"""
from __future__ import annotations

import os

hidden: dict[str, str] = {}


def hide() -> None:
    for name in [name for name in os.environ if name.startswith("TIDEMARKD_")]:
        hidden[name] = os.environ.pop(name)


def server_environment() -> dict[str, str]:
    """Returns the environment in which tidemarkd sees the running server's configuration."""
    return {**os.environ, **hidden}
