"""Creates, changes and lists mailboxes by JMAP."""
from lib.jmap_sync import state_of


def make(who, *paths):
    """Creates the mailboxes, parents first, and returns their ids by path."""
    ids = {}
    for path in paths:
        parent, _, name = path.rpartition("/")
        ids[path] = who.call("Mailbox/set", create={"a": {
            "name": name, "parentId": ids.get(parent)}})["created"]["a"]["id"]
    return ids


def paths(who):
    """Returns the path of each mailbox by its id, except for the Inbox."""
    boxes = {m["id"]: m for m in who.call("Mailbox/get")["list"]}

    def path(m):
        return path(boxes[m["parentId"]]) + "/" + m["name"] if m["parentId"] else m["name"]
    return {i: path(m) for i, m in boxes.items() if m["role"] != "inbox"}


def succeed(who, **arguments):
    r = who.call("Mailbox/set", **arguments)
    assert (r["notCreated"], r["notUpdated"], r["notDestroyed"]) == (None, None, None)
    assert r["newState"] == state_of(who)
    return r
