"""cold_commands.py: runs ops/cold, and waits until mail is packed."""
from lib.bitflips import run_script
from lib.waiting import wait_until


def cold(admin, *args, code=0):
    """Returns what ops/cold has printed, and its report."""
    got, text, report = run_script("cold", *args, "--admin", "%s:%d" % (admin.host, admin.port))
    assert got == code, text
    return text, report


def node_reports(admin):
    return admin.checked("GET", "/cold")["nodes"]


def live_bytes(admin):
    return sum(s["live_bytes"] for n in node_reports(admin) for s in n["stores"])


def wait_packed(admin, mails):
    """Waits until the packs hold all of `mails`, which come from bitflips.random_mail() and so are
    compressed by less than 30%."""
    wait_until(lambda: live_bytes(admin) > 0.72 * sum(map(len, mails)) and
               not any(n["due_bodies"] for n in node_reports(admin)))


def health_problems(admin):
    """Returns the problems that the web console shows, one per line."""
    return "\n".join(p["what"] for p in admin.checked("GET", "/cluster/health")["problems"])
