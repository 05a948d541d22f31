"""leaving.py: nothing of a cluster is needed on this machine any more, and none of it may be used
again. What goes first and what goes last tells if this was interrupted."""
from __future__ import annotations

import os
import shutil
from contextlib import suppress

from tidemark.machine import Machine
from tidemark.messages import Trouble, say
from tidemark.node.shared_sections import SECTIONS_FILE
from tidemark.node.services import Services


def remove(*paths: str) -> None:
    """Files and folders that are there."""
    for path in paths:
        if os.path.isdir(path):
            shutil.rmtree(path)
        elif os.path.lexists(path):
            os.remove(path)


def put_data_aside(machine: Machine) -> None:
    """They may be the last copy of something."""
    if not os.path.isdir(machine.data) or not os.listdir(machine.data):
        return
    to, count = machine.data + ".removed", 1
    while os.path.lexists(to):
        count += 1
        to = "%s.removed-%d" % (machine.data, count)
    try:
        os.rename(machine.data, to)
    except OSError as e:
        raise Trouble("cannot move %s to %s. If the directory is a mount point, move its contents "
                      "elsewhere, then run this command again" % (machine.data, to)) from e
    say("the data of the old node was moved to %s" % to)


def forget_cluster(services: Services, keep_configuration: bool = False,
                   keep_data: bool = False) -> None:
    """`keep_data`: they belong to no cluster."""
    machine = services.machine
    if not services.has_systemd:
        services.end("tidemark-members")
    services.end("tidemarkd")
    services.end("tidemark-etcd")
    # With the configuration, the record stays too, and the machine's next role updates it.
    if not keep_configuration and machine.config.installation_record():
        with suppress(Trouble):  # The server has printed the reason.
            machine.run_once("--forget-installation")
    remove(machine.file("cluster"))
    if not keep_data:
        put_data_aside(machine)
    remove(machine.file("cluster.key"), machine.file("etcd-urls"), machine.tls,
           machine.file(SECTIONS_FILE), machine.file("rejoining"),
           os.path.join(machine.etcd_data, "data"))
    machine.config.leave_cluster(keep_configuration)
    remove(machine.file("created"))
