"""dovecots.py: a Dovecot of its own for one test module, from Debian's packages, on loopback. All
accounts have the password "pass"."""
import os
import shutil
import signal
import socket
import subprocess
import tempfile

from lib.ports import free_ports
from lib.waiting import wait_until
from tidemark.migrate import dovecot_version

LOGINS_2_3 = """
disable_plaintext_auth = no
passdb {{
  driver = static
  args = password=master
  master = yes
}}
passdb {{
  driver = static
  args = password=pass
}}
userdb {{
  driver = static
  args = uid=mail gid=mail home={dir}/mail/%u allow_all_users=yes
}}
"""
LOGINS_2_4 = dovecot_version.HEAD_2_4 + """
auth_allow_cleartext = yes
passdb masters {{
  driver = static
  static_password = master
  master = yes
}}
passdb static {{
  password = pass
}}
userdb static {{
  allow_all_users = yes
  fields {{
    uid = mail
    gid = mail
    home = {dir}/mail/%{{user}}
  }}
}}
sieve_script personal {{
  path = ~/sieve
  active_path = ~/.dovecot.sieve
}}
"""
CONFIG = (LOGINS_2_4 if dovecot_version.is_2_4() else LOGINS_2_3) + """
protocols = imap pop3
listen = 127.0.0.1
base_dir = {dir}/run
state_dir = {dir}/run
instance_name = tidemark-test
log_path = {dir}/log
ssl = no
auth_master_user_separator = *
first_valid_uid = 1
first_valid_gid = 1
{location}mail_fsync = never
namespace inbox {{
  inbox = yes
  separator = {separator}
  prefix = {prefix}
  mailbox "Sent Items" {{
    special_use = \\Sent
  }}
  mailbox Trash {{
    special_use = \\Trash
  }}
}}
service imap-login {{
  inet_listener imap {{
    port = {imap}
  }}
  inet_listener imaps {{
    port = 0
  }}
}}
service pop3-login {{
  inet_listener pop3 {{
    port = {pop3}
  }}
  inet_listener pop3s {{
    port = 0
  }}
}}
"""


def here():
    return os.getuid() == 0 and all(map(shutil.which, ("dovecot", "doveadm")))


def greets(port):
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=10) as s:
            return s.recv(100).startswith(b"* OK")
    except OSError:
        return False


class Dovecot:
    def __init__(self, location="sdbox:~/sdbox", separator="/", prefix=""):
        self.dir = tempfile.mkdtemp(prefix="tidemark-dovecot-")
        os.chmod(self.dir, 0o755)
        for name in ("run", "mail"):
            os.mkdir(os.path.join(self.dir, name))
        shutil.chown(os.path.join(self.dir, "mail"), "mail", "mail")
        self.host, (self.port, self.pop3) = "127.0.0.1", free_ports(2)
        self.config = os.path.join(self.dir, "dovecot.conf")
        with open(self.config, "w") as f:
            f.write(CONFIG.format(dir=self.dir, location=dovecot_version.location_lines(location),
                                  separator=separator, prefix=prefix, imap=self.port,
                                  pop3=self.pop3))

    def start(self):
        subprocess.run(["dovecot", "-c", self.config], check=True)
        path = os.path.join(self.dir, "run", "master.pid")
        wait_until(lambda: os.path.exists(path) and os.path.getsize(path) > 0)
        with open(path) as f:
            self.pid = int(f.read())
        wait_until(lambda: greets(self.port))
        return self

    def doveadm(self, *args):
        return subprocess.run(("doveadm", "-c", self.config) + args, check=True,
                              stdout=subprocess.PIPE, text=True).stdout

    def stop(self):
        os.kill(self.pid, signal.SIGTERM)
        wait_until(lambda: not os.path.exists("/proc/%d" % self.pid))
        shutil.rmtree(self.dir, ignore_errors=True)
