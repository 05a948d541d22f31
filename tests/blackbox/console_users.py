"""Users with roles, who sign in to the web console."""
import os
import subprocess

from lib.consolec import Console
from lib.server import ROOT


def console(site, **headers):
    return Console(site.server.ports["console"], **headers)


def with_role(site, role):
    user = site.user()
    user.put("/role", {"role": role})
    return user


def signed_in(site, role):
    return console(site).login(with_role(site, role).name)


def tool(site, *arguments, **options):
    return subprocess.run([os.path.join(ROOT, "ops", arguments[0]), *arguments[1:], "--admin",
                           "127.0.0.1:%d" % site.server.ports["admin"]],
                          capture_output=True, text=True, **options)
