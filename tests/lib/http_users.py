"""http_users.py: services that know accounts, on loopback: passwords in mailcow's form, the
introspection of access tokens (RFC 7662), and tokens that are signed (RFC 7519)."""
import base64
import http.server
import json
import subprocess
import threading
import time
import urllib.parse

# RFC 6749 2.3.1: the client's name, "tidemark:1", and its secret as in a form.
CLIENT = "Basic " + base64.b64encode(b"tidemark%3A1:client+secret").decode()


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Signer:
    """An RSA key, and tokens for whom it names."""

    def __init__(self, folder, key_id="one"):
        self.file, self.id = str(folder / "key.pem"), key_id
        self.openssl("genrsa", "-out", self.file, "2048")

    def openssl(self, *arguments, data=b""):
        return subprocess.run(["openssl", *arguments], input=data, check=True,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout

    def public(self):
        said = self.openssl("rsa", "-in", self.file, "-noout", "-modulus")
        modulus = bytes.fromhex(said.decode().strip().partition("=")[2])
        return {"kty": "RSA", "kid": self.id, "n": base64url(modulus), "e": "AQAB"}

    def token(self, **claims):
        claims.setdefault("exp", int(time.time()) + 600)
        head = {"alg": "RS256", "kid": self.id}
        text = ".".join(base64url(json.dumps(part).encode()) for part in (head, claims))
        signature = self.openssl("dgst", "-sha256", "-sign", self.file, data=text.encode())
        return text + "." + base64url(signature)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        answer = json.dumps({"keys": self.server.service.keys}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        service = self.server.service
        service.is_answering.wait()
        if service.broken:
            status, answer = 502, b"<html>Bad Gateway</html>"
        elif self.path == "/introspect":
            status, answer = service.introspect(self.headers, body)
        else:
            status, answer = service.check(json.loads(body))
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *args):
        pass


class Service:
    def __init__(self):
        self.passwords = {}
        self.tokens = {}    # token -> what is said of it
        self.asked = []
        self.keys = []      # that it publishes
        self.broken = False
        self.is_answering = threading.Event()  # While it is clear, requests hang.
        self.is_answering.set()
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.server.service = self
        self.url = "http://127.0.0.1:%d" % self.server.server_port
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def check(self, question):
        self.asked.append(question)
        right = self.passwords.get(question["username"]) == question["password"]
        return (200 if right else 401), json.dumps({"success": right}).encode()

    def introspect(self, headers, body):
        if headers["Authorization"] != CLIENT:
            return 401, b"{}"
        token = urllib.parse.parse_qs(body.decode())["token"][0]
        said = self.tokens.get(token)
        return 200, json.dumps(dict(said, active=True) if said else {"active": False}).encode()

    def close(self):
        self.is_answering.set()
        self.server.shutdown()
        self.server.server_close()
