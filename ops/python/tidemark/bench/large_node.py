"""large_node.py: the standalone node of `bench large`. It is a child of the command, and dies with
it, so no server is left on the data."""
from __future__ import annotations

import contextlib
import glob
import json
import os
import re
import subprocess
import time
from collections.abc import Iterator

from tidemark.admin import Admin, AdminError
from tidemark.backup.private_server import free_port
from tidemark.imap import Lost, Refused
from tidemark.machine import read
from tidemark.waiting import take_lock

from .cost_report import Json
from .measured import die_with_parent, read_bytes
from .meter import process_cpu_us
from .systems import System
from .tool import Failed

START_SECONDS, LOCK_SECONDS = 3600, 60
START_POLL_SECONDS = 0.005
# The scrubber runs only on request, and no throttle prolongs the measurements.
OPTIONS = {"imaps.listen": [], "standby.listen": [], "auth.plaintext-on-loopback": True,
           "auth.iterations": 4096, "scrub.period": "0", "erasure.rate": "1T"}


class LargeNode(System):
    shape = "1"

    def __init__(self, program: str, folder: str, options: Json) -> None:
        """`options` have dotted names."""
        super().__init__()
        self.program, self.folder, self.options = program, folder, options
        self.build, self.index = "the node in " + folder, options.get("search.index", True)
        self.data, self.config, self.log = (os.path.join(folder, name)
                                            for name in ("mail", "tidemarkd.yaml", "log"))

    def have_accounts(self, highest: int) -> None:
        """The fill creates them."""

    def configure(self, more: Json) -> None:
        node = {service: "127.0.0.1:%d" % free_port() for service in ("imap", "lmtp", "admin")}
        self.nodes, self.admin = [dict(node)], Admin(node["admin"])
        config: Json = {"data": self.data}
        for name, value in (OPTIONS | self.options | more |
                            {service + ".listen": at for service, at in node.items()}).items():
            *path, key = name.split(".")
            section = config
            for part in path:
                section = section.setdefault(part, {})
            section[key] = value
        os.makedirs(self.folder, exist_ok=True)
        with open(self.config, "w", encoding="utf-8") as f:
            json.dump(config, f, ensure_ascii=False)

    def wait_unlocked(self) -> None:
        """The server of a killed command may still be ending."""
        with contextlib.suppress(FileNotFoundError), open(os.path.join(self.data, "lock")) as lock:
            if not take_lock(lock, LOCK_SECONDS):
                raise Failed("another process uses " + self.data)

    def failure(self) -> Failed:
        return Failed("%s has ended; its log is %s\n%s" % (
            self.build, self.log, "\n".join(read(self.log).splitlines()[-3:])))

    def answers(self, path: str) -> bool:
        with contextlib.suppress(AdminError):
            self.admin.text("GET", path)
            return True
        return False

    @contextlib.contextmanager
    def running(self, more: Json | None = None, probe: str = "/readyz") -> Iterator[Json]:
        """Yields the node's addresses once `probe` succeeds. It is killed if the block fails."""
        self.configure(more or {})
        self.wait_unlocked()
        with open(self.log, "ab") as log:
            self.started = time.monotonic()
            self.process = subprocess.Popen(
                [self.program, "--config", self.config], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, start_new_session=True, preexec_fn=die_with_parent)
        self.nodes[0]["pid"] = self.process.pid
        try:
            while not self.answers(probe):
                if self.process.poll() is not None:
                    raise self.failure()
                if time.monotonic() - self.started > START_SECONDS:
                    raise Failed("%s is not ready after %d s" % (self.build, START_SECONDS))
                time.sleep(START_POLL_SECONDS)
            yield self.nodes[0]
            if self.process.returncode is None:
                self.process.terminate()
                if self.process.wait() != 0:
                    raise self.failure()
        except (Lost, Refused, AdminError, OSError) as e:
            raise Failed("%s; the server's log is %s" % (e, self.log)) from e
        finally:
            self.kill()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def work(self) -> dict[str, float]:
        """Returns the consumption since the start, without making the node work."""
        return {"seconds": time.monotonic() - self.started, "rchar": read_bytes(self.process.pid),
                "cpu_us": process_cpu_us(self.process.pid)}

    def work_since(self, before: dict[str, float], operations: int = 1) -> dict[str, float]:
        return {key: (now - before[key]) / operations for key, now in self.work().items()}

    def indexer_work(self) -> dict[str, float]:
        """Returns what the indexer's threads have consumed, so without RocksDB's compactions."""
        used = {"rchar": 0.0, "cpu_us": 0.0}
        for thread in glob.glob("/proc/%d/task/*/" % self.process.pid):
            if read(thread + "comm").startswith("indexer"):
                used["rchar"] += int(re.findall(r"rchar: (\d+)", read(thread + "io"))[0])
                used["cpu_us"] += int(read(thread + "schedstat").split()[0]) / 1000
        return used

    def peak_bytes(self) -> int:
        """Returns the highest resident memory since the start."""
        status = read("/proc/%d/status" % self.process.pid)
        return 1024 * int(re.findall(r"VmHWM:\s*(\d+)", status)[0])
