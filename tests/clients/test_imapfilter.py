"""imapfilter: a mailbox is sorted by a Lua script, over each kind of connection."""
import os
import subprocess

import pytest

from lib.mails import simple_mail
from programs import left, need, until

SCRIPT = """\
options.timeout = 60
options.create = true
options.subscribe = true
options.starttls = %(starttls)s
options.certificates = false
t = IMAP { server = 'localhost', port = %(port)d, username = '%(user)s', password = '%(password)s'%(ssl)s }
boxes = t:list_all()
assert(#boxes == 1)
exist, recent, unseen, next = t.INBOX:check_status()
assert(exist == 6 and next == 7)
list = t.INBOX:contain_subject('to the list') * t.INBOX:is_unseen()
assert(#list == 2)
t.INBOX:mark_flagged(list)
t.INBOX:add_flags({ '$Sorted' }, list)
list:move_messages(t['Lists/Ours'])
t.INBOX:contain_from('boss'):copy_messages(t['Copies'])
old = t.INBOX:match_field('X-Old', 'yes') + t.INBOX:is_larger(100000)
assert(#old == 1)
old:delete_messages()
for _, m in ipairs(t.INBOX:select_all()) do
	mailbox, uid = table.unpack(m)
	assert(#mailbox[uid]:fetch_message() == mailbox[uid]:fetch_size())
	assert(mailbox[uid]:fetch_structure()['1'].type == 'text/plain')
end
assert(t.INBOX:enter_idle() == true)
"""


@pytest.mark.tidemark_only
@pytest.mark.parametrize("how", ["plain", "starttls", "tls"])
def test_imapfilter_sorts(server, account, c, connect, fill, tmp_path, how):
    need("imapfilter")
    fill(c, "INBOX", mails=[simple_mail(subject=s, sender=f, extra=x) for s, f, x in (
        ("to the list", "a@x", ""), ("hello", "boss@x", ""), ("to the list", "b@x", ""),
        ("old", "c@x", "X-Old: yes\r\n"), ("hello", "d@x", ""), ("bye", "boss@x", ""))])
    (tmp_path / "rc").write_text(SCRIPT % {
        "port": server.ports["imaps" if how == "tls" else "imap"], "user": account.name,
        "password": account.password, "starttls": "true" if how == "starttls" else "false",
        "ssl": ", ssl = 'auto'" if how == "tls" else ""})
    waker = connect(account)
    job = subprocess.Popen(("imapfilter", "-c", str(tmp_path / "rc"), "-t", server.path("ca.pem")),
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                           env=dict(os.environ, HOME=str(tmp_path)))

    def ended():  # once it has sorted, it waits for new mail
        fill(waker, "INBOX", 1)
        return job.poll() is not None
    try:
        until(lambda: job.poll() is not None or left(c) == 3, what="sorted")
        until(ended, what="woken")
    finally:
        job.kill()
        said = job.communicate()[0].decode("utf-8", "replace")
    assert job.returncode == 0, said
    c.select("Lists/Ours")
    rows = c.okay("FETCH 1:* (UID FLAGS)").fetches()
    assert [i["UID"] for _, i in rows] == [1, 2]
    assert all({r"\Flagged", "$Sorted"} <= set(i["FLAGS"]) for _, i in rows)
    assert left(c, "Copies") == 2
    assert c.okay('LSUB "" "Lists/*"').all("LSUB")
