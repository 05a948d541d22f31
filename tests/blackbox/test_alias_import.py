"""ops/alias import: lists of aliases from Postfix, from databases and from spreadsheets."""
import pytest

from named_site import running
from tidemark.alias_list import read_aliases

pytestmark = pytest.mark.tidemark_only

VIRTUAL = """# A comment
{d}          anything
all@{d}      info@{d},
  # Another comment
             ann@{d}
info@{d}     joe@{d}
info@{d}     ann@{d}
joe@{d}      joe@{d}
ann@{d}      ann@{d}, ann@elsewhere.example
@{d}         ann@{d}
@{other}     @{d}
list@{d}     "|/usr/bin/mailman post"
old@{d}      nobody
"""


@pytest.fixture(scope="module")
def site():
    yield from running()


def test_a_virtual_table(site, tmp_path):
    d, other = site.domain(), site.domain()
    joe, ann = site.add("joe@" + d, "ann@" + d)
    path = tmp_path / "virtual"
    path.write_text(VIRTUAL.format(d=d, other=other))
    result, said = site.tool("alias", "import", str(path), code=1)
    assert result == dict(added=4, changed=0, existing=0, different=0, skipped=2, failed=4)
    assert all("line %d, " % n in said for n in (7, 9, 12, 13)) and "warning" not in said
    for recipient, counts in (("all@" + d, [1, 1]), ("info@" + other, [2, 1]), ("x@" + d, [2, 2])):
        site.send(recipient)
        assert site.count(joe, ann) == counts

    path.write_text("info@{d} ann@{d}\n@{d} ann@{d}\n".format(d=d))
    result, said = site.tool("alias", "import", str(path))
    assert (result["different"], result["existing"]) == (1, 1) and "--update" in said
    assert site.tool("alias", "import", str(path), "--update")[0]["changed"] == 1
    assert site.admin.checked("GET", "/aliases/info@" + d)["targets"] == [ann]


@pytest.mark.parametrize("text", [
    "a@x b@x c@x\nd@x e@x\n", "a@x: b@x,\r\n\tc@x # sales\r\nd@x:e@x", "  a@x\tb@x,c@x\n  d@x\te@x",
    'a@x,"b@x, c@x"\nd@x,e@x\nTotal,2\n', "a@x;b@x\nd@x;e@x\na@x;c@x\n", "a@x,b@x,c@x\nd@x,e@x,",
    "address\tgoto\tactive\na@x\tb@x,c@x\t1\nf@x\tb@x\t0\nd@x\te@x\t1\n",
    'Our aliases\n\nNote;Ziel;Alias\nsales;"B <b@x>; c@x";a@x\n;e@x;d@x\n',
    "alias,domain,target 1,target 2\na,x,b@x,c@x\nd,x,e@x\n"])
def test_the_forms_of_a_list(tmp_path, text):
    (tmp_path / "list").write_text(text)
    found = read_aliases(str(tmp_path / "list"))
    assert [(alias.name, alias.targets) for alias in found.aliases] == [
        ("a@x", ["b@x", "c@x"]), ("d@x", ["e@x"])] and not found.faults
