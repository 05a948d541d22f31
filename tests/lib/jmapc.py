"""jmapc.py: a small JMAP client for tests (RFC 8620), on Python's own HTTP."""
import base64
import http.client
import json
import os
import socket

import pytest

from lib.imapc import insecure_tls
from lib.ports import free_ports
from lib.server import Server

TIMEOUT = 300.0 if os.environ.get("TIDEMARK_COLD") else 120.0  # Each new body awaits its pack.
CORE, MAIL = "urn:ietf:params:jmap:core", "urn:ietf:params:jmap:mail"


def serve(extra=""):
    """A node that serves JMAP, too; not started."""
    plain, tls = free_ports(2)
    s = Server(extra="jmap: {listen: '127.0.0.1:%d', tls: '127.0.0.1:%d'}\n" % (plain, tls) +
               extra)
    s.ports.update(jmap=plain, jmap_tls=tls)
    return s


class Jmap:
    """One connection; each request says who it is."""

    def __init__(self, server, name, password, tls=False, **headers):
        port = server.ports["jmap_tls" if tls else "jmap"]
        self.http = (http.client.HTTPSConnection(server.host, port, timeout=TIMEOUT,
                                                 context=insecure_tls()) if tls else
                     http.client.HTTPConnection(server.host, port, timeout=TIMEOUT))
        login = base64.b64encode(("%s:%s" % (name, password)).encode()).decode()
        self.headers = {"Authorization": "Basic " + login,
                        **{k.replace("_", "-"): v for k, v in headers.items()}}

    def request(self, method, path, body=None, **headers):
        """(status, headers, body)"""
        self.http.request(method, path, body, {**self.headers, **headers})
        r = self.http.getresponse()
        return r.status, r.headers, r.read()

    def session(self):
        status, _, body = self.request("GET", "/.well-known/jmap")
        assert status == 200, (status, body)
        return json.loads(body)

    def post(self, request):
        body = request if isinstance(request, bytes) else json.dumps(request).encode()
        status, _, body = self.request("POST", "/jmap/api", body,
                                       **{"Content-Type": "application/json"})
        return status, json.loads(body)

    def call(self, *calls, using=(CORE,)):
        """The responses to [name, arguments] or [name, arguments, id]."""
        calls = [[*c, str(i)][:3] for i, c in enumerate(calls)]
        status, answer = self.post({"using": list(using), "methodCalls": calls})
        assert status == 200, answer
        return answer["methodResponses"]

    def close(self):
        self.http.close()


def say(server, data, port="jmap"):
    """Send these bytes, and return all that is answered until the server hangs up."""
    with socket.create_connection((server.host, server.ports[port]), timeout=TIMEOUT) as s:
        s.sendall(data)
        got = b""
        while part := s.recv(65536):
            got += part
    return got


@pytest.fixture(scope="module")
def jmap_server():
    s = serve().start()
    yield s
    assert s.stop() == 0
    s.remove()


class Events:
    """An endless answer; each event is a dict of its fields."""

    def __init__(self, program, types="*", after="no", last=None):
        headers = dict(program.headers, **({"Last-Event-ID": last} if last else {}))
        program.http.request("GET", "/jmap/events?types=%s&closeafter=%s&ping=30"
                             % (types, after), headers=headers)
        self.answer = program.http.getresponse()
        assert self.answer.status == 200

    def next(self):
        fields = {}
        while line := self.answer.readline().decode().rstrip("\n"):
            name, _, value = line.partition(": ")
            fields[name] = value
        return fields


class Node:
    """A node of a cluster, with the attributes that Jmap needs."""

    def __init__(self, cluster, number):
        self.host, self.ports = "127.0.0.1", {"jmap": cluster.port(number, "jmap")}
