"""The commands of docs/tutorial.md work on a fresh system of each Debian release."""
import os
import re

import pytest

from lib import trees
from lib.server import ROOT
from lib.waiting import wait_until

pytestmark = pytest.mark.slow
PASSWORD = "plum-tree-42x"
ARCHIVED = "curl -ks -u archive@example.org:%s 'imaps://localhost/INBOX;MAILINDEX=1' || true"
# Stands in for a request to Let's Encrypt, and runs the hook as certbot does.
CERTBOT = """certbot() {
    export RENEWED_LINEAGE=/etc/letsencrypt/live/$4
    mkdir -p $RENEWED_LINEAGE
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$4 -addext subjectAltName=DNS:$4 \\
        -keyout $RENEWED_LINEAGE/privkey.pem -out $RENEWED_LINEAGE/fullchain.pem
    $6
}
"""
VERIFYING = ("curl --cacert /etc/letsencrypt/live/mail.example.org/fullchain.pem "
             "--connect-to ::127.0.0.1:")


def blocks(page, start="sh"):
    """Returns the page's commands, with the password that a reader would type."""
    with open(os.path.join(ROOT, "docs", page)) as f:
        text = re.sub(r"( -u \S+@example.org)", r"\1:" + PASSWORD, f.read())
    text = re.sub(r"(?m)^(tidemark account add \S+)$", r"\1 <<<" + PASSWORD, text)
    return re.findall(r"(?ms)^ *```(?=%s)\w*\n(.*?)^ *```$" % start, text)


@pytest.mark.parametrize("release", trees.RELEASES)
def test_from_nothing_to_a_message_and_a_backup(release, boot):
    systems = boot(release)
    systems.sh(1, "install -Dt build %s" % systems.upload(1, trees.package(release)))
    *setup, send, read, back_up, certify, publish = blocks("tutorial.md")
    for block in *setup, send:
        systems.sh(1, block)
    wait_until(lambda: "It works." in systems.sh(1, read.strip() + " || true"), step=1)
    systems.sh(1, back_up)
    systems.sh(1, "systemctl is-active tidemark-backup.timer")

    systems.sh(1, CERTBOT + certify)
    for block in send, read:
        systems.sh(1, block.replace("curl -k", VERIFYING).replace("localhost", "mail.example.org"))
    assert "v=DKIM1" in systems.sh(1, publish)

    archive, = blocks("mta.md", "\npostconf -e 'recipient_bcc")
    systems.sh(1, "tidemark account add archive@example.org <<<" + PASSWORD)
    systems.sh(1, archive.replace("@example.com", "@example.org") + "postfix reload")
    systems.sh(1, send)
    wait_until(lambda: "It works." in systems.sh(1, ARCHIVED % PASSWORD), step=1)
