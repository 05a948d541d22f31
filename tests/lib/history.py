"""history.py: programs of earlier commits, built from the repository's history and kept."""
import fcntl
import os
import shutil
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# The releases in C17 were built with the system's compiler.
SCRIPT = """set -e; git archive "$1" | tar -x -C "$2"; cd "$2"
    grep -q 'C_STANDARD 17' CMakeLists.txt && [ -x /usr/bin/gcc ] && export CC=/usr/bin/gcc
    cmake --preset "$3" -DTIDEMARK_WERROR=OFF; cmake --build "build/$3" --target tidemarkd"""
SIEVE_WORKER = "tidemark-sieve"  # The server finds it in its own folder.


class NotBuilt(Exception):
    """It does not build; the text says why."""


def commit_of(name: str) -> str:
    r = subprocess.run(["git", "rev-parse", "-q", "--verify", "--short=12", name + "^{commit}"],
                       cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    if r.returncode != 0:
        raise LookupError("this clone has no commit " + name)
    return r.stdout.strip()


def needs_older_rocksdb(commit: str) -> bool:
    """Releases before 0.11.0 work only with RocksDB 8 or older, as in Debian 12."""
    def succeeds(*command: str) -> bool:
        return subprocess.run(command, cwd=ROOT).returncode == 0
    return succeeds("pkg-config", "--atleast-version=9", "rocksdb") and \
        not succeeds("git", "grep", "-q", "ROCKSDB_MAJOR", commit, "--", "CMakeLists.txt")


def extract_tools(name: str, folder: str) -> None:
    """Writes the commit's ops/ into the folder."""
    archive = subprocess.check_output(["git", "archive", commit_of(name), "ops"], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)


def program(name: str, preset: str) -> str:
    """The tidemarkd of a commit, in build/releases; it is built once."""
    commit = commit_of(name)
    if needs_older_rocksdb(commit):
        raise LookupError("%s does not build with the RocksDB of this system" % name)
    folder = os.path.join(ROOT, "build", "releases", preset, commit)
    os.makedirs(folder, exist_ok=True)
    with open(folder + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        kept = os.path.join(folder, "tidemarkd")
        if not os.path.exists(kept):
            build(commit, folder, preset)
    return kept


def build(commit: str, folder: str, preset: str) -> None:
    source = os.path.join(folder, "source")
    shutil.rmtree(source, ignore_errors=True)  # of a build that was broken off
    os.makedirs(source)
    r = subprocess.run(["bash", "-c", SCRIPT, "-", commit, source, preset], cwd=ROOT, text=True,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if r.returncode != 0:
        raise NotBuilt("%s does not build:\n%s" % (commit, r.stdout[-3000:]))
    built = os.path.join(source, "build", preset)
    if preset == "release" and os.path.exists(os.path.join(built, SIEVE_WORKER)):
        shutil.copy(os.path.join(built, SIEVE_WORKER), folder)
    os.rename(os.path.join(built, "tidemarkd"), os.path.join(folder, "tidemarkd"))
    shutil.rmtree(source)


if __name__ == "__main__":  # history.py COMMIT prints the path of that commit's release build
    print(program(sys.argv[1], "release"))
