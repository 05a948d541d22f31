"""openid_provider.py: an OpenID Connect provider on loopback that signs in whom a test names,
without a page. It checks the client strictly, but redeems a code any number of times."""
import base64
import hashlib
import http.server
import json
import threading
import time
import uuid
from typing import Any
from urllib.parse import parse_qsl, urlencode, urlsplit

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from lib.consolec import Console
from lib.http_users import base64url

Json = dict[str, Any]
CLIENT, SECRET = "console", "top secret"
BASIC = "Basic " + base64.b64encode(b"console:top+secret").decode()


def new_key() -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, 2048)


def present(values: Json) -> Json:
    return {name: value for name, value in values.items() if value is not None}


class Handler(http.server.BaseHTTPRequestHandler):
    server: "Provider"

    def answer(self, status: int, body: Json, **headers: str) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_GET(self) -> None:
        p, path = self.server, urlsplit(self.path).path
        p.requests.append(path)
        p.is_answering.wait()
        if path == "/authorize":
            self.answer(302, {}, Location=p.authorize(self.path, **p.user))
        elif path == "/keys":
            modulus = p.key.public_key().public_numbers().n.to_bytes(256, "big")
            self.answer(200, {"keys": [{"kty": "RSA", "n": base64url(modulus), "e": "AQAB"}]})
        elif path == "/userinfo":
            self.answer(200, p.grants[self.headers["Authorization"].split()[1]]["userinfo"])
        else:
            assert path == "/.well-known/openid-configuration"
            self.answer(200, {"issuer": p.url, "authorization_endpoint": p.url + "/authorize",
                              "token_endpoint": p.url + "/token", "jwks_uri": p.url + "/keys",
                              "userinfo_endpoint": p.url + "/userinfo", **p.metadata})

    def do_POST(self) -> None:
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        grant = self.server.grants.get(form.get("code", ""), {})
        challenge = base64url(hashlib.sha256(form["code_verifier"].encode()).digest())
        if (form.get("client_secret") != SECRET if
                "token_endpoint_auth_methods_supported" in self.server.metadata else
                self.headers["Authorization"] != BASIC):
            self.answer(401, {"error": "invalid_client"})
        elif (grant.get("code_challenge"), grant.get("redirect_uri")) != (
                challenge, form["redirect_uri"]):
            self.answer(400, {"error": "invalid_grant"})
        else:
            self.answer(200, {"id_token": grant["id_token"], "access_token": form["code"]})

    def log_message(self, *args: Any) -> None:
        pass


class Provider(http.server.ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.key = "http://127.0.0.1:%d" % self.server_port, new_key()
        self.grants: dict[str, Json] = {}
        self.requests: list[str] = []  # the paths of GET
        self.metadata: Json = {}  # overrides its configuration
        self.user: Json = {}  # the arguments of authorize() for a browser
        self.is_answering = threading.Event()
        self.is_answering.set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.is_answering.set()
        self.shutdown()
        self.server_close()

    def section(self, secret_file: str) -> str:
        with open(secret_file, "w") as f:
            f.write(SECRET + "\n")
        return ('openid: {issuer: "%s", client-id: %s, client-secret-file: "%s", '
                'name: Example ID}\n' % (self.url, CLIENT, secret_file))

    def sign(self, claims: Json, alg: str = "RS256", key: Any = None) -> str:
        text = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": alg}, claims))
        signature = (key or self.key).sign(text.encode(), padding.PKCS1v15(), hashes.SHA256())
        return text + "." + base64url(signature) * (alg != "none")

    def authorize(self, url: str, name: str, alg: str = "RS256", key: Any = None,
                  userinfo: Json | None = None, **claims: Any) -> str:
        """Returns the URL of the response. The user's session here is a minute old, unless the
        request asks for a new one. A claim that is None is omitted."""
        q, now, code = dict(parse_qsl(urlsplit(url).query)), int(time.time()), uuid.uuid4().hex
        assert (q["response_type"], q["client_id"], q["code_challenge_method"],
                q["scope"].split()[0]) == ("code", CLIENT, "S256", "openid")
        claims = {"iss": self.url, "aud": CLIENT, "sub": "id-" + name, "email": name, "iat": now,
                  "exp": now + 300, "nonce": q["nonce"],
                  "auth_time": now + 1 if q.get("prompt") == "login" else now - 60, **claims}
        self.grants[code] = {**q, "userinfo": userinfo or {"sub": claims["sub"]},
                             "id_token": self.sign(present(claims), alg, key)}
        return q["redirect_uri"] + "?" + urlencode({"code": code, "state": q["state"]})

    def respond(self, flow: Json, name: str, **claims: Any) -> Json:
        """Returns the body with which the page finishes the flow."""
        q = dict(parse_qsl(urlsplit(self.authorize(flow["url"], name, **claims)).query))
        return {"flow_token": flow["flow_token"], "state": q["state"],
                "authorization_code": q["code"]}

    def response_for(self, c: Console, name: str, fresh: bool = False, **claims: Any) -> Json:
        return self.respond(c.call("POST", "/session/provider", {"fresh": fresh}), name, **claims)

    def sign_in(self, c: Console, name: str, **claims: Any) -> tuple[int, Json]:
        status, answer, _ = c.send("POST", "/api/session", self.response_for(c, name, **claims))
        return status, answer
