"""Reads the entries of a mailbox with GETMETADATA."""


def text(v):
    return v.decode("latin-1") if isinstance(v, bytes) else v


def pairs(response):
    v = response.values[1]
    return {text(k): text(x) for k, x in zip(v[::2], v[1::2])}


def get(c, mailbox, entries, options=""):
    """All entries that are said of the mailbox."""
    r = c.okay('GETMETADATA "%s" %s%s' % (mailbox, options, entries))
    found = {}
    for one in r.all("METADATA"):
        assert text(one.values[0]) == mailbox
        found.update(pairs(one))
    return found
