"""Runs a temporary server, and collects what it reports about itself."""
import dataclasses
import json
import os
import re
import subprocess
import tempfile
import urllib.request
from typing import Any

# The services are on so that they register their metrics. The kernel chooses the ports.
CONFIG = """\
data: %s/data
partitions: 1
loops: 1
readers: 1
imap: {listen: []}
imaps: {listen: []}
lmtp: {listen: []}
pop3: {listen: "127.0.0.1:0"}
jmap: {listen: "127.0.0.1:0"}
push: {enabled: true}
admin: {listen: "127.0.0.1:0"}
console: {listen: "127.0.0.1:0"}
"""
TIMEOUT_SECONDS = 300


@dataclasses.dataclass
class Description:
    example: str  # the commented configuration
    option_paths: list[str]
    metrics: str
    admin_api: dict[str, Any]
    console_api: dict[str, Any]


def output_of(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def await_ports(server: "subprocess.Popen[str]") -> dict[str, str]:
    """Reads the log until the server is ready, and returns the port of each service."""
    assert server.stderr is not None
    log = ""
    for line in server.stderr:
        log += line
        if 'msg="ready"' in line:
            return dict(re.findall(r'msg="listening" service=(\S+) .*port=(\d+)', log))
    raise AssertionError("the server has not started:\n" + log)


def get(port: str, path: str, token: str) -> str:
    request = urllib.request.Request("http://127.0.0.1:%s%s" % (port, path),
                                     headers={"Authorization": "Bearer " + token})
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(request, timeout=TIMEOUT_SECONDS) as response:
        return str(response.read(), "utf-8")


def describe(program: str) -> Description:
    with tempfile.TemporaryDirectory() as folder:
        config = os.path.join(folder, "tidemarkd.yaml")
        with open(config, "w", encoding="utf-8") as f:
            f.write(CONFIG % folder)
        settings = output_of(program, "--config", config, "--print-config")
        with subprocess.Popen([program, "--config", config], stderr=subprocess.PIPE,
                              text=True) as server:
            try:
                ports = await_ports(server)
                with open(os.path.join(folder, "data/admin-token"), encoding="utf-8") as f:
                    token = f.read().strip()
                return Description(
                    output_of(program, "--print-config"), re.findall(r"^(.*?)=", settings, re.M),
                    get(ports["admin"], "/metrics", token),
                    json.loads(get(ports["admin"], "/openapi.json", token)),
                    json.loads(get(ports["console"], "/api/openapi.json", token)))
            finally:
                server.kill()
