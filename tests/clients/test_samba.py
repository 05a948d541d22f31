"""The section `ldap`, with Samba as an Active Directory domain controller.

Samba's paths are fixed, so it runs in a mount namespace with its unpacked packages over /usr. Its
ports are fixed too, so it gets a loopback address of its own."""
import os
import re
import shutil
import signal
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Iterator

import pytest
import yaml

from lib.bound_site import (BLOCKED, FAILED, OFTEN, account, command, departure, inbox, problems,
                            session, wait_for_bye, wait_for_problem)
from lib.mtac import add_domain
from lib.mtas import contents, unpacked
from lib.server import ROOT, certificates, issue
from lib.slapd import LdapSite, accepts_connections
from lib.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.tidemark_only]
PASSWORD = "Correct-Horse-7"
ADDRESS = "127.38.%d.%d" % (os.getpid() // 250 % 250, os.getpid() % 250 + 1)
OVERLAY = 'mount -t overlay -o "lowerdir=$0/usr:/usr" overlay /usr && exec "$@"'
CONFIG = """[global]
netbios name = DC
realm = EXAMPLE.ORG
workgroup = EXAMPLE
server role = active directory domain controller
server services = ldap
interfaces = {address}/8
bind interfaces only = yes
tls certfile = {folder}/dc.pem
tls keyfile = {folder}/dc.key
tls cafile = {folder}/ca.pem
log file = {folder}/log
vfs objects = dfs_samba4 acl_xattr xattr_tdb
"""
FOLDERS = ("private dir", "lock directory", "state directory", "cache directory", "pid directory",
           "binddns dir", "ncalrpc dir", "winbindd socket directory")


class Samba:
    def __init__(self, folder: str) -> None:
        root = unpacked("samba", "samba-ad-provision", "samba-dsdb-modules", "samba-vfs-modules")
        self.enter = ["unshare", "--mount", "sh", "-c", OVERLAY, root]
        if subprocess.run(self.enter + ["true"], capture_output=True).returncode != 0:
            pytest.skip("needs root, mount namespaces and overlayfs")
        self.config = folder + "/smb.conf"
        shutil.copytree(certificates(), folder, dirs_exist_ok=True)
        issue(folder, "dc", "subjectAltName=IP:" + ADDRESS)
        with open(self.config, "w") as f:
            f.write(CONFIG.format(folder=folder, address=ADDRESS))
            for name in FOLDERS:
                os.mkdir("%s/%s" % (folder, name.split()[0]), 0o755)
                f.write("%s = %s/%s\n" % (name, folder, name.split()[0]))
            f.write("[sysvol]\npath = {0}/sysvol\n[netlogon]\npath = {0}/scripts\n".format(folder))
        self.tool("domain", "provision", "--realm=EXAMPLE.ORG", "--domain=EXAMPLE",
                  "--dns-backend=NONE", "--host-name=dc", "--host-ip=" + ADDRESS,
                  "--adminpass=" + PASSWORD)

    def tool(self, *arguments: str) -> str:
        done = subprocess.run([*self.enter, "/usr/bin/samba-tool", *arguments, "-s", self.config],
                              text=True, capture_output=True)
        assert done.returncode == 0, done.stderr[-3000:]
        return done.stdout

    def failed_binds(self, name: str) -> int:
        return int(re.findall(r"badPwdCount: (\d+)", self.tool("user", "show", name))[0])

    def add_user(self, name: str, *options: str) -> None:
        self.tool("user", "add", name, PASSWORD, "--mail-address=%s@example.org" % name, *options)


@pytest.fixture(scope="module")
def samba() -> Iterator[Samba]:
    with tempfile.TemporaryDirectory(prefix="tidemark-samba-") as folder:
        s = Samba(folder)
        s.add_user("tidemark")
        with open(folder + "/output", "w") as output:
            process = subprocess.Popen(
                [*s.enter, "/usr/sbin/samba", "-i", "-M", "single", "-s", s.config],
                stdin=subprocess.PIPE, stdout=output, stderr=output)
        try:
            wait_until(lambda: process.poll() is not None or accepts_connections(ADDRESS, 636))
            assert process.poll() is None, contents(folder + "/output")
            yield s
        finally:
            process.send_signal(signal.SIGKILL)
            process.communicate()


def options_in_the_manual() -> dict[str, Any]:
    manual = contents(ROOT + "/docs/accounts.md")
    example = re.findall(r"^   ldap:\n(?:     .*\n)+", manual, re.M)[0]
    options = yaml.safe_load(example)["ldap"]
    options["bind_dn"] = options.pop("bind-dn")
    return {name: options[name] for name in options.keys() - {"servers", "ca", "password-file"}}


def test_active_directory(samba: Samba) -> None:
    samba.add_user("joe")
    samba.add_user("ann", "--must-change-at-next-login")
    for group, member in (("Sales Team", "joe"), ("Staff", "Sales Team")):
        samba.tool("group", "add", group)
        samba.tool("group", "addmembers", group, member)
    samba.tool("contact", "add", "Joe at home", "--mail-address=joe@example.org")
    samba.tool("domain", "passwordsettings", "set", "--account-lockout-threshold=5")
    options = options_in_the_manual()
    joe = "joe@example.org"
    for scheme in ("ldap", "ldaps"):
        with LdapSite(["%s://%s" % (scheme, ADDRESS)], {"timeout": "60s"}, PASSWORD,
                      **options) as site:
            assert [site.deliver(joe), site.deliver("nobody@example.org")] == [250, 550]
            assert site.log_in("JOE", PASSWORD) == "OK", site.server.log_tail()
            assert site.accounts()[joe]["groups"] == "domain-users sales-team staff users".split()
            for name, password in (("joe", ""), ("joe", "wrong"), ("ann", "wrong"),
                                   ("j*@example.org", PASSWORD), ("nobody", PASSWORD)):
                assert site.log_in(name, password) == "AUTHENTICATIONFAILED"
            assert site.log_in("ann", PASSWORD) == "EXPIRED"
            assert {site.log_in(joe, "an old password") for _ in range(8)} == {
                "AUTHENTICATIONFAILED"}
            assert site.log_in(joe, PASSWORD) == "OK"
            app = site.app_password(joe)
            assert site.log_in(joe, app) == "OK"
            if scheme == "ldap":
                samba.tool("user", "disable", "joe")
            else:
                samba.tool("user", "setexpiry", "joe", "--days=0")
            assert site.log_in(joe, PASSWORD) == site.log_in(joe, app) == "CONTACTADMIN"
            assert site.log_in(joe, "wrong") == "AUTHENTICATIONFAILED"
            assert site.deliver(joe) == 250
        samba.tool("user", "enable", "joe")


def test_further_addresses_and_contacts(samba: Samba, tmp_path: Path) -> None:
    samba.add_user("kim")
    samba.tool("contact", "add", "Supplier", "--mail-address=supplier@example.org")
    for kind, name in ("user", "kim"), ("contact", "Supplier"):
        editor = tmp_path / "editor"
        editor.write_text("#!/bin/sh\nsed -i '1a proxyAddresses: SMTP:%s.Work@example.org\\n"
                          "proxyAddresses: smtp:both@example.org' $1\n" % name)
        editor.chmod(0o755)
        samba.tool(kind, "edit", name, "--editor=%s" % editor)
    with LdapSite(["ldaps://" + ADDRESS], {"timeout": "60s"}, PASSWORD,
                  **options_in_the_manual()) as site:
        add_domain(site.server.admin, "example.org")
        assert [site.deliver(local + "@example.org") for local in (
            "kim.work", "both", "supplier", "supplier.work")] == [250, 250, 550, 550]
        assert {name: a["messages"] for name, a in site.accounts().items()}["kim@example.org"] == 2
        assert "supplier@example.org" not in site.accounts()


def test_the_directory_counts_only_binds_that_are_needed(samba: Samba) -> None:
    for name in "lee", "blocked", "local":
        samba.add_user(name)
    samba.tool("domain", "passwordsettings", "set", "--account-lockout-threshold=3")
    lee, options = "lee@example.org", options_in_the_manual()
    with LdapSite(["ldaps://" + ADDRESS], {"timeout": "60s"}, PASSWORD, **options) as site:
        admin = site.server.admin
        admin.add("local@example.org", "own")
        admin.checked("POST", "/accounts",
                      {"name": "blocked@example.org", "password": None, "blocked": "On leave"})
        assert site.deliver(lee) == 250
        app = site.app_password(lee)
        assert site.log_in("lee", app) == "OK"
        admin.checked("POST", "/accounts/%s/secure" % lee, {})
        for name, password in ("lee", app), ("blocked", "old"), ("local", "old"):
            for login in name, name + "@example.org":
                assert site.log_in(login, password) == "AUTHENTICATIONFAILED"
            assert samba.failed_binds(name) == 0
        with ThreadPoolExecutor(6) as pool:
            assert set(pool.map(site.log_in, ["lee", lee] * 3, ["old"] * 6)) == {
                "AUTHENTICATIONFAILED"}
        assert samba.failed_binds("lee") == 1 and site.log_in("lee", PASSWORD) == "OK"
    with LdapSite(["ldaps://" + ADDRESS], {"timeout": "60s"}, "mistyped", **options) as site, \
            ThreadPoolExecutor(8) as pool:
        assert set(pool.map(site.deliver, ["u%d@example.org" % i for i in range(8)])) == {451}
        assert samba.failed_binds("tidemark") == 1


def test_accounts_follow_the_guid(samba: Samba, tmp_path: Path) -> None:
    """It must be the last test, because it takes rights away as auditors advise."""
    leo, eva, new = (name + "@example.org" for name in ("leo", "eva", "new"))
    compatible = "Pre-Windows 2000 Compatible Access"
    for name in "leo", "eva":
        samba.add_user(name)
    with LdapSite(["ldaps://" + ADDRESS], {"timeout": "60s"}, PASSWORD,
                  **options_in_the_manual(), **OFTEN) as site:
        assert site.deliver(leo) == site.deliver(eva) == 250
        assert site.accounts()[leo]["entry"].startswith("objectguid/") and not problems(site)
        before, app = inbox(site, "eva", PASSWORD), site.app_password(leo)
        samba.tool("user", "rename", "eva", "--mail-address=" + new, "--samaccountname=new",
                   "--upn=" + new)
        wait_until(lambda: new in site.accounts())
        assert inbox(site, "new", PASSWORD) == inbox(site, eva, PASSWORD) == before

        leaver = session(site, leo, app)
        samba.tool("user", "disable", "leo")
        wait_for_bye(leaver)
        samba.tool("user", "delete", "leo")
        wait_until(lambda: departure(site, leo) == "removed")
        assert site.deliver(leo) == 550
        samba.add_user("leo")
        assert [site.log_in(leo, PASSWORD), site.log_in(leo, app)] == [BLOCKED, BLOCKED]
        assert site.deliver(leo) == 450
        account(site, "set-aside", leo)
        assert inbox(site, "leo", PASSWORD)[0] == 0 and site.log_in(leo, app) == FAILED

        editor = tmp_path / "editor"
        editor.write_text("#!/bin/sh\nsed -i '/^member:/d' $1\n")
        editor.chmod(0o755)
        samba.tool("group", "edit", compatible, "--editor=%s" % editor)
        assert "member:" not in samba.tool("group", "show", compatible)
        assert site.server.stop() == 0  # A connection keeps the groups of its bind.
        site.server.start()
        wait_for_problem(site, "ldap_status", "userAccountControl")
        assert command(site, "status").returncode != 0
        assert site.log_in(new, PASSWORD) == "OK" and not departure(site, new)
        samba.tool("group", "addmembers", compatible, "tidemark")
        assert site.server.stop() == 0
        site.server.start()
        leaver = session(site, new, PASSWORD)
        samba.tool("user", "disable", "new")
        wait_for_bye(leaver)
        assert not problems(site)
