"""The commands of tidemark-offsite.service, with a real restic and a local repository."""
import os
import re
import shutil
import subprocess

import pytest

import imapc
from mails import simple_mail
from server import ROOT, Server, binary

pytestmark = [pytest.mark.slow, pytest.mark.tidemark_only,
              pytest.mark.skipif(not shutil.which("restic"), reason="restic is not installed")]


def test_the_offsite_copy_is_encrypted_and_can_be_restored(tmp_path):
    env = dict(os.environ, RESTIC_REPOSITORY=str(tmp_path / "repository"), RESTIC_PASSWORD="secret",
               RESTIC_CACHE_DIR=str(tmp_path / "cache"), TIDEMARKD=binary())

    def run(*command, cwd=None):
        subprocess.run(command, env=env, cwd=cwd, check=True)

    def has_plain_text(folder):
        return subprocess.run(["grep", "-rq", "confidential", tmp_path / folder]).returncode == 0
    s = Server(extra="partitions: 1\n").start()
    try:
        s.admin.add("joe", "pw")
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            c.okay("APPEND INBOX ", imapc.Lit(simple_mail(body="confidential\r\n" * 20000)))
        run(ROOT + "/ops/backup", "--to", tmp_path / "backups", "--admin",
            "127.0.0.1:%d" % s.ports["admin"])
    finally:
        s.remove()
    run("restic", "init")
    with open(ROOT + "/ops/systemd/tidemark-offsite.service") as f:
        for command in re.findall("^ExecStart=(.*)", f.read(), re.M):
            run(*command.split(), cwd=tmp_path / "backups")
    run("restic", "restore", "latest", "--target", tmp_path / "restored")
    assert has_plain_text("restored") and not has_plain_text("repository")
    run(ROOT + "/ops/backup", "--check", "--to", tmp_path / "restored")
