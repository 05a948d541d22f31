"""thunderbird.py: Debian's Thunderbird on a display of its own, driven by scripts (Marionette).

Its web requests go to a port where nobody listens: it reaches the mail server and nothing else.
"""
import json
import os
import signal
import socket
import subprocess

from lib.ports import free_ports
from programs import need, until

LIMIT = 120  # seconds for what takes one or two

PREFS = {
    "mail.accountmanager.accounts": "account1",
    "mail.accountmanager.defaultaccount": "account1",
    "mail.account.account1.server": "server1",
    "mail.account.account1.identities": "id1",
    "mail.identity.id1.useremail": "somebody@example.org",
    "mail.identity.id1.valid": True,
    "mail.server.server1.leave_on_server": True,  # POP3, like the next one
    "mail.server.server1.download_on_biff": True,
    "mail.server.server1.authMethod": 3,
    "mail.server.server1.socketType": 0,
    "mail.server.server1.using_subscription": False,
    "mail.provider.suppress_dialog_on_startup": True,
    "mailnews.start_page.enabled": False,
    "offline.startup_state": 3,  # until it has the password
    "offline.autoDetect": False,
    "app.update.enabled": False,
    "datareporting.policy.dataSubmissionEnabled": False,
    "network.proxy.type": 1,
    "network.proxy.http": "127.0.0.1",
    "network.proxy.ssl": "127.0.0.1",
    "network.proxy.failover_direct": False,
}

LOG_IN = """
const [user, password, pop3, done] = arguments;
const login = Cc["@mozilla.org/login-manager/loginInfo;1"].createInstance(Ci.nsILoginInfo);
const place = (pop3 ? "mailbox" : "imap") + "://127.0.0.1";
login.init(place, null, place, user, password, "", "");
Services.logins.addLoginAsync(login).then(() => {
  Services.io.offline = false;
  done(true);
});
"""

# What the scripts of tests may use.
BEGIN = """
const { MailServices } = ChromeUtils.importESModule("resource:///modules/MailServices.sys.mjs");
const server = MailServices.accounts.accounts[0].incomingServer;
const main = Services.wm.getMostRecentWindow("mail:3pane").document;
const pane = main.getElementById("tabmail").currentAbout3Pane;
const inbox = server.rootFolder.getFolderWithFlags(Ci.nsMsgFolderFlags.Inbox);
"""


class Thunderbird:
    def __init__(self, folder, account, port, pop3=False):
        self.folder, self.count, self.processes = str(folder), 0, []
        self.prefs = dict(PREFS, **{
            "mail.server.server1.type": "pop3" if pop3 else "imap",
            "mail.server.server1.login_at_startup": not pop3,  # it would ask for the password
            "mail.server.server1.hostname": "127.0.0.1",
            "mail.server.server1.userName": account.name,
            "mail.server.server1.name": account.name})
        self.display, = free_ports(1)
        self.launch(need("Xvfb"), ":%d" % self.display, "-screen", "0", "1300x900x24",
                    "-nolisten", "tcp", "-fbdir", self.folder)
        until(lambda: os.path.exists("/tmp/.X11-unix/X%d" % self.display), LIMIT, "a display")
        self.start(port)
        self.command("WebDriver:ExecuteAsyncScript",
                     {"script": LOG_IN, "args": [account.name, account.password, pop3]})
        self.run("inbox.updateFolder(null);")

    def start(self, port):
        self.port, closed = free_ports(2)
        self.write_prefs(dict(self.prefs, **{
            "mail.server.server1.port": port,
            "marionette.port": self.port,
            "network.proxy.http_port": closed,
            "network.proxy.ssl_port": closed}))
        self.launch(need("thunderbird"), "--profile", self.folder, "--no-remote", "--marionette",
                    "--remote-allow-system-access")
        self.socket = until(self.connect, LIMIT, "Marionette")
        self.answers = self.socket.makefile("rb")
        self.read()
        self.command("WebDriver:NewSession", {})
        self.command("Marionette:SetContext", {"value": "chrome"})

    def restart(self, port):
        """Quit as people do, and start again, with the password that it knows by now."""
        self.command("Marionette:Quit", {})
        self.socket.close()
        self.processes.pop().wait(LIMIT)
        self.prefs.update({"offline.startup_state": 2,  # online
                           "mail.server.server1.login_at_startup": True})
        self.start(port)

    def write_prefs(self, prefs):
        with open(os.path.join(self.folder, "user.js"), "w") as f:
            for name, value in prefs.items():
                f.write("user_pref(%s, %s);\n" % (json.dumps(name), json.dumps(value)))

    def launch(self, *command):
        env = dict(os.environ, HOME=self.folder, DISPLAY=":%d" % self.display,
                   MOZ_LOG="IMAP:4,sync", MOZ_LOG_FILE=os.path.join(self.folder, "imap"))
        self.processes.append(subprocess.Popen(
            command, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, start_new_session=True))

    def connect(self):
        try:
            return socket.create_connection(("127.0.0.1", self.port), LIMIT)
        except OSError:
            return None

    def stop(self):
        for p in reversed(self.processes):
            os.killpg(p.pid, signal.SIGKILL)
            p.wait()

    def read(self):
        size = b""
        while not size.endswith(b":"):
            size += self.answers.read(1)
        return json.loads(self.answers.read(int(size[:-1])))

    def command(self, name, arguments):
        self.count += 1
        data = json.dumps([0, self.count, name, arguments]).encode()
        self.socket.sendall(b"%d:%s" % (len(data), data))
        _, _, error, result = self.read()
        assert not error, error
        return result and result.get("value")

    def run(self, script, *arguments):
        return self.command("WebDriver:ExecuteScript",
                            {"script": BEGIN + script, "args": list(arguments)})

    def folders(self):
        """The names of all, as the tree on the left has them."""
        self.run("server.performExpand(null);")
        return [f.partition("127.0.0.1/")[2] for f in
                self.run("return server.rootFolder.descendants.map(f => f.URI);")]

    def open_folder(self, name):
        self.run("pane.displayFolder(server.serverURI + '/' + arguments[0]);", name)
