"""What `apt purge` removes, leaves and says, on a machine that is a folder."""
import os
import subprocess

import pytest

from lib.server import ROOT

pytestmark = pytest.mark.tidemark_only


def purge(machine, *files, config="data: /var/lib/tidemark\n"):
    """What it said, and the files that are left."""
    files = {"etc/tidemark/tidemarkd.yaml": config, "usr/lib/tidemark/x": "",
             **dict.fromkeys(files, "")}
    for name, text in files.items():
        (machine / name).parent.mkdir(parents=True, exist_ok=True)
        (machine / name).write_text(text)
    with open(os.path.join(ROOT, "ops/install.d/debian/postrm")) as f:
        script = f.read()
    assert "DPKG_ROOT" in script  # else it would purge this machine
    r = subprocess.run(["sh", "-c", script, "postrm", "purge"], text=True, check=True,
                       env=dict(os.environ, DPKG_ROOT=str(machine)), stdout=subprocess.PIPE)
    return r.stdout.splitlines(), {name for name in files if (machine / name).exists()}


def test_nothing_is_left_of_an_empty_server(tmp_path):
    (tmp_path / "var/lib/tidemark/log").mkdir(parents=True)
    assert purge(tmp_path) == ([], set())
    assert not (tmp_path / "var/lib/tidemark").exists()


def test_mail_and_backups_stay_and_are_named(tmp_path):
    files = ("var/lib/tidemark/node", "var/lib/tidemark.old/node", "var/backups/tidemark/format")
    said, left = purge(tmp_path, *files)
    assert left == set(files)
    assert said == ["tidemark: accounts and mail are still in /var/lib/tidemark",
                    "tidemark: accounts and mail are still in /var/lib/tidemark.old",
                    "tidemark: backups of accounts and mail are still in /var/backups/tidemark"]


@pytest.mark.parametrize("data", ["/srv/my mail", "/var/lib/tidemark/mail"])
def test_mail_and_backups_elsewhere(tmp_path, data):
    unit = "etc/systemd/system/tidemark-backup.service.d/override.conf"
    (tmp_path / unit).parent.mkdir(parents=True)
    (tmp_path / unit).write_text("[Service]\nExecStart=\n"
                                 "ExecStart=/usr/bin/tidemark backup --to /mnt/b\n")
    files = (data[1:] + "/node", "mnt/b/format")
    said, left = purge(tmp_path, *files, config='imap: {}\ndata: "%s"  # a disk\n' % data)
    assert left == set(files)
    assert any(data.startswith(line.rpartition(" in ")[2]) for line in said), said
    assert said[-1] == "tidemark: backups of accounts and mail are still in /mnt/b"
