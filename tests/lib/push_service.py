"""push_service.py: a push service on loopback (RFC 8030), and a device that subscribes to it. The
messages are decrypted (RFC 8291) and their tokens verified (RFC 8292) with python3-cryptography."""
import base64
import collections
import http.server
import json
import os
import queue
import re
import ssl
import threading
import time
import uuid

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from lib.http_users import base64url
from lib.jmapc import CORE, MAIL, Jmap
from lib.server import certificates

VAPID = "urn:ietf:params:jmap:webpush-vapid"
LIMIT = 60.0  # seconds
Request = collections.namedtuple("Request", "headers body time")


def push_section(more=""):
    return 'push: {enabled: true, allow: [127.0.0.1], ca: "%s/ca.pem"%s}\n' % (certificates(), more)


def decoded(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def public_key(point):
    return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), point)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        device = self.server.devices[self.path]
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status, headers = device.responses.pop(0) if device.responses else (201, {})
        device.requests.put(Request(self.headers, body, time.time()))
        device.may_respond.wait()
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(device.reason))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(device.reason)

    def log_message(self, *args):
        pass


class PushService(http.server.ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self, tls=None, host=None):
        """`tls` is an SSLContext for `host`, which is the machine's address in a test's network."""
        super().__init__((host or "127.0.0.1", 0), Handler)
        if not tls:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(certificates() + "/localhost.pem",
                                certificates() + "/localhost.key")
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.origin = "https://%s:%d" % (host or "localhost", self.server_port)
        self.devices = {}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        """Servers are killed in the middle of a request."""

    def close(self):
        for device in self.devices.values():
            device.may_respond.set()
            device.jmap.close()
        self.shutdown()
        self.server_close()


class Device:
    """One client with one subscription. `responses` are the next ones of its push service."""

    def __init__(self, service, server, name, password="pw", encrypts=True, **headers):
        self.service, self.encrypts = service, encrypts
        self.login = server, name, password
        self.jmap = Jmap(*self.login, **headers)
        session = self.jmap.session()
        self.account = session["primaryAccounts"][MAIL]
        self.vapid_key = session["capabilities"][VAPID]["applicationServerKey"]
        self.key, self.auth = ec.generate_private_key(ec.SECP256R1()), os.urandom(16)
        self.point = self.key.public_key().public_bytes(
            serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        self.path = "/" + uuid.uuid4().hex
        self.requests, self.responses = queue.Queue(), []
        self.reason = b""  # the body of each response
        self.may_respond = threading.Event()
        self.may_respond.set()
        service.devices[self.path] = self

    # ---- JMAP

    def call(self, method, **arguments):
        return self.jmap.call(["PushSubscription/" + method, arguments], using=(CORE, VAPID))[0][1]

    def properties(self, **changes):
        keys = {"p256dh": base64url(self.point), "auth": base64url(self.auth)}
        return {"deviceClientId": "phone", "url": self.service.origin + self.path,
                **({"keys": keys} if self.encrypts else {}), **changes}

    def create(self, **changes):
        """Returns the created properties or the SetError."""
        r = self.call("set", create={"k": self.properties(**changes)})
        if r["created"]:
            self.id = r["created"]["k"]["id"]
        return (r["created"] or r["notCreated"])["k"]

    def update(self, **patch):
        r = self.call("set", update={self.id: patch})
        return (r["updated"] or r["notUpdated"])[self.id]

    def subscribe(self, **changes):
        assert "id" in self.create(**changes)
        assert self.update(verificationCode=self.receive()["verificationCode"]) is None
        return self

    def ids(self):
        return [s["id"] for s in self.call("get")["list"]]

    def state(self, kind="Email", account=None):
        return self.jmap.call([kind + "/get", {"accountId": account or self.account, "ids": []}],
                              using=self.jmap.session()["capabilities"])[0][1]["state"]

    # ---- messages

    def decrypt(self, body):
        def derive(secret, salt, info, length):
            return HKDF(hashes.SHA256(), length, salt, info).derive(secret)

        salt, sender, record = body[:16], body[21:21 + body[20]], body[21 + body[20]:]
        assert len(record) < int.from_bytes(body[16:20], "big") and len(body) <= 4096
        secret = derive(self.key.exchange(ec.ECDH(), public_key(sender)), self.auth,
                        b"WebPush: info\0" + self.point + sender, 32)
        text = AESGCM(derive(secret, salt, b"Content-Encoding: aes128gcm\0", 16)).decrypt(
            derive(secret, salt, b"Content-Encoding: nonce\0", 12), record, None).rstrip(b"\0")
        assert text[-1] == 2
        return text[:-1]

    def verify_token(self, authorization):
        signed, signature, key = re.fullmatch(r"vapid t=(.+)\.([\w-]+), k=([\w-]+)",
                                              authorization).groups()
        header, claims = (json.loads(decoded(part)) for part in signed.split("."))
        r, s = (int.from_bytes(decoded(signature)[i:i + 32], "big") for i in (0, 32))
        public_key(decoded(key)).verify(utils.encode_dss_signature(r, s), signed.encode(),
                                        ec.ECDSA(hashes.SHA256()))
        assert (key, header["alg"], claims["aud"]) == (self.vapid_key, "ES256", self.service.origin)
        assert 0 < claims["exp"] - time.time() <= 86400 and claims["sub"].startswith("mailto:")

    def receive(self):
        """Returns the next message, whose request is then `last`."""
        self.last = r = self.requests.get(timeout=LIMIT)
        self.verify_token(r.headers["Authorization"])
        assert r.headers["Content-Type"] == "application/json" and int(r.headers["TTL"]) > 0
        assert r.headers["Content-Encoding"] == ("aes128gcm" if self.encrypts else None)
        return json.loads(self.decrypt(r.body) if self.encrypts else r.body)

    def changes(self, account=None):
        """Returns the account's states in the next message."""
        message = self.receive()
        assert message["@type"] == "StateChange"
        return message["changed"].get(account or self.account, {})

    def catch_up(self, kind="Email", account=None):
        """Receives messages up to the current state, and returns the last one's states."""
        state = self.state(kind, account)
        while (changes := self.changes(account)).get(kind) != state:
            pass
        return changes

    def reconnect(self):
        self.jmap.close()
        return self
