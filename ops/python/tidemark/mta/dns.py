"""dns.py: ops/domain dns: the DNS records that lead mail servers and mail clients to this server
(RFC 6186, RFC 8314, RFC 5804 and RFC 8620)."""
from __future__ import annotations

import ipaddress

from tidemark import options
from tidemark.account_names import ascii_domain
from tidemark.cli.parser import Given
from tidemark.messages import Usage, print_json, say
from tidemark.mta.settings import Settings

# The SRV name, the option and the priority. Clients prefer the lowest priority.
SERVICES = [("imaps", "imaps.listen", 0), ("imap", "imap.listen", 1),
            ("pop3s", "pop3s.listen", 10), ("pop3", "pop3.listen", 11),
            ("sieve", "managesieve.listen", 0)]


def public_port(settings: Settings, option: str) -> int:
    """Returns 0 if the service is off, or reachable only from this machine."""
    return next((port for host, port in settings.listeners(option)
                 if host == "*" or not ipaddress.ip_address(host.strip("[]")).is_loopback), 0)


def records(settings: Settings, domain: str) -> list[tuple[str, str, str]]:
    host, mta = settings.public_host().rstrip("."), settings.mta_host().rstrip(".")
    services = [(name, priority, public_port(settings, option), host)
                for name, option, priority in SERVICES]
    # A reverse proxy is assumed to use the standard port.
    https = public_port(settings, "jmap.tls") or 443 * bool(settings.listeners("jmap.listen"))
    services += [("jmap", 0, https, host), ("submissions", 0, 465, mta),
                 ("submission", 1, 587, mta)]
    found = [(domain, "MX", "10 %s." % mta)]
    found += [("_%s._tcp.%s" % (name, domain), "SRV", "%d 1 %d %s." % (priority, port, target))
              for name, priority, port, target in services if port]
    return found + [("autoconfig." + domain, "CNAME", host + ".")] * (https == 443)


def run(given: Given) -> int:
    domain = ascii_domain(options.domain("dns", given.name)).removesuffix(".")
    if not all(0 < len(label) < 64 for label in domain.split(".")):
        raise Usage("dns: '%s' is not a valid domain name" % given.name)
    settings = Settings(given.config)
    if "." not in settings.public_host():
        say("warning: %s is not a public host name; set about.hostname in %s" %
            (settings.public_host(), settings.path))
    found = records(settings, domain)
    if given.json:
        print_json({"records": [dict(zip(("name", "type", "value"), one)) for one in found]})
        return 0
    width = max(len(name) for name, _, _ in found) + 1
    for name, kind, value in found:
        print("%-*s IN %-5s %s" % (width, name + ".", kind, value))
    return 0
