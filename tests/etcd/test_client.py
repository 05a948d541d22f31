"""The client with which operators' commands speak to etcd (ops/python/tidemark/etcd.py)."""
import pytest

from tidemark.etcd import Etcd, Silent, at, repeat, voters


@pytest.fixture
def etcd(three_members):
    return Etcd(three_members.urls().split(","), three_members.folder)


def test_rows(etcd):
    assert etcd.get("/rows/a") is None
    etcd.put("/rows/a", "1")
    assert etcd.create("/rows/b", "ü") and not etcd.create("/rows/b", "3")
    etcd.put("/rowss", "another")
    assert etcd.below("/rows/") == {"/rows/a": "1", "/rows/b": "ü"}
    etcd.put_all(("/many/%03d" % i, str(i)) for i in range(250))
    assert len(etcd.below("/many/")) == 250 and etcd.get("/many/249") == "249"
    etcd.delete("/rows/a")
    assert etcd.get("/rows/a") is None and etcd.get("/rows/b") == "ü"


def test_the_members_are_known_and_one_that_answers_is_asked(etcd, three_members):
    members = etcd.members()
    assert sorted(m.name for m in members) == ["etcd1", "etcd2", "etcd3"] and \
        voters(members) == members and {m.host for m in members} == {"127.0.0.1"}
    first = next(m for m in members if m.client == etcd.urls[0])
    assert at(members, first.peer) == first
    three_members.pause(1)
    try:
        etcd.seconds = 1
        assert not etcd.answers(first) and etcd.is_there()
        assert etcd.urls[0] != first.client
    finally:
        three_members.resume(1)


def test_a_member_comes_and_goes(make_etcd):
    server = make_etcd(1)
    etcd = Etcd([server.url()], server.folder)
    etcd.add_learner("https://127.0.0.1:1")
    new = at(etcd.members(), "https://127.0.0.1:1")
    assert new.learner and new.name == ""
    with pytest.raises(Silent, match="can only promote a learner member which is in sync"):
        etcd.promote(new)
    etcd.move(new, "https://127.0.0.1:2")
    assert at(etcd.members(), "https://127.0.0.1:2").id == new.id
    etcd.remove(new)
    assert len(etcd.members()) == 1


def test_what_fails_says_why(etcd, three_members, tmp_path):
    nowhere = Etcd(["https://127.0.0.1:1"], three_members.folder)
    assert not nowhere.is_there()
    with pytest.raises(Silent, match="127.0.0.1:1: .*refused"):
        repeat(1, lambda: nowhere.get("a"))
    with pytest.raises(Silent, match="the operation timed out"):
        repeat(1, lambda: None)
    with pytest.raises(Silent, match="no etcd endpoint"):
        Etcd([], three_members.folder).put("a", "b")
    with pytest.raises(Silent, match="certificates in .*No such file"):
        Etcd(etcd.urls, str(tmp_path))
