"""bound_site.py: what the tests of accounts that are bound to LDAP entries observe on a node."""
import json
from typing import Any, Optional

from lib.mtac import tidemark
from lib.slapd import LdapSite
from lib.waiting import wait_until

FAILED, BLOCKED, UNAVAILABLE = "AUTHENTICATIONFAILED", "CONTACTADMIN", "UNAVAILABLE"
OFTEN = {"reread-interval": "1s"}


def command(site: LdapSite, *words: str) -> Any:
    return tidemark(*words, "--admin", "%s:%d" % (site.server.host, site.server.ports["admin"]))


def account(site: LdapSite, *words: str) -> Any:
    """Runs `tidemark account`, and returns its JSON."""
    done = command(site, "account", *words)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout.splitlines()[-1])


def problems(site: LdapSite) -> dict[str, str]:
    return {p["check"]: p["what"]
            for p in site.server.admin.checked("GET", "/cluster/health")["problems"]
            if p["check"].startswith("ldap_")}


def wait_for_problem(site: LdapSite, check: str, text: str = "") -> None:
    wait_until(lambda: check in (found := problems(site)) and text in found[check])


def departure(site: LdapSite, name: str) -> Any:
    return site.accounts()[name].get("departed", {}).get("how")


def session(site: LdapSite, name: str, password: str = "pw") -> Any:
    c = site.connect()
    c.login(name, password)
    return c


def wait_for_bye(c: Any) -> None:
    with c:
        assert c.read_response().name == "BYE"


def inbox(site: LdapSite, name: str, password: str = "pw") -> tuple[int, int]:
    """Returns the number of its messages, and its UIDVALIDITY."""
    with session(site, name, password) as c:
        values = c.okay("STATUS INBOX (MESSAGES UIDVALIDITY)").one("STATUS").values[-1]
        return values[1], values[3]


def log_in_by_token(site: LdapSite, token: str, name: str, acts_for: Optional[str]) -> str:
    user = acts_for + "*" + name if acts_for else name
    with site.connect() as c:
        result = c.authenticate(
            "XOAUTH2", ("user=%s\1auth=Bearer %s\1\1" % (user, token)).encode())
        return "OK" if result.ok else str(result.code)
