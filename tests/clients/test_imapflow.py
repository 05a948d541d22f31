"""The claim that docs/queues.md shows for imapflow. Debian lacks the library, so npm installs the
versions of imapflow/package-lock.json."""
import re
import shutil
from pathlib import Path

import pytest

from lib.queue_workers import PAGE
from programs import left, need, run

pytestmark = pytest.mark.tidemark_only


def test_one_of_two_racers_wins_with_the_function_of_the_page(server, account, c, fill,
                                                              tmp_path) -> None:
    folder = shutil.copytree(Path(__file__).with_name("imapflow"), tmp_path / "imapflow")
    run(need("npm"), "ci", "--engine-strict", "--ignore-scripts", "--no-audit", "--prefer-offline",
        cwd=folder)
    with open(folder / "race.js", "a") as script:
        script.write(re.search(r"```js\n(.*?)```", PAGE, re.S)[1])
    fill(c, n=20)
    run(need("node"), folder / "race.js", server.ports["imaps"], account.name, account.password,
        env={"NODE_EXTRA_CA_CERTS": server.path("ca.pem")})
    assert left(c) == 1
