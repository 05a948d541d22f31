"""rspamd_mock.py: a stand-in for the learn commands of rspamd's controller."""
import http.server
import threading

from lib.ports import free_ports


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        mock = self.server.mock
        body = self.rfile.read(int(self.headers["Content-Length"]))
        mock.requests.append((self.path, self.headers, body))
        mock.may_answer.wait()
        self.send_response(mock.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *args):
        pass


class RspamdMock:
    """`requests` has the path, the header and the body of each request."""

    def __init__(self):
        (self.port,) = free_ports(1)
        self.url = "http://127.0.0.1:%d" % self.port
        self.requests, self.status = [], 200
        self.may_answer = threading.Event()
        self.may_answer.set()

    def start(self):
        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        self.http.mock = self
        threading.Thread(target=self.http.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def stop(self):
        self.may_answer.set()
        self.http.shutdown()
        self.http.server_close()
