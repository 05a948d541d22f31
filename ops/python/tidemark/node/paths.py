"""paths.py: the unit of systemd lets the server write to its own directories alone. What it needs
besides for its configuration, which may have the mail on another disk, is in a file beside it."""
from __future__ import annotations

import os

from tidemark.machine import make_folder
from tidemark.node.services import Services

HEAD = '# By "tidemark node", from tidemarkd.yaml.\n'
OWN = ("/var/lib/tidemark/", "/run/tidemarkd/")
HIDDEN = ("/home/", "/root/", "/run/user/")  # by the unit, from the service


def folders_of(services: Services) -> list[str]:
    """Where the server writes, if not in the directories that the unit gives it."""
    config = services.machine.config
    found = []
    for folder in (config.value("data"), os.path.dirname(config.value("lmtp.socket"))):
        if folder and not (folder + "/").startswith(OWN):
            found.append(folder)
    return found


def allow_paths(services: Services) -> None:
    if not services.has_systemd:
        return
    data = services.machine.config.value("data")
    if data and not os.path.exists(data):
        make_folder(data, 0o700, "tidemark")
    unit, service = "", ""
    for folder in folders_of(services):
        path = '"%s"' % folder.replace("%", "%%")
        unit += "RequiresMountsFor=%s\n" % path
        service += "ProtectHome=tmpfs\nBindPaths=%s\n" % path if (folder + "/").startswith(HIDDEN) \
            else "ReadWritePaths=%s\n" % path
    file = os.path.join(services.machine.units, "tidemarkd.service.d/paths.conf")
    if service:
        os.makedirs(os.path.dirname(file), exist_ok=True)
        with open(file, "w", encoding="utf-8") as f:
            f.write("%s[Unit]\n%s[Service]\n%s" % (HEAD, unit, service))
    elif os.path.exists(file):
        os.remove(file)
    services.systemctl("daemon-reload")
