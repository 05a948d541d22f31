"""cold_stores.py: object stores for tests: a directory, and an S3 mock that injects faults."""
import calendar
import collections
import contextlib
import hashlib
import http.server
import json
import os
import re
import socket
import sys
import threading
import time
from urllib.parse import parse_qsl, unquote
from xml.sax.saxutils import escape

from lib.s3_signing import REGION, SECRET_KEY, authorization, content_md5, write_credentials

ERRORS = {"503": (503, "SlowDown"), "500": (500, "InternalError"), "denied": (403, "AccessDenied"),
          "404": (404, "NoSuchKey"), "full": (403, "QuotaExceeded"),
          "redirect": (307, "TemporaryRedirect"), "archived": (403, "InvalidObjectState"),
          "idle": (400, "RequestTimeout"), "throttled": (403, "RequestThrottled"),
          "error-200": (200, "InternalError")}


def cold_section(stores, **options):
    """Returns a `cold:` section with which every body is packed soon after it has arrived.
    `stores` maps names to entries. `options` replace the defaults, as in read_only=True."""
    section = {"after": 0, "test": {"round": "1s", "min-age": 0, "min-size": 0}, "stores": stores}
    return "cold: %s\n" % json.dumps(section | options)


def file_store(folder):
    """Creates a store in `folder`, and returns its entry for cold.stores."""
    os.makedirs(folder, exist_ok=True)
    open(os.path.join(folder, "tidemark-store"), "w").close()
    return {"url": "file:%s" % folder}


def identities(mock):
    return {name for name in mock.objects.copy() if "/identity/" in name}


def pack_objects(mock):
    """Returns the names of the packs and heartbeats."""
    return {name for name in mock.objects.copy() if "/identity/" not in name}


def await_packing(c, *folders):
    """With TIDEMARK_COLD, waits until the folders' bodies are packed, as each read then does."""
    for folder in folders if os.environ.get("TIDEMARK_COLD") else ():
        c.okay("EXAMINE " + folder)
        c.okay("FETCH 1:* BODY.PEEK[]<0.1>")


class S3Mock(http.server.ThreadingHTTPServer):
    """A context manager that serves the bucket `mail`. `store` is its entry for cold.stores.

    objects     name -> bytes
    requests    counts PUT, GET, DELETE, LIST and LIFECYCLE
    peak        the most requests in flight so far; `in_flight` is the present number
    latency     seconds before each response
    page_size   the most objects in one page of a listing
    lifecycle   the XML of the bucket's lifecycle rules, or None
    refused     name -> the key of ERRORS with which each GET of that object fails immediately
    retry_after the header Retry-After of injected errors, or None
    skew        seconds by which the store's clock is ahead
    token       the session token that requests must have, or None

    The bucket is also served under the host name mail.localhost.
    """
    request_queue_size = 512

    def __init__(self, folder, tls=None, host=None):
        """`folder` receives the credentials file. `tls` is an SSLContext for localhost, or for
        `host`, which is the machine's address in a test's network."""
        super().__init__((host or "127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, True, do_handshake_on_connect=False)
        origin = "https://" + (host or "localhost") if tls else "http://127.0.0.1"
        self.url = "%s:%d/mail" % (origin, self.server_address[1])
        self.store = {"url": self.url, "credentials": write_credentials(str(folder))}
        self.objects, self.requests = {}, collections.Counter()
        self.secret, self.region, self.lifecycle = SECRET_KEY, REGION, None
        self.latency, self.page_size, self.in_flight, self.peak = 0, 1000, 0, 0
        self.refused, self.retry_after, self.skew, self.token = {}, None, 0, None
        self.changed = threading.Condition()
        self.fault, self.fault_methods, self.faults_left = None, None, None

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.fail(None)
        self.shutdown()
        self.server_close()

    def fail(self, fault, methods=None, times=None):
        """Injects a fault into the next `times` requests (default: all) of `methods` (default:
        all). None ends it, and lets stalled requests continue. The faults are the keys of ERRORS,
        and: stall, close (no response), truncate (half of the response), corrupt (a flipped bit),
        false-200 (success without effect, and a web page), whole (GET ignores the range)."""
        with self.changed:
            self.fault, self.fault_methods, self.faults_left = fault, methods, times
            self.changed.notify_all()

    def begin(self, method):
        """Counts a request, and returns its fault."""
        with self.changed:
            self.requests[method] += 1
            self.in_flight += 1
            self.peak = max(self.peak, self.in_flight)
            if self.faults_left == 0 or method not in (self.fault_methods or method):
                return None
            self.faults_left = self.faults_left and self.faults_left - 1
            fault = self.fault
            self.changed.wait_for(lambda: fault != "stall" or self.fault != "stall")
            return fault

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), OSError):  # Clients may disconnect at any time.
            super().handle_error(request, client_address)


def error(status, code):
    return status, b"<Error><Code>%s</Code></Error>" % code.encode(), {}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def date_time_string(self, timestamp=None):
        return super().date_time_string(time.time() + self.server.skew)

    def serve(self):
        mock = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        path = "/mail" * self.headers["Host"].startswith("mail.localhost") + path
        bucket, _, name = unquote(path)[1:].partition("/")
        query = dict(parse_qsl(query, keep_blank_values=True))
        method = self.command if name else "LIFECYCLE" if "lifecycle" in query else "LIST"
        fault = mock.begin(method)
        try:
            time.sleep(0 if name in mock.refused else mock.latency)
            response = fault != "close" and (self.refusal(bucket, body, fault) or
                                             self.perform(method, name, query, body, fault))
        finally:
            with mock.changed:
                mock.in_flight -= 1
        if response:
            self.respond(*response, fault)
        if fault in ("close", "truncate"):
            self.close_connection = True
            with contextlib.suppress(OSError):
                self.connection.shutdown(socket.SHUT_RDWR)

    do_GET = do_PUT = do_DELETE = serve

    def refusal(self, bucket, body, fault):
        given = self.headers.get("Authorization", "")
        names = re.search("SignedHeaders=([^,]*)", given)
        signed = {n: ",".join(self.headers.get_all(n, []))
                  for n in names[1].split(";")} if names else {}
        if not {"host", "x-amz-date", "x-amz-content-sha256"} <= set(signed):
            return error(403, "AccessDenied")
        if given != authorization(self.command, self.path, signed, self.server.secret,
                                  self.server.region):
            return error(403, "SignatureDoesNotMatch")
        if signed.get("x-amz-security-token") != self.server.token:
            return error(400, "InvalidToken")
        if abs(calendar.timegm(time.strptime(signed["x-amz-date"], "%Y%m%dT%H%M%SZ"))
               - time.time() - self.server.skew) > 900:
            return error(403, "RequestTimeTooSkewed")
        if signed["x-amz-content-sha256"] != hashlib.sha256(body).hexdigest() or \
                (self.command == "PUT" and self.headers["Content-MD5"] != content_md5(body)):
            return error(400, "BadDigest")
        if bucket != "mail":
            return error(404, "NoSuchBucket")
        if fault == "false-200":
            return 200, b"<html><body>It works!</body></html>", {}
        return error(*ERRORS[fault]) if fault in ERRORS else None

    def perform(self, method, name, query, body, fault):
        objects = self.server.objects
        if method == "PUT":
            objects[name] = flipped(body) if fault == "corrupt" else body
            return 200, b"", {}
        if method == "DELETE":
            objects.pop(name, None)
            return 204, b"", {}
        if method == "LIST":
            return 200, self.listing(query), {}
        if method == "LIFECYCLE":
            rules = self.server.lifecycle
            return (200, rules.encode(), {}) if rules else \
                error(404, "NoSuchLifecycleConfiguration")
        data = objects.get(name)
        if data is None:
            return error(404, "NoSuchKey")
        if name in self.server.refused:
            return error(*ERRORS[self.server.refused[name]])
        if fault == "whole":
            return 200, data, {}
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        part = data[first:last + 1]
        if not part:
            return error(416, "InvalidRange")
        return 206, flipped(part) if fault == "corrupt" else part, {
            "Content-Range": "bytes %d-%d/%d" % (first, first + len(part) - 1, len(data))}

    def listing(self, query):
        found = sorted((name, len(data)) for name, data in self.server.objects.copy().items()
                       if name.startswith(query["prefix"]) and name > query.get("start-after", ""))
        page = found[:self.server.page_size]
        return ('<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.'
                'amazonaws.com/doc/2006-03-01/"><IsTruncated>%s</IsTruncated>%s</ListBucketResult>'
                % (json.dumps(page != found),
                   "".join("<Contents><Key>%s</Key><Size>%d</Size></Contents>" % (escape(n), size)
                           for n, size in page))).encode()

    def respond(self, status, body, headers, fault):
        self.send_response(status)
        if fault in ERRORS and self.server.retry_after:
            self.send_header("Retry-After", self.server.retry_after)
        if status == 307:
            self.send_header("Location", self.server.url + "/redirected")
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if fault == "truncate" else body)


def flipped(data):
    middle = len(data) // 2
    return data and data[:middle] + bytes([data[middle] ^ 1]) + data[middle + 1:]
