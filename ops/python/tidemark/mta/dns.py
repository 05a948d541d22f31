"""dns.py: ops/domain dns: the DNS records that lead mail servers and mail clients to this server.
The server's program computes them from the configuration file."""
from __future__ import annotations

import json

from tidemark import options
from tidemark.account_names import ascii_domain
from tidemark.cli.parser import Given
from tidemark.messages import Usage, print_json, say
from tidemark.mta.settings import printed_by_server


def run(given: Given) -> int:
    domain = ascii_domain(options.domain("dns", given.name)).removesuffix(".")
    if not all(0 < len(label) < 64 for label in domain.split(".")):
        raise Usage("dns: '%s' is not a valid domain name" % given.name)
    found = json.loads(printed_by_server(given.config, "--dns-records", domain))
    if found["warning"]:
        say("warning: %s in %s" % (found["warning"].replace("the operator must ", ""),
                                   given.config))
    if given.json:
        print_json({"records": found["records"]})
        return 0
    width = max(len(r["name"]) for r in found["records"]) + 1
    for r in found["records"]:
        print("%-*s IN %-5s %s" % (width, r["name"] + ".", r["type"], r["value"]))
    return 0
