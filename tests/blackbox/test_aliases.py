"""Aliases, catch-alls and domain aliases: who receives their mail, and who may send as them."""
import re

import pytest

from lib.guard_site import HAS_SIEVE
from lib.jmap_sender import Sender
from lib.waiting import wait_until
from named_site import running

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def site():
    yield from running()


def test_an_account_that_is_reached_twice_gets_one_copy(site):
    d = site.domain()
    joe, ann = site.add("joe@" + d, "ann@" + d)
    site.alias("info@" + d, joe, ann)
    site.alias("all@" + d, "info@" + d, joe)
    assert site.send("All@" + d, "nobody@" + d, joe, "info@" + d) == (
        [250, 550, 250, 250], [250, 250, 250])
    assert site.count(joe, ann) == [1, 1]
    assert not site.can_log_in("info@" + d)


def test_each_recipient_gets_the_reply_for_its_own_accounts(site):
    d = site.domain()
    joe, full = site.add("joe@" + d, "full@" + d)
    site.admin.checked("PUT", "/accounts/%s/quota" % full, {"messages": 1})
    site.send(full)
    site.alias("both@" + d, full, joe)
    site.alias("one@" + d, full)
    assert site.send("one@" + d, "both@" + d, full)[1] == [552, 250, 552]
    assert site.count(joe, full) == [1, 1]


def test_a_detail_passes_through_an_alias(site):
    d = site.domain()
    joe, ann = site.add("joe@" + d, "ann@" + d)
    assert site.alias("info@" + d, joe, "ann+Trash@" + d)["targets"] == [joe, "ann+Trash@" + d]
    site.send("info+Trash@" + d)
    site.send("info@" + d)
    assert [in_trash(site, name) for name in (joe, ann)] == [1, 2]


def in_trash(site, name):
    folders = site.admin.checked("GET", "/accounts/" + name)["folders"]
    return next(f["messages"] for f in folders if f["name"] == "Trash")


def test_catch_all_and_domain_alias(site):
    d = site.domain()
    joe, ann = site.add("joe@" + d, "ann@" + d)
    site.alias("info@" + d, ann)
    site.admin.checked("PUT", "/domains/" + d, {"catch_all": [joe]})
    mirror = site.domain(alias_of=d)
    for address, expected in (("x@" + d, [1, 0]), ("ann@" + mirror, [1, 1]),
                              ("info@" + mirror, [1, 2]), ("x@" + mirror, [2, 2])):
        assert site.send(address) == ([250], [250])
        assert site.count(joe, ann) == expected, address


def test_a_catch_all_without_its_account_is_no_loop(site):
    d = site.domain()
    site.admin.checked("PUT", "/domains/" + d, {"catch_all": ["gone@" + d]})
    assert site.alias("a@" + d, "x@" + d)["problem"] == "no target of the alias exists"


def test_a_loop_does_not_turn_a_deferral_into_a_rejection(site):
    d = site.domain()
    site.alias("a@" + d, "a@" + d, "joe@elsewhere.example")
    site.admin.checked("POST", "/domains/%s/suspend" % d, {"mail": "accept"})
    wait_until(lambda: site.send("a@" + d) == ([450], []), step=0.1)


def test_an_added_domain_does_not_fall_back_to_names_without_a_domain(site):
    """lmtp.domains is empty here, so all other domains do."""
    site.add("bare")
    d = site.domain()
    joe, = site.add("joe@" + d)
    assert site.send("bare@" + d, "bare@any.example") == ([550, 250], [250])
    assert site.login(joe).cmd("SETACL INBOX bare@%s lr" % d).status == "NO"
    site.alias("out@" + d, "bare@any.example", joe)
    assert site.send("out@" + d) == ([250], [250])
    assert site.count("bare", joe) == [1, 1]


def test_outside_targets_are_left_to_the_mta(site):
    d = site.domain()
    assert site.alias("out@" + d, "Joe@elsewhere.example")["problem"] is None
    assert site.send("out@" + d) == ([550], [])


def test_loops_and_nesting_are_bounded(site):
    d = site.domain()
    joe, = site.add("joe@" + d)
    assert site.alias("a@" + d, "b@" + d)["dead_ends"] == ["b@" + d]
    assert "loop" in site.alias("b@" + d, "a@" + d)["problem"]
    assert site.send("a@" + d) == ([550], [])
    site.admin.checked("PUT", "/aliases/b@" + d, {"targets": ["a@" + d, joe]})
    assert site.send("a@" + d) == ([250], [250])
    for i in range(11):
        site.alias("n%d@%s" % (i, d), "n%d@%s" % (i - 1, d) if i else joe)
    assert site.send("n9@" + d, "n10@" + d) == ([250, 550], [250])


@pytest.mark.slow
def test_fan_out_is_bounded(site):
    d = site.domain()
    joe, = site.add("joe@" + d)
    for i in range(5):
        site.alias("l%d@%s" % (i, d), joe, *("u%d.%d@far.example" % (i, k) for k in range(99)))
    site.alias("four@" + d, *("l%d@%s" % (i, d) for i in range(4)))
    site.alias("five@" + d, *("l%d@%s" % (i, d) for i in range(5)))
    assert site.send("four@" + d, "five@" + d) == ([250, 550], [250])


def test_a_target_is_tied_to_its_account(site):
    d = site.domain()
    joe, = site.add("joe@" + d)
    site.alias("info@" + d, joe)
    site.rename(joe, "jim@" + d, release=True)
    site.add(joe)
    assert site.admin.checked("GET", "/aliases/info@" + d)["targets"] == ["jim@" + d]
    site.send("info@" + d)
    assert site.count("jim@" + d, joe) == [1, 0]
    site.admin.delete("jim@" + d)
    site.add("jim@" + d)
    assert site.send("info@" + d) == ([550], [])
    assert site.admin.checked("GET", "/aliases/info@" + d)["deleted_targets"] == [joe]


def test_only_an_alias_that_names_the_account_lets_it_send(site):
    d = site.domain()
    joe, ann = site.add("joe@" + d, "ann@" + d)
    site.alias("info@" + d, joe)
    site.alias("nested@" + d, "info@" + d)
    site.alias("hers@" + d, ann)
    site.admin.checked("PUT", "/domains/" + d, {"catch_all": [joe]})
    mirror = site.domain(alias_of=d)
    sender = Sender(site.server, joe)
    site.keep(sender.http)
    for address in "nested@" + d, "hers@" + d, "any@" + d, "any@" + mirror:
        assert sender.create("Identity", email=address).get("type") == "forbiddenFrom", address
    assert "id" in sender.create("Identity", email="joe@" + mirror)
    sender.address = "info@" + d
    sender.identity = sender.create("Identity", email=sender.address)["id"]
    assert "id" in sender.send()
    assert [mail.sender for mail in site.relay.take()] == ["info@" + d]
    site.admin.checked("DELETE", "/aliases/info@" + d)
    assert sender.send()["type"].startswith("forbidden")


@pytest.mark.skipif(not HAS_SIEVE, reason="built without dovecot-dev")
def test_a_vacation_reply_cannot_come_from_a_catch_all_address(site):
    user = site.user()
    d = site.domain(catch_all=[user.name])
    user.activate('vacation :from "boss@%s" "Away";' % d)
    assert site.send("boss@" + d) == ([250], [250])
    reply, = site.relay.take()
    assert b"From: <%s>" % user.name.encode() in reply.data


def test_a_name_has_one_use(site):
    d = site.domain(max_aliases=1)
    joe, = site.add("joe@" + d)
    assert site.status("POST", "/aliases", {"name": joe, "targets": ["a@b.example"]}) == 409
    site.alias("info@" + d, joe)
    for path, body in (("/aliases", {"name": "INFO@" + d, "targets": [joe]}),
                       ("/accounts", {"name": "info@" + d, "password": "pw"}),
                       ("/accounts/%s/rename" % joe, {"name": "info@" + d}),
                       ("/aliases", {"name": "second@" + d, "targets": [joe]})):
        assert site.status("POST", path, body) == 409, body
    assert site.status("DELETE", "/aliases/" + joe) == 404
    site.admin.checked("DELETE", "/aliases/info@" + d)
    site.alias("second@" + d, joe)


@pytest.mark.parametrize("body", [
    {"name": "a@x.example"}, {"name": "a@x.example", "targets": []},
    {"name": "a@x.example", "targets": "b@x.example"}, {"name": "a@x.example", "targets": [1]},
    {"name": "a@x.example", "targets": ["b@x.example, c@x.example"]},
    {"name": "a@x.example", "targets": ["b@x.example\r\nRCPT"]},
    {"name": "a@x.example", "targets": ["t%d@x.example" % i for i in range(101)]},
    {"name": "@x.example", "targets": ["b@x.example"]}, {"name": "", "targets": ["b@x.example"]},
    {"name": "a/b@x.example", "targets": ["b@x.example"]}])
def test_invalid_aliases_are_refused(site, body):
    assert site.status("POST", "/aliases", body) == 400


def test_both_spellings_of_a_domain_mean_the_same_alias(site):
    joe, = site.add("joe@" + site.domain())
    site.alias("info@bücher.example", joe)
    ascii_name = "info@xn--bcher-kva.example"
    assert site.status("POST", "/aliases", {"name": ascii_name, "targets": [joe]}) == 409
    assert site.send(ascii_name) == ([250], [250])
    assert len(site.admin.checked("GET", "/aliases?domain=xn--bcher-kva.example")["aliases"]) == 1
    site.admin.checked("DELETE", "/aliases/" + ascii_name)


def test_a_token_stays_in_its_domain(site):
    mine, other = site.domain(), site.domain()
    joe, ann = site.add("joe@" + mine, "ann@" + other)
    site.alias("info@" + other, ann)
    token = site.as_domain(mine)
    for method, path, body in (
            ("POST", "/aliases", {"name": "boss@" + other, "targets": [joe]}),
            ("POST", "/aliases", {"name": "boss", "targets": [joe]}),
            ("PUT", "/aliases/info@" + other, {"targets": [joe]}),
            ("GET", "/aliases/info@" + other, None), ("DELETE", "/aliases/info@" + other, None),
            ("GET", "/aliases?domain=" + other, None),
            ("POST", "/accounts/%s/rename" % joe, {"name": "joe@" + other})):
        assert token.request(method, path, body)[0] == 403, (method, path)
    made = token.checked("POST", "/aliases", {"name": "x@" + mine, "targets": [ann, "no@" + other]})
    assert made["dead_ends"] == []
    assert [a["name"] for a in token.checked("GET", "/aliases")["aliases"]] == ["x@" + mine]


@pytest.mark.slow
def test_a_token_cannot_tell_what_exists_in_another_domain(site):
    mine, other, stopped = site.domain(), site.domain(), site.domain()
    mirror = site.domain(alias_of=other)
    joe, ann, gone, _ = site.add("joe@" + mine, "ann@" + other, "gone@" + other, "bob@" + stopped)
    site.alias("loop@" + other, "loop@" + other)
    site.alias("kept@" + mine, gone)
    site.admin.checked("DELETE", "/accounts/" + gone)
    site.admin.checked("POST", "/domains/%s/suspend" % stopped, {"mail": "reject"})
    token, name = site.as_domain(mine), "x@" + mine

    def responses(target):
        found = [token.request(*request)[:2] for request in (
            ("POST", "/aliases", {"name": name, "targets": [target]}),
            ("PUT", "/aliases/" + name, {"targets": [target, "nobody@" + mine]}),
            ("GET", "/aliases/" + name), ("GET", "/aliases?target=" + target),
            ("GET", "/aliases/" + target), ("DELETE", "/former-names/" + target),
            ("POST", "/accounts/%s/rename" % joe, {"name": target}),
            ("PUT", "/accounts/%s/addresses" % joe, {"addresses": [target]}),
            ("DELETE", "/aliases/" + name))]
        return re.sub(r"created\W+\d+", "", str(found).replace(target, "TARGET"))

    for target in "no@" + other, "loop@" + other, "bob@" + stopped, "no@" + mirror:
        assert responses(target) == responses(ann), target
    kept = token.checked("GET", "/aliases/kept@" + mine)
    assert (kept["targets"], kept["deleted_targets"], kept["problem"]) == ([gone], [], None)
    assert site.admin.checked("GET", "/aliases/kept@" + mine)["deleted_targets"] == [gone]
    assert site.as_domain(mirror).checked("POST", "/aliases", {
        "name": "x@" + mirror, "targets": ["no@" + mirror]})["problem"] is None

    own = token.checked("POST", "/aliases", {"name": name, "targets": ["no@" + mine]})
    assert own["problem"] == "no target of the alias exists" and own["dead_ends"] == ["no@" + mine]
    assert token.checked("PUT", "/aliases/" + name, {"targets": [joe.upper()]})["targets"] == [joe]
    token.checked("PUT", "/aliases/" + name, {"targets": [ann]})
    assert site.send(name) == ([250], [250]) and site.count(ann) == [1]
    token.checked("PUT", "/domains/" + mine, {"catch_all": ["no@" + other]})
    wait_until(lambda: token.checked("PUT", "/aliases/" + name,
                                     {"targets": ["no@" + mine]})["problem"] is None)


def test_a_suspended_domain_keeps_or_refuses_the_mail_of_its_aliases(site):
    joe, = site.add("joe@" + site.domain())
    for mail, code in ("accept", 250), ("defer", 450), ("reject", 550):
        d = site.domain()
        site.alias("info@" + d, joe)
        site.admin.checked("POST", "/domains/%s/suspend" % d, {"mail": mail})
        wait_until(lambda: site.send("info@" + d)[0] == [code], step=0.1)


def test_the_list_is_paged(site):
    d = site.domain()
    joe, = site.add("joe@" + d)
    site.rename(joe, "paged-account@" + d)
    names = ["paged%d@%s" % (i, d) for i in range(5)]
    for name in names:
        site.alias(name, joe)
    for query in "search=paged", "domain=" + d:
        pages = [{"next": ""}]
        while "next" in pages[-1]:
            pages.append(site.admin.checked(
                "GET", "/aliases?limit=2&%s&after=%s" % (query, pages[-1]["next"])))
        assert [[a["name"] for a in page["aliases"]] for page in pages[1:]] == [
            names[:2], names[2:4], names[4:]]


@pytest.mark.slow
def test_the_command(site):
    d = site.domain()
    joe, = site.add("joe@" + d)
    result, warnings = site.tool("alias", "add", "Info@" + d, joe + ", typo@" + d)
    assert result == {"name": "info@" + d, "done": "added"} and "typo@" + d in warnings
    assert site.tool("alias", "set", "info@" + d, joe)[1] == ""
    assert site.tool("alias", "show", "info@" + d)[0]["targets"] == [joe]
    assert len(site.tool("alias", "list", "--domain", d)[0]["aliases"]) == 1
    site.tool("alias", "delete", "info@" + d)
    assert "no such alias" in site.tool("alias", "show", "info@" + d, code=1)[1]
    assert "target" in site.tool("alias", "add", "info@" + d, code=1)[1]
