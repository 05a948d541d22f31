"""An employee's life in a real slapd, as three nodes see it."""
import json
from types import SimpleNamespace

import pytest

from lib.bound_site import (BLOCKED, FAILED, OFTEN, account, departure, inbox, problems, session,
                            wait_for_bye, wait_for_problem)
from lib.slapd import BASE, SERVICE, LdapSite, Slapd, user_dn
from lib.waiting import wait_until

pytestmark = pytest.mark.ci
JOE, ANN, NEW = (uid + "@example.org" for uid in ("joe", "ann", "new"))


class NodeSite(LdapSite):
    def __init__(self, cluster, node):
        self.server = SimpleNamespace(
            host=cluster.host(node), admin=cluster.admin(node),
            ports={name: cluster.port(node, name) for name in ("imap", "lmtp", "admin")})


@pytest.fixture
def slapd():
    s = Slapd(None)
    yield s
    s.remove()


def test_all_nodes_agree_on_renames_leavers_and_successors(make_cluster, slapd, tmp_path):
    (tmp_path / "secret").write_text("service\n")
    for uid in "joe", "ann", "boss":
        slapd.add_user(uid)
    ldap = {"servers": [slapd.url], "starttls": False, "base": BASE, "bind-dn": SERVICE,
            "password-file": str(tmp_path / "secret"), **OFTEN}
    cluster = make_cluster(partitions=6, env={"NODE_OPTIONS": "ldap: %s\n%s" % (
        json.dumps(ldap), "users: {create-accounts: true, follow-userdb: true}")})
    sites = one, two, three = [NodeSite(cluster, node) for node in cluster.ids()]
    assert [one.deliver(JOE), two.deliver(ANN), three.deliver("boss@example.org")] == [250] * 3
    before, app = inbox(two, ANN), one.app_password(JOE)

    slapd.replace(user_dn("ann"), "mail", NEW)
    assert [inbox(site, NEW) for site in sites] == [before] * 3
    wait_until(lambda: ANN not in three.accounts())

    sessions = [session(site, JOE) for site in sites]
    slapd.change(user_dn("joe"), "delete")
    for c in sessions:
        wait_for_bye(c)
    slapd.kill()
    cluster.kill(1)
    assert [two.log_in(JOE, password) for password in (app, "pw")] == [BLOCKED, BLOCKED]
    cluster.heal()
    assert [site.log_in(JOE, app) for site in sites] == [BLOCKED] * 3
    assert departure(one, JOE) == "removed"

    slapd.start()
    slapd.add_user("joanna", mail=JOE, userPassword="hers")
    for site in sites:
        wait_for_problem(site, "ldap_newcomer", JOE)
    assert {(site.log_in(JOE, "hers"), site.deliver(JOE)) for site in sites} == {(BLOCKED, 450)}
    account(two, "set-aside", JOE)
    assert [site.deliver(JOE) for site in sites] == [250] * 3
    assert {(inbox(site, JOE, "hers")[0], site.log_in(JOE, app)) for site in sites} == {(3, FAILED)}
    wait_until(lambda: not any(map(problems, sites)))
