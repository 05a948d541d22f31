"""An authenticator app, with a TOTP implementation that is independent of the server's."""
import base64
import time

from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP

ROUTE = "/me/second-factor"


class Authenticator:
    def __init__(self, secret):
        self.secret, self.recovery_codes = secret, []
        self.totp = TOTP(base64.b32decode(secret), 6, SHA1(), 30)

    def code(self, steps_ahead=0):
        return self.totp.generate(int(time.time()) + 30 * steps_ahead).decode()

    def wrong_code(self):
        return min({digit * 6 for digit in "0123456789"} - set(map(self.code, range(-2, 6))))


def enroll(console, password="pw"):
    """Uses up the current code, so that code(1) is the next valid one."""
    app = Authenticator(console.call("POST", ROUTE, {"password": password})["secret"])
    app.recovery_codes = console.call("PUT", ROUTE, {
        "password": password, "secret": app.secret, "code": app.code()})["recovery_codes"]
    return app
