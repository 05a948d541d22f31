"""The upload quota holds across a failover."""
import random

import pytest

from lib.jmap_mail import Mail, exists
from lib.jmapc import Node
from lib.waiting import wait_until

pytestmark = pytest.mark.slow


def test_the_next_leader_deletes_the_uploads_that_the_last_one_stored(make_cluster):
    cluster = make_cluster(jmap=True)
    cluster.wait_spread()
    a = cluster.account()
    client = Mail(Node(cluster, cluster.others(a.owner)[0]), a)
    data = random.randbytes(60 << 20)
    blobs = [client.upload(data)["blobId"] for _ in range(4)]
    cluster.kill(a.owner)
    wait_until(lambda: client.http.request("POST", "/jmap/upload/" + client.id, b"x")[0] < 300)
    blobs.append(client.upload(data)["blobId"])
    wait_until(lambda: not exists(client, blobs[0]))
    assert all(client.download(b) == data for b in blobs[1:])
