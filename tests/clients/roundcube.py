"""roundcube.py: Debian's Roundcube with its plugin acl, and people who use it in a browser.

Of the installed configuration only the defaults are used. The browser finds no other machine.
"""
import os
import signal
import subprocess
import urllib.parse

import pytest

from lib.ports import free_ports
from programs import need, until

INSTALLED = "/var/lib/roundcube"
DEFAULTS = "/etc/roundcube"
LIMIT = 120  # seconds for what takes one or two

CONFIG = """\
<?php
$config['db_dsnw'] = 'sqlite:///{folder}/db?mode=0600';
$config['imap_host'] = '{host}:{port}';
$config['des_key'] = 'twenty-four-random-bytes';
$config['plugins'] = ['acl'];
$config['acl_specials'] = ['anyone'];
$config['imap_dual_use_folders'] = true;
$config['log_dir'] = $config['temp_dir'] = '{folder}';
$config['imap_debug'] = true;
$config['enable_spellcheck'] = false;
$config['language'] = 'en_US';
"""


FILTERS = """\
$config['plugins'][] = 'managesieve';
$config['managesieve_host'] = 'tls://{host}:{port}';
$config['managesieve_conn_options'] = [
    'ssl' => ['verify_peer' => false, 'verify_peer_name' => false]];
"""


class Webmail:
    """Roundcube, served by PHP itself; with the port of ManageSieve also Settings, Filters."""

    def __init__(self, folder, host, imap_port, sieve_port=None):
        need("php")
        if not os.path.exists(INSTALLED + "/plugins/acl"):
            pytest.skip("roundcube-plugins is not installed")
        self.folder = str(folder)
        for name in ("defaults.inc.php", "mimetypes.php"):
            os.symlink(os.path.join(DEFAULTS, name), os.path.join(self.folder, name))
        with open(os.path.join(self.folder, "config.inc.php"), "w") as f:
            f.write(CONFIG.format(folder=self.folder, host=host, port=imap_port))
            if sieve_port:
                f.write(FILTERS.format(host=host, port=sieve_port))
        port = free_ports(1)[0]
        self.url = "http://127.0.0.1:%d/" % port
        self.process = subprocess.Popen(
            ["php", "-d", "error_log=%s/errors.log" % self.folder, "-S", "127.0.0.1:%d" % port,
             "-t", INSTALLED + "/public_html"],
            env=dict(os.environ, ROUNDCUBE_CONFIG_DIR=self.folder, PHP_CLI_SERVER_WORKERS="4"),
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            start_new_session=True)

    def stop(self):
        os.killpg(self.process.pid, signal.SIGTERM)
        self.process.wait()

    def refusals(self):
        """What the server answered with NO or BAD, without the tags."""
        with open(os.path.join(self.folder, "imap.log"), errors="replace") as f:
            said = [line.partition("] S: ")[2].split(" ", 1) for line in f if "] S: A" in line]
        return [rest.strip() for _, rest in said if rest.startswith(("NO", "BAD"))]


def open_browser():
    """Chromium without a window."""
    try:
        from selenium import webdriver
        from selenium.webdriver.chrome.service import Service
    except ImportError:
        pytest.skip("python3-selenium is not installed")
    options = webdriver.ChromeOptions()
    for argument in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                     "--window-size=1300,900", "--no-first-run", "--disable-sync",
                     "--disable-background-networking", "--disable-component-update",
                     "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"):
        options.add_argument(argument)
    return webdriver.Chrome(service=Service(need("chromedriver")), options=options)


class Person:
    """Somebody who logs in; whoever did before is logged out."""

    def __init__(self, browser, webmail, account):
        self.browser, self.url = browser, webmail.url
        browser.delete_all_cookies()
        browser.get(self.url)
        self.see("#rcmloginuser").send_keys(account.name)
        self.see("#rcmloginpwd").send_keys(account.password)
        self.click("#rcmloginsubmit")
        self.see("#messagelist")

    def seen(self, css, text=None):
        """The elements that one can see; with a text only those that have it."""
        from selenium.common.exceptions import StaleElementReferenceException
        try:
            return [e for e in self.browser.find_elements("css selector", css)
                    if e.is_displayed() and text in (None, e.text.strip())]
        except StaleElementReferenceException:
            return []  # the page is being written

    def see(self, css, text=None):
        """The first of them, as soon as it is there."""
        return until(lambda: self.seen(css, text), LIMIT, "%s %s" % (css, text or ""))[0]

    def click(self, css, text=None):
        from selenium.common.exceptions import WebDriverException

        def clicked():
            try:
                self.see(css, text).click()
                return True
            except WebDriverException:
                return False  # something is still in front of it
        until(clicked, LIMIT, "a click at %s" % css)

    def texts(self, css):
        return [e.text.strip() for e in self.seen(css)]

    # ---- settings ----

    def folder_settings(self, name):
        self.browser.get(self.url + "?_task=settings&_action=folders")
        self.click("#subscription-table li a", name)
        self.browser.switch_to.frame("preferences-frame")
        self.see("#acltable")

    def share(self, name, who):
        """Let somebody read the folder."""
        self.folder_settings(name)
        self.click("#acllist-footer a.create")
        self.browser.switch_to.default_content()
        self.see("#acluser").send_keys(who)
        self.click(".ui-dialog-buttonset button.mainaction")
        self.browser.switch_to.frame("preferences-frame")

    def unshare(self, name, who):
        self.folder_settings(name)
        self.click("#acltable td.user", who)
        self.click("#acllist-footer a.actions")
        self.click("a.delete.active", "Delete")
        self.browser.switch_to.default_content()
        self.click(".ui-dialog-buttonset button.mainaction")

    def subscribe(self, name):
        """Show the folder beside one's own."""
        self.browser.get(self.url + "?_task=settings&_action=folders")
        self.see("#subscription-table li a", name)
        for li in reversed(self.seen("#subscription-table li")):
            if li.text.strip() == name:
                li.find_element("css selector", ".custom-switch").click()
                return

    def add_filter(self, name, word, folder):
        """Mail with this word in its subject goes to the folder."""
        self.browser.get(self.url + "?_task=settings&_action=plugin.managesieve")
        self.click("#layout-content a.create:not(.disabled)")
        self.browser.switch_to.frame("filter-box")
        self.see("[name=_name]").send_keys(name)
        self.see("[name='_rule_target[0][]']").send_keys(word)
        self.browser.execute_script("$('[name=\"_action_mailbox[0]\"]').val(arguments[0])", folder)
        self.click("button.submit")
        self.browser.switch_to.default_content()
        self.see("#filterslist td", name)

    # ---- mail ----

    def open_folder(self, name):
        self.browser.get(self.url + "?_task=mail&_mbox=" + urllib.parse.quote(name))
        self.see("#messagelist")

    def list_by(self, column, order, threads=0):
        """As the dialog for the list's options does it."""
        self.wait_for_list()
        self.browser.execute_script("rcmail.set_list_options(null, ...arguments)", column, order,
                                    threads)
        self.wait_for_list()

    def search_everywhere(self, text):
        """In the whole message, in all folders."""
        self.browser.execute_script("""
            rcmail.env.search_scope = 'all';
            rcmail.env.search_mods = {'*': {text: 1}};
            $('#mailsearchform').val(arguments[0]);""", text)
        self.command("search")
        self.wait_for_list()

    def command(self, *words):
        """Roundcube ignores commands while it is busy, and a timer can make it busy at any time."""
        until(lambda: self.browser.execute_script(
            "return !rcmail.busy && (rcmail.command(...arguments), true)", *words), LIMIT, words[0])

    def wait_for_list(self):
        """Any response clears rcmail.busy, and two overlapping lists are shown as one."""
        until(lambda: not self.browser.execute_script("return rcmail.busy || $.active"), LIMIT,
              "a list")
