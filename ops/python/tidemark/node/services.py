"""services.py: tidemarkd, tidemark-etcd, and tidemark-members, which looks after etcd's members: as
units of systemd. Where that does not run, as in a container, they are started here, with their pids
in /run/tidemark and their logs in /var/log/tidemark."""
from __future__ import annotations

import os
import signal
import subprocess
import sys
from typing import IO, NoReturn, Optional

from tidemark import programs
from tidemark.machine import Machine, as_user, make_folder, read
from tidemark.messages import Trouble
from tidemark.process import is_alive, show_end, start, start_recorded
from tidemark.waiting import wait_for

STOP_SECONDS = 60
SHOWN_LINES = 8  # of the log, when a service does not start
MEMBERS_EVERY_SECONDS = 20
BIND_BELOW_1024 = "-all,+net_bind_service"


class Services:
    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.has_systemd = os.path.isdir(os.path.join(machine.run, "systemd/system"))

    def systemctl(self, *arguments: str) -> bool:
        return subprocess.run(["systemctl", *arguments], stdin=subprocess.DEVNULL,
                              check=False).returncode == 0

    def pid(self, name: str) -> int:
        said = read(os.path.join(self.machine.run, "tidemark", name + ".pid"))
        return int(said) if said.isdigit() else 0

    def runs(self, name: str) -> bool:
        if self.has_systemd:
            return self.systemctl("is-active", "--quiet", name)
        return is_alive(self.pid(name))

    # ---- to start and to stop them ----

    def start(self, name: str) -> None:
        """Also at each boot from now on."""
        if self.has_systemd:
            self.systemctl("enable", "--quiet", "--now", name) or self.complain(name)
        elif not self.runs(name):
            self.start_here(name)

    def end(self, name: str) -> None:
        """For good: it does not come back at the next boot."""
        if self.has_systemd:
            self.systemctl("disable", "--quiet", "--now", name)
        else:
            self.stop(name)

    def stop(self, name: str) -> None:
        """For a moment."""
        if self.has_systemd:
            self.systemctl("stop", name)
        elif self.runs(name):
            os.kill(self.pid(name), signal.SIGTERM)
            if not wait_for(STOP_SECONDS, lambda: not self.runs(name)):
                raise Trouble("%s did not stop within %d s" % (name, STOP_SECONDS))

    def restart(self, name: str) -> None:
        """One job of systemd, which goes on if this command is interrupted."""
        if self.has_systemd:
            self.systemctl("enable", "--quiet", name)
            self.systemctl("restart", name) or self.complain(name)
        else:
            self.stop(name)
            self.start(name)

    def reload(self, name: str = "tidemarkd") -> None:
        if self.has_systemd:
            self.systemctl("reload", name)
        else:
            os.kill(self.pid(name), signal.SIGHUP)

    def complain(self, name: str) -> NoReturn:
        """What the service said last, and the end."""
        if self.has_systemd:
            subprocess.run(["journalctl", "-q", "--no-pager", "-o", "cat", "-n", str(SHOWN_LINES),
                            "-u", name], stdout=sys.stderr, check=False)
        else:
            show_end(self.log_of(name), SHOWN_LINES)
        raise Trouble("%s is not running; see its log lines above" % name)

    # ---- without systemd ----

    def log_of(self, name: str) -> str:
        return os.path.join(self.machine.log, name + ".log")

    def open_log(self, name: str) -> IO[bytes]:
        make_folder(self.machine.log, 0o750)
        return open(self.log_of(name), "ab")

    def start_process(self, name: str, command: list[str]) -> int:
        """Its pid. It outlives this command, which does not wait for it."""
        with self.open_log(name) as log:
            started = start(command, log)
        started.returncode = 0
        return started.pid

    def start_here(self, name: str) -> None:
        """As the unit files say."""
        folder = os.path.join(self.machine.run, "tidemark")
        make_folder(folder, 0o755)
        command, environment = getattr(self, "as_" + name.replace("-", "_"))()
        with self.open_log(name) as log:
            started = start_recorded(command, os.path.join(folder, name + ".pid"), log, environment)
        started.returncode = 0  # it is not waited for

    def as_tidemarkd(self) -> tuple[list[str], Optional[dict[str, str]]]:
        folder = os.path.join(self.machine.run, "tidemarkd")
        make_folder(folder, 0o700, "tidemark")
        command = as_user("tidemark", [self.machine.program, "--config", self.machine.config.path])
        command[1:1] = ["--inh-caps", BIND_BELOW_1024, "--ambient-caps", BIND_BELOW_1024]
        return command, {**os.environ, "RUNTIME_DIRECTORY": folder}

    def as_tidemark_etcd(self) -> tuple[list[str], Optional[dict[str, str]]]:
        """With an empty environment: etcd takes options from there."""
        arguments = read(os.path.join(self.machine.tls, "arguments")).split("\n")
        program = os.path.join(self.machine.library, "etcd")
        return as_user("tidemark-etcd", [program, *arguments]), {}

    def as_tidemark_members(self) -> tuple[list[str], Optional[dict[str, str]]]:
        """What the timer does."""
        return ["python3", os.path.join(programs.ROOT, "ops/etcd_members.py"), "keep", "--every",
                str(MEMBERS_EVERY_SECONDS)], None
