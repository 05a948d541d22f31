"""ops/mta: prints the configuration of Postfix and its companions, or of Exim."""
from __future__ import annotations

import sys

from tidemark.cli.parser import Given
from tidemark.messages import Usage, say
from tidemark.mta import exim, postfix, stack
from tidemark.mta.alignment import aligned_domain
from tidemark.mta.dns import dns_name
from tidemark.mta.settings import Settings, services_of


def print_postfix(given: Given) -> None:
    settings = Settings(given.config)
    services = services_of(settings, given.host)
    if given.master:
        sys.stdout.write(postfix.master_cf(services))
        return
    if given.srs and not given.rspamd:
        say("warning: without --rspamd, SRS also rewrites the senders of JMAP users")
    sys.stdout.write(postfix.main_cf(settings, services) +
                     (stack.MILTER if given.rspamd else "") +
                     (stack.srs_settings(settings, services) if given.srs else "") +
                     (stack.sni_settings(settings) if given.sni else ""))


def print_exim(given: Given) -> None:
    settings = Settings(given.config)
    sys.stdout.write(exim.configuration(settings, services_of(settings, given.host)))


def print_rspamd(given: Given) -> None:
    settings = Settings(given.config)
    if given.lua + given.global_options + given.bayes > 1:
        raise Usage("specify only one of --lua, --options and --bayes")
    if given.bayes:
        sys.stdout.write(stack.BAYES)
    elif given.lua:
        sys.stdout.write(stack.rspamd_rule(settings, services_of(settings, given.host)))
    else:
        sys.stdout.write(stack.rspamd_options(settings) if given.global_options else stack.SIGNING)


def print_postsrsd(given: Given) -> None:
    domain = dns_name("postsrsd", given.domain)
    settings = Settings(given.config)
    sys.stdout.write(stack.postsrsd_defaults(settings, domain))
    aligned = aligned_domain(settings, domain)
    if aligned:
        say("warning: %s aligns with %s, so a forwarded forgery of that domain passes DMARC; "
            "register a domain only for SRS" % (domain, aligned))
