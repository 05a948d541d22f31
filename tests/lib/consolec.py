"""A client of the web console's HTTP API, which keeps its cookie as a browser does."""
import http.client
import json

from lib.imapc import insecure_tls


class Console:
    def __init__(self, port, tls=False, **headers):
        self.port, self.tls, self.cookie = port, tls, None
        self.headers = {name.replace("_", "-"): value for name, value in headers.items()}

    def send(self, method, path, body=None, **headers):
        """Returns the status, the body and the headers. A header that is None is not sent."""
        c = (http.client.HTTPSConnection("localhost", self.port, timeout=60, context=insecure_tls())
             if self.tls else http.client.HTTPConnection("127.0.0.1", self.port, timeout=60))
        sent = {"X-Tidemark-Console": "1", "Content-Type": "application/json",
                "Cookie": self.cookie, **self.headers,
                **{name.replace("_", "-"): value for name, value in headers.items()}}
        try:
            c.request(method, path, None if body is None else json.dumps(body),
                      {name: value for name, value in sent.items() if value is not None})
            r = c.getresponse()
            text = r.read()
        finally:
            c.close()
        if "Set-Cookie" in r.headers:
            self.cookie = r.headers["Set-Cookie"].partition(";")[0]
        is_json = r.headers.get("Content-Type") == "application/json"
        return r.status, json.loads(text) if is_json else text.decode(), r.headers

    def status(self, method, path, body=None, **headers):
        return self.send(method, "/api" + path, body, **headers)[0]

    def call(self, method, path, body=None):
        """Returns the body of a request that must succeed."""
        status, answer, _ = self.send(method, "/api" + path, body)
        assert status < 300, (method, path, status, answer)
        return answer

    def get(self, path):
        return self.call("GET", path)

    def try_login(self, name, password="pw", **more):
        return self.status("POST", "/session", {"name": name, "password": password, **more})

    def login(self, name, password="pw"):
        self.call("POST", "/session", {"name": name, "password": password})
        return self

    def with_token(self, token):
        self.call("POST", "/session", {"token": token})
        return self

    def is_signed_in(self):
        return {200: True, 401: False}[self.status("GET", "/session")]

    def copy(self, port=None):
        """Returns a client with the same cookie."""
        other = Console(port or self.port, self.tls, **self.headers)
        other.cookie = self.cookie
        return other
