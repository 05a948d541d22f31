"""Uploads and downloads are streamed, and uploads have a quota of their own."""
import contextlib
import http.client
import json
import os
import random
from concurrent.futures import ThreadPoolExecutor
from email import message_from_bytes, policy

import pytest

from large_requests import MIB, Login, charged, running, send, status_of
from lib.jmap_mail import Mail, exists, path_of
from lib.jmapc import CORE, jmap_server, serve  # noqa: F401
from lib.waiting import wait_until

CHUNK = 128 * 1024
pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.mark.parametrize("size", (0, 1, CHUNK, CHUNK + 1, 3 * CHUNK))
def test_an_upload_is_returned_whole(mail, size):
    data = random.randbytes(size)
    for body in data, iter((data[:7], data[7:])):  # the second one is sent in chunks
        upload = mail.upload(body)
        assert (upload["size"], mail.download(upload["blobId"])) == (size, data)


def test_an_attachment_is_streamed_into_a_message_and_out_of_an_upload(mail):
    data, text = random.randbytes(3 * CHUNK + 1), "Grüße \n=x\r\n" * 20000 + "end "
    made = mail.call("Email/set", create={"d": {
        "mailboxIds": {mail.mailboxes()["Inbox"]["id"]: True},
        "bodyValues": {"t": {"value": text}}, "textBody": [{"partId": "t"}],
        "attachments": [{"blobId": mail.upload(data)["blobId"]}]}})["created"]["d"]
    raw = mail.download(made["blobId"])
    first, second = message_from_bytes(raw, policy=policy.default).iter_parts()
    assert first.get_content().replace("\r\n", "\n") == text.replace("\r\n", "\n")
    assert second.get_content() == data and len(raw) == made["size"]
    part = mail.upload(raw)["blobId"] + "-2"
    assert mail.download(part) == data
    assert mail.http.request("GET", path_of(mail, part),
                             Range="bytes=200000-200009")[::2] == (206, data[200000:200010])


def test_stalled_transfers_hold_little_memory(server, mail):
    data = random.randbytes(12 * MIB)
    path = path_of(mail, mail.upload(data)["blobId"])
    downloads = [send(server, mail, "GET " + path) for _ in range(6)]
    responses = [http.client.HTTPResponse(s) for s in downloads]
    for r in responses:
        r.begin()
    assert [r.status for r in responses] == [200] * 6
    with send(server, mail, "POST /jmap/upload/" + mail.id, "Content-Length: %d" % len(data),
              body=data[:-1]) as upload:
        wait_until(lambda: 0 < charged(server) < 4 * MIB)
        upload.sendall(data[-1:])
        assert status_of(upload) == 201
    assert responses[0].read() == data
    for s in responses + downloads:
        s.close()
    wait_until(lambda: charged(server) == 0)


def test_a_large_response_is_streamed(mail):
    echo = ["Core/echo", {"text": "ü\x01\"" * 100000, "list": [{"a": [1, None, {}]}] * 5000}, "0"]
    status, fields, body = mail.http.request(
        "POST", "/jmap/api", json.dumps({"using": [CORE], "methodCalls": [echo]}),
        **{"Content-Type": "application/json"})
    assert (status, fields["Transfer-Encoding"]) == (200, "chunked")
    assert json.loads(body)["methodResponses"] == [echo] == mail.http.call(echo)


def test_a_refused_upload_ends_the_connection_after_its_body(mail):
    status, fields, _ = mail.http.request("POST", "/jmap/upload/" + mail.id, bytes(20 * MIB),
                                          Authorization="")
    assert (status, fields["Connection"]) == (401, "close")


SMALL_QUOTA = "quota: {uploads: 1M}\nlimits: {message-size: 256K}\n"


@pytest.mark.ci
def test_the_oldest_uploads_are_deleted_also_after_a_restart():
    with running(serve(SMALL_QUOTA)) as node:
        ann, other = Login(node, "ann"), Mail(node, Login(node, "bob"))
        client, others = Mail(node, ann), other.upload(b"other")["blobId"]
        message = b"Subject: s\r\n\r\n".ljust(2 * CHUNK, b"x")
        blobs = [client.upload(message)["blobId"] for _ in range(4)]
        assert all(exists(client, b) for b in blobs)
        email = client.call("Email/import", emails={"m": {"blobId": blobs[0], "mailboxIds": {
            client.mailboxes()["Inbox"]["id"]: True}}})["created"]["m"]
        newer = [client.upload(message)["blobId"] for _ in range(2)]
        wait_until(lambda: [exists(client, b) for b in blobs] == [False, False, True, True])
        assert exists(other, others) and client.download(email["blobId"]) == message
        assert node.stop() == 0
        client = Mail(node.start(), ann)
        newest = [client.upload(message)["blobId"] for _ in range(4)]
        wait_until(lambda: not any(exists(client, b) for b in blobs + newer))
        assert [client.download(b) for b in newest] == [message] * 4


@pytest.mark.slow
def test_an_upload_that_was_deleted_before_its_end_is_refused():
    with running(serve(SMALL_QUOTA)) as node:
        client = Mail(node, Login(node, "ann"))

        def chunks():
            return node.admin.metrics()['tidemark_ops_total{op="PutChunk"}']
        with send(node, client, "POST /jmap/upload/" + client.id,
                  "Content-Length: %d" % (2 * CHUNK), body=bytes(2 * CHUNK - 1)) as slow:
            wait_until(lambda: chunks() == 1)
            for _ in range(8):
                client.upload(b"small")
            slow.sendall(b"x")
            assert status_of(slow) == 503


@pytest.mark.slow
def test_the_announced_limits_work(server, account, mail):
    core = mail.http.session()["capabilities"][CORE]
    data = random.randbytes(core["maxSizeUpload"])
    echo = ["Core/echo", {"a": "x" * (core["maxSizeRequest"] - 200)}, "0"]

    def concurrently(count, work):
        with ThreadPoolExecutor(count) as pool:
            return list(pool.map(work, [Mail(server, account) for _ in range(count)]))
    for blob in concurrently(core["maxConcurrentUpload"], lambda m: m.upload(data)["blobId"]):
        assert mail.download(blob) == data
    assert all(concurrently(core["maxConcurrentRequests"], lambda m: m.http.call(echo) == [echo]))
    inbox = {mail.mailboxes()["Inbox"]["id"]: True}
    size = mail.http.session()["accounts"][mail.id]["accountCapabilities"][
        "urn:ietf:params:jmap:mail"]["maxSizeAttachmentsPerEmail"]
    assert mail.call("Email/set", create={"d": {"mailboxIds": inbox, "attachments": [
        {"blobId": mail.upload(data[:size])["blobId"]}]}})["created"]
    assert mail.call("Email/import", emails={"m": {"mailboxIds": inbox, "blobId": mail.upload(
        b"Subject: s\r\n\r\n".ljust(len(data), b"x"))["blobId"]}})["created"]


@pytest.mark.slow
def test_uploading_without_pause_does_not_fill_the_disk():
    with running(serve("quota: {storage: 10M}\n")) as node:
        client, data = Mail(node, Login(node, "ann")), random.randbytes(32 * MIB)
        for _ in range(48):
            client.upload(data)

        def disk_bytes():
            with contextlib.suppress(FileNotFoundError):
                return sum(os.stat(os.path.join(folder, name)).st_blocks * 512
                           for folder, _, names in os.walk(node.data) for name in names)
            return float("inf")
        wait_until(lambda: disk_bytes() < 900 * MIB, limit=600, step=1)
