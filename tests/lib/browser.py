"""browser.py: drives Debian's headless Chromium through its DevTools pipe, as a user would: it
finds controls by their visible labels, and sends real mouse and key events. The browser can reach
only loopback."""
import base64
import contextlib
import errno
import fcntl
import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import time

import pytest

LIMIT = 60.0  # seconds for what takes less than one
KEY_CODES = {"Tab": 9, "Enter": 13, "Escape": 27, "Backspace": 8}
# How Chromium ends a call whose page is replaced by another.
NAVIGATED = re.compile(r"navigated or closed|context was destroyed|Cannot find .*context")
# Finds a visible control by its label: in the open dialog, otherwise in the section that has the
# text `within`, otherwise anywhere.
FIND = """(label, within) => {
  const scopes = document.querySelector('dialog[open]') ? document.querySelectorAll('dialog[open]')
    : within ? [...document.querySelectorAll('section')].filter(e => e.innerText.includes(within))
    : [document.querySelector('main'), document];
  const names = e => [e.getAttribute('aria-label'), e.innerText, e.labels?.[0]?.innerText];
  return [...scopes]
    .flatMap(scope => [...scope?.querySelectorAll('a, button, input, select, textarea') ?? []])
    .find(e => e.checkVisibility() && !e.disabled && !e.closest('[aria-busy], .stale')
      && names(e).some(name => name?.trim() === label));
}"""


class Navigated(AssertionError):
    """The page was replaced during the call."""


def hide_network_changes():
    """Chromium aborts its requests when another test creates a network interface. It learns of
    that through netlink, which this function denies to the calling process."""
    with contextlib.suppress(ImportError, OSError, RuntimeError):
        import seccomp
        rules = seccomp.SyscallFilter(seccomp.ALLOW)
        rules.add_rule(seccomp.ERRNO(errno.EAFNOSUPPORT), "socket",
                       seccomp.Arg(0, seccomp.EQ, int(socket.AF_NETLINK)))
        rules.load()


class Browser:
    def __init__(self, folder):
        program = shutil.which("chromium-headless-shell")
        if program is None:
            pytest.skip("chromium-headless-shell is not installed")
        commands, self.to_browser = os.pipe()
        self.from_browser, replies = os.pipe()
        ends = [fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 10) for fd in (commands, replies)]
        # Chromium expects the pipes as descriptors 3 and 4. Its sandbox does not run as root.
        with open(os.path.join(folder, "chromium.log"), "w") as log:
            self.process = subprocess.Popen(
                ["bash", "-c", 'exec "$@" 3<&%d 4>&%d' % tuple(ends), "-", program,
                 "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu", "--hide-scrollbars",
                 "--disable-dev-shm-usage", "--font-render-hinting=none", "--disable-lcd-text",
                 "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
                 "--user-data-dir=%s" % os.path.join(folder, "profile")],
                pass_fds=ends, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, preexec_fn=hide_network_changes)
        for fd in (commands, replies, *ends):
            os.close(fd)
        self.received, self.last_id, self.session = b"", 0, None
        self.errors = []  # uncaught exceptions, and violations of the Content-Security-Policy
        self.network_log = []  # loads that failed, which explain a blank page
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        attached = self.call("Target.attachToTarget", targetId=target, flatten=True)
        self.session = attached["sessionId"]
        self.call("Runtime.enable")
        self.call("Log.enable")
        self.emulate()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.to_browser)  # Chromium exits at the end of its input
        try:
            self.process.wait(LIMIT)
        except subprocess.TimeoutExpired:
            os.killpg(self.process.pid, signal.SIGKILL)
        os.close(self.from_browser)

    # ---- the protocol

    def receive(self):
        while b"\0" not in self.received:
            assert select.select([self.from_browser], [], [], LIMIT)[0], "Chromium does not answer"
            data = os.read(self.from_browser, 1 << 20)
            assert data, "Chromium has exited"
            self.received += data
        message, _, self.received = self.received.partition(b"\0")
        return json.loads(message)

    def call(self, method, **params):
        self.last_id += 1
        request = {"id": self.last_id, "method": method, "params": params}
        if self.session:
            request["sessionId"] = self.session
        os.write(self.to_browser, json.dumps(request).encode() + b"\0")
        while (message := self.receive()).get("id") != self.last_id:
            event = message.get("params", {})
            if "exceptionDetails" in event or event.get("entry", {}).get("source") == "security":
                self.errors.append(event)
            elif event.get("entry", {}).get("source") == "network":
                self.network_log.append((event["entry"].get("url"), event["entry"]["text"]))
        if NAVIGATED.search(message.get("error", {}).get("message", "")):
            raise Navigated(method, message["error"])
        assert "error" not in message, (method, message["error"])
        return message["result"]

    def run(self, function, *arguments):
        """Calls a JavaScript function in the page, and returns its result."""
        result = self.call("Runtime.evaluate", returnByValue=True, awaitPromise=True,
                           expression="(%s)(...%s)" % (function, json.dumps(arguments)))
        assert "exceptionDetails" not in result, result
        return result["result"].get("value")

    def until(self, function, *arguments):
        """Waits until the function returns a true value, also in a later page, and returns that
        value."""
        def attempt():
            with contextlib.suppress(Navigated):
                return self.run(function, *arguments)
        end = time.monotonic() + LIMIT
        while not (value := attempt()) and value != {}:  # {} is an element
            assert not self.errors and time.monotonic() < end, (
                arguments or function, self.errors, self.text(), self.run("() => location.href"),
                self.network_log[-5:])
            time.sleep(0.05)
        return value

    # ---- what a user does

    def emulate(self, width=1280, height=800, scheme="light"):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=1, mobile=width < 600)
        self.call("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])

    def open(self, url):
        """Loads the URL as a new document, even if only its fragment differs."""
        for each in ("about:blank", url):
            if error := self.call("Page.navigate", url=each).get("errorText"):
                self.network_log.append((each, error))

    def reload(self):
        self.run("() => { document.body.replaceChildren(); }")
        self.call("Page.reload")
        self.settle()

    def go(self, fragment):
        self.run("hash => new Promise(done => { if (location.hash === hash) done();"
                 " addEventListener('hashchange', () => done()); location.hash = hash; })",
                 fragment)

    def text(self):
        return self.run("() => document.body?.innerText ?? ''")

    def see(self, *texts):
        self.until("(...texts) => texts.every(text => document.body?.innerText.includes(text))",
                   *texts)

    def see_no(self, text):
        """Waits until the page has loaded and does not have the text."""
        self.settle()
        self.until("text => !document.body.innerText.includes(text)", text)

    def settle(self):
        self.until("() => document.querySelector('h1')"
                   " && !document.querySelector('.loading, .stale, [aria-busy]')")

    def has(self, label, within=None):
        return self.run("(...names) => Boolean((%s)(...names))" % FIND, label, within)

    def click(self, label, within=None):
        x, y = self.until("""(...names) => {
          const control = !document.querySelector('.loading') && (%s)(...names) || null;
          control?.scrollIntoView({block: 'center'});
          const box = control?.getClientRects()[0];
          return box && [box.x + Math.min(box.width / 2, 12), box.y + box.height / 2];
        }""" % FIND, label, within)
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def press(self, key):
        event = {"key": key, "windowsVirtualKeyCode": KEY_CODES[key]}
        self.call("Input.dispatchKeyEvent", type="keyDown", text="\r" * (key == "Enter"), **event)
        self.call("Input.dispatchKeyEvent", type="keyUp", **event)

    def type(self, text):
        self.call("Input.insertText", text=text)

    def fill(self, label, text):
        """Replaces the value of a field. For a select or a date, `text` is the value."""
        is_typed = self.until("""(label, text) => {
          const input = (%s)(label);
          if (!input) return null;
          input.focus();
          if (!['select-one', 'date'].includes(input.type)) return input.select() ?? [true];
          input.value = text;
          input.dispatchEvent(new Event('change'));
          return [false];
        }""" % FIND, label, text)[0]
        if is_typed and text:
            self.type(text)
        elif is_typed:
            self.press("Backspace")

    def texts(self, selector):
        return self.run("s => [...document.querySelectorAll(s)].map(e => e.innerText)", selector)

    def screenshot(self, path, is_whole=True):
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        area = {"clip": {**size, "scale": 1}, "captureBeyondViewport": True} if is_whole else {}
        with open(path, "wb") as f:
            f.write(base64.b64decode(self.call("Page.captureScreenshot", **area)["data"]))
