"""hosted.py: warns of an address in a domain that the server does not host."""
from __future__ import annotations

from tidemark.admin import Admin, AdminError, path_part
from tidemark.messages import say
from tidemark.terminal import clean


def warn_unless_hosted(admin: Admin, address: str) -> None:
    """Is silent on a server that leaves all domains to its MTA, and on an older one."""
    local, _, domain = address.rpartition("@")
    if not local or not domain:
        return
    try:
        state = admin.get("/domains/%s/hosted" % path_part(domain))
        if state["hosted"] or not (state["mta_lookup"] or admin.get("/domains?limit=1")["domains"]):
            return
    except AdminError:
        return
    say("warning: the domain %s does not exist on this server; check the spelling, or add it with "
        "`ops/domain add`" % clean(domain))
