"""http_proxy.py: an HTTP proxy for tests, which connects every client to one port on loopback."""
import base64
import contextlib
import re
import select
import socket
import socketserver
import threading

USER = "joe:hidden"


class HttpProxy(socketserver.ThreadingTCPServer):
    """A context manager. `url` has the password, and `methods` collects the first method of each
    accepted connection."""
    daemon_threads = True

    def __init__(self, target_port):
        super().__init__(("127.0.0.1", 0), Relay)
        self.target_port, self.methods = target_port, set()
        self.url = "http://%s@127.0.0.1:%d" % (USER, self.server_address[1])

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        client = self.request
        head = client.recv(65536, socket.MSG_PEEK)
        if base64.b64encode(USER.encode()) not in head:
            client.recv(len(head))
            client.sendall(b"HTTP/1.1 407 Who is it\r\nContent-Length: 0\r\n\r\n")
            return
        self.server.methods.add(head.split()[0].decode())
        if head.startswith(b"CONNECT"):
            client.recv(len(head))
            client.sendall(b"HTTP/1.1 200 Connected\r\n\r\n")
        with socket.create_connection(("127.0.0.1", self.server.target_port)) as store, \
                contextlib.suppress(OSError):
            while data := (source := select.select([client, store], [], [])[0][0]).recv(65536):
                if source is client:
                    store.sendall(re.sub(rb"\A([A-Z]+ )http://[^/]*", rb"\1", data))
                else:
                    client.sendall(data)
