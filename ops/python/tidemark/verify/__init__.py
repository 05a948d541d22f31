"""The consistency checker for any IMAP server (ops/verify).

work_*.py are the clients that make a history, check_*.py look at a history and nothing else, so
that a kept one can be looked at again. rules.py says on which sentence of which RFC each check
rests. history.py says what one line of a history means.
"""
