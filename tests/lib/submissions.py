"""submissions.py: what must hold for authenticated SMTP connections with every MTA. The accounts
have the password "pw"."""
import contextlib

from lib.mails import simple_mail
from lib.mtac import Policy
from lib.waiting import wait_until

FAR = "far@outside.example"


def submit(port, name, recipients=1):
    """Returns the policy service's action at the end of a message."""
    with Policy(port) as c:
        return c.check(protocol_state="END-OF-MESSAGE", sasl_username=name, sender=name,
                       recipient_count=recipients)


def counts(admin, name):
    report = admin.checked("GET", "/accounts/%s/sending" % name)
    return [report[key]["day"]["used"] for key in ("account", "domain", "forwards")]


def forwarded(admin, domain):
    return admin.checked("GET", "/domains/%s/sending" % domain)["aliases"]["day"]["used"]


def at_limit(admin, check):
    """Returns the names that a health check lists."""
    return [name for problem in admin.checked("GET", "/cluster/health")["problems"]
            if problem["check"] == check for name in problem["what"].split(": ")[1].split(", ")]


@contextlib.contextmanager
def logged_in(mta, name, password="pw"):
    with contextlib.closing(mta.connect_for_submission()) as c:
        c.login(name, password)
        yield c


def begin(c, sender, *recipients):
    """Returns the code for each recipient."""
    assert c.mail(sender)[0] == 250
    return [c.rcpt(to)[0] for to in recipients]


def delivered(mta):
    mta.drain()
    return sorted(to for mail in mta.sink.take() for to in mail.recipients)


def check_limit(mta, admin, name):
    page = "/accounts/%s/sending" % name
    to = ["%d@outside.example" % i for i in range(4)]
    admin.checked("PUT", page, {"day": 3})
    with logged_in(mta, name) as c, logged_in(mta, name) as slow:
        assert begin(slow, name, FAR) == [250]
        assert begin(c, name, *to[:2]) == [250, 250]
        c.rset()
        assert begin(c, name, "unknown-" + name, *to) == [550, 250, 250, 250, 450]
        assert c.data(simple_mail())[0] == 250
        slow.send(b"BDAT %d LAST\r\n%s" % (len(simple_mail()), simple_mail()))
        assert slow.getreply()[0] == 450
        assert counts(admin, name) == [3, 3, 0]
        assert begin(c, name, to[3]) == [450]
        admin.checked("DELETE", page)
        assert c.rcpt(to[3])[0] == c.data(simple_mail())[0] == 250
    assert delivered(mta) == to
    wait_until(lambda: "sending limit" in str(admin.checked("GET", "/accounts/%s/trace" % name)))


def check_ended_sessions(mta, admin, name):
    """The intruder and the owner have the same IP address."""
    page = "/accounts/" + name
    phone = admin.checked("POST", page + "/app-passwords", {"name": "phone"})["password"]
    cases = [("pw", [("POST", page + "/kick")]),
             ("pw", [("PUT", page, {"password": "pw"})]),
             ("pw", [("PUT", page + "/access", {"blocked": why}) for why in ("spam", None)]),
             (phone, [("DELETE", page + "/app-passwords/phone")]),
             ("pw", [("POST", page + "/secure", {"password": "pw"})])]
    for password, requests in cases:
        with logged_in(mta, name, password) as idle, logged_in(mta, name, password) as midway:
            assert begin(midway, name, "a@victim.example", "b@victim.example") == [250, 250]
            for request in requests:
                admin.checked(*request)
            with logged_in(mta, name) as owner:
                owner.sendmail(name, [FAR], simple_mail())
                assert begin(idle, name, FAR) == [421], requests
                assert midway.data(simple_mail())[0] == 421, requests
        assert counts(admin, name)[0] == 1
        admin.checked("DELETE", page + "/sending")
    assert delivered(mta) == [FAR] * len(cases)
