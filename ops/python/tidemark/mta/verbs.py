"""ops/mta: prints the configuration of Postfix or Exim."""
from __future__ import annotations

import sys

from tidemark.cli.parser import Given
from tidemark.mta import exim, postfix
from tidemark.mta.settings import Settings, services_of


def print_postfix(given: Given) -> None:
    settings = Settings(given.config)
    services = services_of(settings, given.host)
    sys.stdout.write(postfix.master_cf(services) if given.master else
                     postfix.main_cf(settings, services))


def print_exim(given: Given) -> None:
    settings = Settings(given.config)
    sys.stdout.write(exim.configuration(settings, services_of(settings, given.host)))
