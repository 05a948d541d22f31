"""ops/mta: prints the configuration of Postfix or Exim."""
from __future__ import annotations

import sys

from tidemark import options
from tidemark.messages import Usage, run
from tidemark.mta import exim, postfix
from tidemark.mta.settings import DEFAULT_FILE, Settings, services_of


def main() -> int:
    mta = sys.argv[1] if len(sys.argv) > 1 else ""
    if mta not in ("postfix", "exim"):
        raise Usage("the first argument must be postfix or exim")
    known: options.Kinds = {"--config": options.text, "--host": options.host}
    given = options.parse(mta, sys.argv[2:],
                          {**known, "--master": None} if mta == "postfix" else known)
    settings = Settings(given.get("--config", [DEFAULT_FILE])[-1])
    services = services_of(settings, given.get("--host", [""])[-1])
    if mta == "exim":
        sys.stdout.write(exim.configuration(settings, services))
    elif "--master" in given:
        sys.stdout.write(postfix.master_cf(services))
    else:
        sys.stdout.write(postfix.main_cf(settings, services))
    return 0


if __name__ == "__main__":
    run(main)
