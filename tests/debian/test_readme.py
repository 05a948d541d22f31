"""The two commands of README.md work on a fresh system of each Debian release."""
import os

import pytest

from lib import trees
from lib.ports import free_ports
from lib.server import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", trees.RELEASES)]
TRY_OUT = """set -e; data=$(mktemp -d)
    ops/run --detach --data "$data" --imap $1 --imaps $2 --lmtp $3 --admin $4 --managesieve $5
    printf 'Subject: first\\r\\n\\r\\nHello\\r\\n' >"$data/message"
    curl -sS -u demo:demo -T "$data/message" imap://127.0.0.1:$1/INBOX
    curl -sS -u demo:demo "imap://127.0.0.1:$1/INBOX;MAILINDEX=1"
    ops/stop --data "$data"; rm -r "$data" """


def test_ops_run(release):
    assert "Subject: first" in trees.run(release, "bash", "-c", TRY_OUT, "-",
                                         *map(str, free_ports(5)))


def test_ops_test(release):
    trees.run_tests(release)


def test_installing_dovecot_leaves_no_service(release, boot):
    systems = boot(release)
    systems.sh(1, "mkdir ops; cp %s ops" % systems.upload(1, os.path.join(ROOT, "ops/lib.sh")))
    systems.sh(1, ". ops/lib.sh; install_without_services dovecot-imapd dovecot-pop3d iproute2")
    assert systems.sh(1, "systemctl is-enabled dovecot", fails=True) == "disabled\n"
    assert systems.sh(1, "systemctl show -P ExecMainStartTimestampMonotonic dovecot") == "0\n"
    assert systems.sh(1, "ss -Hltn") == ""
    assert systems.sh(1, "doveconf -h protocols").strip() == ""
    systems.sh(1, "test ! -e /usr/sbin/policy-rc.d")
