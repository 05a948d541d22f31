"""Moves accounts between mail servers: ops/import, ops/export and ops/sieve.

An import (command.py) goes through these:

    accounts.py     which accounts; many.py: some of them at a time
    survey.py       which of them have no news, and are left out
    dovecot.py      the other server: a Dovecot on this machine; imap_store.py: any by IMAP
    logins.py       logs in to it; session.py: outlasts throttling and disconnects
    choice.py       which of its folders, and under which names
    recognition.py  whether it is the account from which the copies came
    imap_mailbox.py one of them: listing.py finds all its messages, reading.py downloads them
    sizes.py        whether a downloaded message is whole; contents.py: whether it equals its copy
    bring.py        makes the account here a copy of the one there; --repair: repair.py
    labels.py       Gmail's messages that are in several folders
    hidden_mail.py  what Gmail's settings hide
    tidemark.py     the account here
    scripts.py      its Sieve scripts
    check.py        --check: both sides compared; comparing.py: with few downloads
    tally.py        the messages on both sides, counted
    report.py       what people see of it

An export starts with exporting.py and writes by to_maildir.py; ops/sieve is keeping.py.
"""
