"""dovecot_users.py: a real Dovecot that only knows accounts, by a passwd-file and a database
of SQLite."""
import contextlib
import os
import select
import shutil
import signal
import sqlite3
import subprocess
import tempfile

from lib.waiting import wait_until
from tidemark.migrate import dovecot_version

DATABASES_2_3 = """
disable_plaintext_auth = no
passdb {{
  driver = passwd-file
  args = username_format=%Lu {dir}/users
}}
passdb {{
  driver = passwd-file
  args = {dir}/only-%s
}}
passdb {{
  driver = sql
  args = {dir}/sql.conf
}}
userdb {{
  driver = passwd-file
  args = username_format=%Lu {dir}/users
}}
userdb {{
  driver = sql
  args = {dir}/sql.conf
}}
"""
DATABASES_2_4 = dovecot_version.HEAD_2_4 + """
auth_allow_cleartext = yes
sql_driver = sqlite
sqlite_path = {dir}/users.db
passdb passwd-file {{
  passwd_file_path = {dir}/users
}}
passdb only {{
  driver = passwd-file
  passwd_file_path = {dir}/only-%{protocol}
}}
passdb sql {{
  query = SELECT name AS user, password FROM users WHERE name = '%{user}' OR alias = '%{user}'
}}
userdb passwd-file {{
  passwd_file_path = {dir}/users
}}
userdb sql {{
  query = SELECT name AS user, 65534 AS uid, 65534 AS gid, '/tmp' AS home FROM users \
    WHERE name = '%{user}' OR alias = '%{user}'
}}
"""
CONFIG = (DATABASES_2_4 if dovecot_version.is_2_4() else DATABASES_2_3) + """
protocols =
base_dir = {dir}/run
state_dir = {dir}/run
instance_name = tidemark-users
log_path = {dir}/log
ssl = no
auth_failure_delay = {delay} secs
service auth {{
  unix_listener {dir}/tidemark-client {{
    mode = 0666
  }}
  unix_listener {dir}/tidemark-userdb {{
    mode = 0666
  }}
}}
"""
SQL = """
driver = sqlite
connect = {dir}/users.db
password_query = SELECT name AS user, password FROM users WHERE name = '%u' OR alias = '%u'
user_query = SELECT name AS user, 65534 AS uid, 65534 AS gid, '/tmp' AS home FROM users \
  WHERE name = '%u' OR alias = '%u'
"""


def here():
    return os.getuid() == 0 and shutil.which("dovecot") is not None and os.path.exists(
        "/usr/lib/dovecot/modules/auth/libdriver_sqlite.so")


class DovecotUsers:
    """`delay`: so many seconds it keeps back that a password is wrong, or one less."""

    def __init__(self, delay=1):
        self.dir = tempfile.mkdtemp(prefix="tidemark-users-")
        os.chmod(self.dir, 0o755)
        os.mkdir(os.path.join(self.dir, "run"))
        self.write("dovecot.conf", CONFIG.replace("{delay}", str(delay)))
        self.write("sql.conf", SQL)
        self.set_users({})
        for service in ("imap", "pop3", "sieve", "lmtp"):
            self.set_users({}, service)
        with sqlite3.connect(self.path("users.db")) as db:
            db.execute("CREATE TABLE users (name TEXT, alias TEXT, password TEXT)")

    def path(self, name):
        return os.path.join(self.dir, name)

    def write(self, name, text):
        with open(self.path(name), "w") as f:
            f.write(text.replace("{{", "{").replace("}}", "}").replace("{dir}", self.dir))

    def set_users(self, passwords, service=None, **fields):
        """Of the passwd-file, or of the one that counts for a service only; `fields`: of the
        account with that name ("nologin=y reason=..."). Dovecot looks at it again when its size or
        time changes."""
        text = "".join("%s:{PLAIN}%s:65534:65534::/tmp::%s\n" % (one, password, fields.get(one, ""))
                       for one, password in passwords.items())
        name = "only-" + service if service else "users"
        with open(self.path("new"), "w") as f:
            f.write(text)
        os.rename(self.path("new"), self.path(name))

    def add_sql(self, name, alias, password):
        with sqlite3.connect(self.path("users.db")) as db:
            db.execute("INSERT INTO users VALUES (?, ?, ?)", (name, alias, "{PLAIN}" + password))

    def start(self):
        subprocess.run(["dovecot", "-c", self.path("dovecot.conf")], check=True)
        pid = self.path("run/master.pid")
        wait_until(lambda: os.path.exists(pid) and os.path.getsize(pid) > 0)
        with open(pid) as f:
            self.pid = int(f.read())
        wait_until(lambda: os.path.exists(self.path("tidemark-client")))
        return self

    def reload(self):
        subprocess.run(["doveadm", "-c", self.path("dovecot.conf"), "reload"], check=True)

    def stop(self):
        """The auth process of Dovecot 2.4 would outlive the master while it has clients."""
        with open("/proc/%d/task/%d/children" % (self.pid, self.pid)) as f:
            pids, children = f.read().split(), []
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                children.append(os.pidfd_open(int(pid)))
        os.kill(self.pid, signal.SIGTERM)
        wait_until(lambda: not os.path.exists("/proc/%d" % self.pid))
        for child in children:
            with contextlib.suppress(ProcessLookupError):
                signal.pidfd_send_signal(child, signal.SIGKILL)
            select.select([child], [], [])
            os.close(child)

    def remove(self):
        shutil.rmtree(self.dir, ignore_errors=True)
