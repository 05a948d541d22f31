"""dns.py: ops/domain dns: the DNS records that a domain needs."""
from __future__ import annotations

import json
import re

from tidemark import options
from tidemark.account_names import ascii_domain
from tidemark.admin import Json, local_or_given
from tidemark.cli.common import CONFIG
from tidemark.cli.parser import Given
from tidemark.messages import Trouble, Usage, print_json, say
from tidemark.mta.settings import printed_by_server


def dns_name(verb: str, name: str) -> str:
    domain = ascii_domain(options.domain(verb, name)).removesuffix(".")
    if not all(re.fullmatch(r"[\w-]{1,63}", label, re.ASCII) for label in domain.split(".")):
        raise Usage("%s: '%s' is not a valid domain name" % (verb, name))
    return domain


def zone_lines(records: list[Json]) -> list[str]:
    width = max(len(r["name"]) for r in records) + 1
    return ["%-*s IN %-5s %s" % (width, r["name"] + ".", r["type"], r["value"]) for r in records]


def find_records(given: Given, domain: str) -> Json:
    """Another configuration file may belong to another server than the one that is running."""
    why = "pass --admin to get them"
    if given.admin or given.config == CONFIG.default:
        try:
            return local_or_given(given.admin, given.token).get("/domains/%s/dns" % domain)
        except Trouble as e:
            if given.admin:
                raise
            why = str(e)
    found: Json = json.loads(printed_by_server(given.config, "--dns-records", domain))
    say("warning: the DKIM records and other nodes' MX records are missing: " + why)
    return found


def run(given: Given) -> int:
    found = find_records(given, dns_name("dns", given.name))
    if found["warning"]:
        say("warning: %s in %s" % (found["warning"].replace("the operator must ", ""),
                                   given.config))
    shared = found.get("operator_records", [])  # Earlier releases have none.
    if given.json:
        print_json({"records": found["records"], "operator_records": shared})
        return 0
    print("\n".join(zone_lines(found["records"])))
    if shared:
        print("; The operator publishes these once for all domains:", *zone_lines(shared), sep="\n")
    return 0
