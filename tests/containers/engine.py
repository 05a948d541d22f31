"""engine.py: Podman with its own storage, in its own network, mount and PID namespaces.

Only builds use this machine's network, for apt and micromamba. Containers have no route to other
hosts."""
import os
import pathlib
import platform
import resource
import shutil
import subprocess

from lib import trees
from lib.server import ROOT

HOME = pathlib.Path(ROOT, "build/containers")
BASE = "localhost/tidemark-base"
MICROMAMBA = "localhost/mambaorg/micromamba:2"  # Podman prefers it to the registry's image.
HOST = "192.0.2.1"  # the address at which containers reach the test

SETTINGS = """\
[containers]
default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
image_default_format = "v2s2"
[network]
network_backend = "netavark"
network_config_dir = "{home}/networks"
"""
STORAGE = '[storage]\ndriver = "overlay"\nrunroot = "/run/storage"\ngraphroot = "%s/storage"\n'
# /etc/resolv.conf may be a link into /run. catatonit reaps the orphans.
INIT = """
resolver=$(realpath /etc/resolv.conf) && cp "$resolver" "$0/resolv.conf"
mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm && mkdir /run/lock
[ -e "$resolver" ] || install -D /dev/null "$resolver"
mount --bind "$0/resolv.conf" "$resolver"
ip link set lo up && ip address add "$1" dev lo
echo ready && exec catatonit -- cat
"""


class Engine:
    def __init__(self):
        HOME.mkdir(parents=True, exist_ok=True)
        (HOME / "containers.conf").write_text(SETTINGS.format(
            home=HOME, files=resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        (HOME / "storage.conf").write_text(STORAGE % HOME)
        self.env = {"PATH": "/usr/sbin:/usr/bin", "HOME": str(HOME), "BASE": BASE,
                    "BUILDAH_FORMAT": "docker", "CONTAINERS_CONF": str(HOME / "containers.conf"),
                    "CONTAINERS_STORAGE_CONF": str(HOME / "storage.conf")}
        self.init = subprocess.Popen(
            ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child", "sh", "-ec",
             INIT, HOME, HOST], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.init.stdout.readline() == b"ready\n"
        self.clear()

    def run(self, *command, cwd=ROOT, stdin="", check=True, online=False):
        ns = "/proc/%d/ns/" % self.init.pid
        enter = ["nsenter", "--mount=" + ns + "mnt", "--pid=" + ns + "pid_for_children"]
        env = dict(self.env)
        if not online:
            enter.append("--net=" + ns + "net")
        elif "http_proxy" in os.environ:
            env["http_proxy"] = os.environ["http_proxy"]
        r = subprocess.run([*enter, "env", "-C", cwd, *command], env=env, input=stdin, text=True,
                           capture_output=True, timeout=7200 if online else 600)
        assert r.returncode == 0 or not check, r.stdout[-3000:] + r.stderr[-3000:]
        return r

    def podman(self, *words, **options):
        return self.run("podman", *words, **options).stdout.strip()

    def has_image(self, name):
        return self.run("podman", "image", "exists", name, check=False).returncode == 0

    def is_healthy(self, container):
        return self.run("podman", "healthcheck", "run", container, check=False).returncode == 0

    def import_base(self):
        if not self.has_image(BASE):
            tree = trees.fresh(platform.freedesktop_os_release()["VERSION_CODENAME"])
            self.run("sh", "-c", 'tar -C "$0" -c . | podman import - "$1"', tree, BASE)
        if not self.has_image(MICROMAMBA):
            self.run("sh", "-c", 'tar -h --transform "s|.*|bin/micromamba|" -c "$0" | '
                     'podman import - "$1"', shutil.which("micromamba"), MICROMAMBA)

    def build_images(self):
        self.import_base()
        (HOME / "ccache").mkdir(exist_ok=True)
        options = "--network=host --volume=%s/ccache:/root/.cache/ccache" % HOME
        for project, more in ("three-nodes", []), ("one-node", ["-f", "../certbot.yaml"]):
            r = self.run("podman-compose", "-f", "compose.yaml", *more,
                         "--podman-build-args=" + options, "build",
                         cwd=ROOT + "/ops/containers/" + project, online=True)
            # podman-compose 1.0 succeeds even if a build fails.
            assert "\nError: " not in r.stderr, r.stdout[-3000:] + r.stderr[-3000:]
        self.podman("image", "prune", "--force", "--filter", "until=24h")

    def use_own_name_server(self):
        (HOME / "resolv.conf").write_text("nameserver %s\n" % HOST)

    def clear(self):
        """Removes everything except the images, and prints the end of each container's log."""
        for name in self.podman("ps", "--all", "--format", "{{.Names}}").split():
            r = self.run("podman", "logs", "--tail", "30", name, check=False)
            print("---- %s\n%s%s" % (name, r.stdout, r.stderr))
        self.podman("rm", "--all", "--force", "--time", "0")
        self.podman("pod", "rm", "--all", "--force")
        self.podman("volume", "rm", "--all", "--force")
        self.podman("network", "prune", "--force")

    def close(self):
        self.init.communicate()
