"""Users receive and send with the addresses in ldap.address-attributes."""
import pytest

from lib.mtac import Lookup, Policy, add_alias, add_domain
from lib.ports import free_ports
from lib.slapd import BASE, LdapSite, Slapd, user_dn

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
JOE, ANN = "joe@example.org", "ann@example.org"


@pytest.fixture(scope="module")
def slapd():
    slapd = Slapd()
    slapd.add_user("ann")
    slapd.add_user("joe", mail=[JOE, "second@example.org"], proxyAddresses=[
        "SMTP:Joe.Smith@Example.org", "smtp:joe@elsewhere.example", "sip:phone@example.org"])
    yield slapd
    slapd.remove()


@pytest.fixture(scope="module")
def site(slapd):
    ports = dict(zip(("lookup", "policy"), free_ports(2)))
    env = {"TIDEMARKD_MTA_" + name.upper(): "127.0.0.1:%d" % ports[name] for name in ports}
    with LdapSite([slapd.tls_url], {"timeout": "60s"}, env=env,
                  **{"address-attributes": ["mail", "proxyAddresses"]}) as site:
        site.server.ports.update(ports)
        add_domain(site.server.admin, "example.org")
        assert site.log_in(JOE) == site.log_in(ANN) == "OK"
        yield site


def look_up(site, table, address):
    with Lookup(site.server.ports["lookup"]) as lookup:
        return lookup.get(table, address).strip()


def may_send(site, login, address):
    with Policy(site.server.ports["policy"]) as policy:
        return policy.may_send(login, address)


def recipient(site, address):
    """Delivers a message, and returns the account that has got it, or the reply's code."""
    def counts():
        return {name: a["messages"] for name, a in site.accounts().items()}

    before, code = counts(), site.deliver(address)
    if code != 250:
        return code
    (name,) = [name for name, count in counts().items() if count > before.get(name, 0)]
    return name


@pytest.mark.parametrize("address", ["second@example.org", "joe.smith@example.org",
                                     "Joe.Smith+tag@example.org"])
def test_a_user_receives_and_sends_with_each_address(site, address):
    assert recipient(site, address) == JOE
    assert [may_send(site, login, address) for login in (JOE, ANN)] == [True, False]
    assert look_up(site, "senders", address) == "OK " + JOE


@pytest.mark.parametrize("address", ["joe@elsewhere.example", "phone@example.org",
                                     "jo*@example.org", "\uff4aoe.smith@example.org"])
def test_other_domains_types_and_spellings_give_nothing(site, address):
    assert recipient(site, address) == 550 and not may_send(site, JOE, address)
    assert look_up(site, "recipients", address) == "NOTFOUND"


def test_an_address_creates_the_account_and_ends_with_its_value(site, slapd):
    dn = slapd.add_user("kim", proxyAddresses="smtp:k@example.org")
    assert recipient(site, "k@example.org") == "kim@example.org"
    slapd.replace(dn, "proxyAddresses", [])
    assert recipient(site, "k@example.org") == 550
    assert not may_send(site, "kim@example.org", "k@example.org")


def test_addresses_lead_to_the_entrys_account_whatever_its_name(site, slapd):
    old, new, further = (local + "@example.org" for local in ("maiden", "married", "m"))
    dn = slapd.add_user("maiden")
    assert recipient(site, old) == old
    slapd.replace(dn, "proxyAddresses", ["smtp:" + old, "smtp:" + further])
    slapd.replace(dn, "mail", new)
    assert [may_send(site, old, address) for address in (old, new, further)] == [True] * 3
    assert site.log_in(old) == site.log_in(new) == "OK"
    slapd.replace(dn, "mail", "sister@example.org")
    site.server.admin.add("sister@example.org", "own")
    assert recipient(site, further) == old and not may_send(site, "sister@example.org", further)


def test_a_new_users_address_does_not_lead_to_the_former_owner_of_her_name(site, slapd):
    dn = slapd.add_user("pat")
    assert site.log_in("pat@example.org") == "OK"
    slapd.replace(dn, "mail", "patrick@example.org")
    assert site.log_in("patrick@example.org") == "OK"
    slapd.add_user("patricia", mail="pat@example.org", proxyAddresses="smtp:tricia@example.org")
    assert recipient(site, "tricia@example.org") == 450
    assert not may_send(site, "patrick@example.org", "tricia@example.org")


def test_an_address_overrides_no_account_alias_or_user(site, slapd):
    site.server.admin.add("local@example.org", "own")
    add_alias(site.server.admin, "sales@example.org", ANN)
    add_domain(site.server.admin, "mirror.example", alias_of="example.org")
    slapd.add_user("unseen")
    owners = {ANN: ANN, "local@example.org": "local@example.org", "sales@example.org": ANN,
              "ann@mirror.example": ANN, "unseen@example.org": "unseen@example.org"}
    slapd.add_user("eve", proxyAddresses=["smtp:" + a for a in (*owners, "e@mirror.example")])
    assert recipient(site, "e@mirror.example") == "eve@example.org"
    assert recipient(site, "joe.smith@mirror.example") == JOE
    for address, owner in owners.items():
        assert not may_send(site, "eve@example.org", address)
        assert recipient(site, address) == owner


def test_a_second_mail_value_does_not_lock_out_the_user_whom_it_names(site, slapd):
    slapd.add_user("assistant", mail=["assistant@example.org", "boss@example.org"],
                   userPassword="other")
    slapd.add_user("boss")
    assert site.log_in("boss@example.org") == "OK"
    assert site.log_in("boss@example.org", "other") == "AUTHENTICATIONFAILED"
    assert recipient(site, "boss@example.org") == "boss@example.org"


def test_an_address_precedes_the_catch_all(site, slapd):
    add_domain(site.server.admin, "all.example", catch_all=[ANN])
    slapd.add_user("lee", proxyAddresses="smtp:lee@all.example")
    assert recipient(site, "lee@all.example") == "lee@example.org"
    assert recipient(site, "other@all.example") == ANN


def test_only_one_user_can_own_an_address(site, slapd):
    slapd.add("cn=list," + BASE, objectClass=["groupOfNames", "extensibleObject"], mail=ANN,
              member=user_dn("ann"), proxyAddresses="smtp:shared@example.org")
    assert recipient(site, "shared@example.org") == 550
    slapd.add_user("one", proxyAddresses=["smtp:shared@example.org", "both@example.org"])
    assert recipient(site, "shared@example.org") == "one@example.org"
    slapd.add_user("two", proxyAddresses="smtp:both@example.org")
    assert recipient(site, "both@example.org") == 451
    site.server.wait_log("several users have this address")


def test_an_outage_keeps_known_senders_and_defers_the_rest(site, slapd):
    assert may_send(site, JOE, "joe.smith@example.org")
    slapd.kill()
    try:
        assert may_send(site, JOE, "joe.smith@example.org")
        assert look_up(site, "senders", "new@example.org").startswith("TEMP")
        assert recipient(site, "joe.smith@example.org") == 451
    finally:
        slapd.start()
