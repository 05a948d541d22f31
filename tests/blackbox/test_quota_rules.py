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
    ("userdb_quota_rule=Trash:storage=+100M", {}, []), ("", {}, [])])
def test_quota_rules(rules, limits, uncounted):
    found = quota_rules.quota_of(rules)
    assert (found.limits, found.uncounted) == (limits, uncounted)
