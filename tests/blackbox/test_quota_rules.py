"""What Dovecot's quota rules mean for an account here."""
import pytest

from tidemark.migrate import quota_rules

pytestmark = pytest.mark.tidemark_only


@pytest.mark.parametrize("rules, limits, uncounted", [
    ("userdb_quota_rule=*:storage=5G:messages=1000", {"storage": 5 << 30, "messages": 1000}, []),
    ("quota_rule=*:bytes=500", {"storage": 500}, []),
    ("quota_rule=*:storage=500", {"storage": 500 << 10}, []),
    ("userdb_quota_rule2=Trash:storage=+100M userdb_quota_rule=*:storage=1G",
     {"storage": 1124 << 20}, []),
    ("userdb_quota_rule=*:storage=1G userdb_quota_rule2=Trash:storage=+10%%",
     {"storage": (1 << 30) + (1 << 30) // 10}, []),
    ("userdb_quota_rule=*:storage=1G userdb_quota_rule2=Trash:ignore", {"storage": 1 << 30},
     ["Trash"]),
    ("userdb_quota_rule=*:storage=0 userdb_quota_rule2=Trash:storage=+1M", {}, []),
    ("userdb_quota_rule=*:storage=2GB", {"storage": 2 << 30}, []),
    ("userdb_quota_rule=*:bytes=500mib", {"storage": 500 << 20}, []),
    ("userdb_quota_rule=*:storage=1.5 GB nologin", {"storage": 3 << 29}, []),
    ("userdb_quota_rule=*:500MB", {"storage": 500 << 20}, []),
    ("quota_rule=*:storage=2 GB:messages=5", {"storage": 2 << 30, "messages": 5}, []),
    ("storage=2GB", {"storage": 2 << 30}, []),
    ("userdb_quota=maildir:storage=1024", {"storage": 1 << 20}, []),
    ("userdb_quota_storage_extra=1G userdb_quota_storage_size=2G userdb_quota_message_count=9",
     {"storage": 3 << 30, "messages": 9}, []),
    ("userdb_quota_storage_size=unlimited userdb_quota_grace=10%", {}, []),
    ("userdb_quota_storage_size=1G userdb_namespace/inbox/mailbox/Trash/quota_ignore=yes",
     {"storage": 1 << 30}, ["Trash"]),
    ("userdb_quota_rule=Trash:storage=+100M", {}, []), ("", {}, [])])
def test_quota_rules(rules, limits, uncounted):
    found = quota_rules.quota_of(rules)
    assert (found.limits, found.uncounted) == (limits, uncounted)
