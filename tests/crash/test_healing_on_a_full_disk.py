"""A restore that cannot heal because the disk is full reports that, and can be repeated."""
import os
import random

import pytest

from full_disks import RESUME_LIMIT, fill_until_full, is_full
from lib.backups import Place
from lib.bitflips import LARGE, append_all, bodies, files, random_mail
from lib.waiting import wait_until


@pytest.mark.ci
@pytest.mark.local_bodies("removes the file that holds a body")
def test_healing_names_a_full_disk(small_disk, tmp_path):
    place, mails = Place(folder=small_disk), [random_mail(random, LARGE)]
    server, place.vault = place.server, tmp_path / "vault"
    try:
        with place.client() as c:
            append_all(c, mails)
        place.ops("backup")
        assert server.stop() == 0
        os.remove(files(server.data, "bulk/*")[0])
        server.start()
        ballast = fill_until_full(server, small_disk)
        text, _ = place.ops("restore", "joe", "--heal", code=1)
        assert "UID 1: unreadable and not healed, because the server's disk is full" in text
        os.remove(ballast)
        wait_until(lambda: not is_full(server), limit=RESUME_LIMIT)
        assert place.ops("restore", "joe", "--heal")[1]["healed"] == 1
        with place.client() as c:
            assert bodies(c) == mails
        assert server.stop() == 0
    finally:
        server.remove()
