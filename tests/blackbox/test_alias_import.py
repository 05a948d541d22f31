"""ops/alias import: lists of aliases from Postfix, from databases and from spreadsheets."""
import pytest

from named_site import running
from tidemark.alias_list import read_aliases
from tidemark.list_rules import Rules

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


def test_a_star_is_the_catch_all(site, tmp_path):
    d, path = site.domain(), tmp_path / "aliases"
    ida, = site.add("ida@" + d)
    path.write_text("*: %s\nsales-*: %s\n" % (ida, ida))
    result, said = site.tool("alias", "import", str(path), code=1)
    assert result["added"] == 0 and "--domain" in said and "wildcards" in said
    path.write_text("*: %s\n" % ida)
    assert site.tool("alias", "import", str(path), "--domain", d, "--dry-run")[0]["added"] == 1
    path.write_text("info@%s: %s\n*: %s\n" % (d, ida, ida))
    assert "info@%s: would be added" % d in site.tool("alias", "import", str(path), "--dry-run")[1]
    assert site.tool("alias", "import", str(path))[0]["added"] == 2
    assert site.admin.checked("GET", "/domains/" + d)["catch_all"] == [ida]
    path.write_text("alias,goto,enabled\ninfo@%s,%s,no\n" % (d, ida))
    assert "but exists in Tidemark" in site.tool("alias", "import", str(path))[1]


@pytest.mark.parametrize("text", ["address,forwarding\n{0},{1}\n", "{0},{1}\n",
                                  "address\tforwarding\tdomain\n{0}\t{1}\t{0}\n"])
def test_a_table_names_a_catch_all_by_its_domain(site, tmp_path, text):
    empty, path = site.domain(), tmp_path / "forwardings"
    ida, = site.add("ida@" + site.domain())
    path.write_text("%s %s\n" % (empty, ida))  # Postfix ignores the value.
    result, said = site.tool("alias", "import", str(path))
    assert (result["added"], result["skipped"]) == (0, 1) and "as @" + empty in said
    path.write_text(text.format(empty, ida))
    assert site.tool("alias", "import", str(path))[0]["added"] == 1
    assert site.admin.checked("GET", "/domains/" + empty)["catch_all"] == [ida]


@pytest.mark.parametrize("text", [
    "a@x b@x c@x\nd@x e@x\n", "a@x: b@x,\r\n\tc@x # sales\r\nd@x:e@x", "  a@x\tb@x,c@x\n  d@x\te@x",
    'a@x,"b@x, c@x"\nd@x,e@x\nTotal,2\n', "a@x;b@x\nd@x;e@x\na@x;c@x\n", "a@x,b@x,c@x\nd@x,e@x,",
    "address\tgoto\tactive\na@x\tb@x,c@x\t1\nf@x\tb@x\t0\nd@x\te@x\t1\n",
    'Our aliases\n\nNote;Ziel;Alias\nsales;"B <b@x>; c@x";a@x\n;e@x;d@x\n',
    "a@x:\n  b@x,\n  c@x\nd@x: e@x\n", "Primary Email,Alias\nb@x,a@x\nc@x,a@x\ne@x,d@x\n",
    "alias,goto,is_active\na@x,b@x c@x,1\nf@x,b@x,0\nd@x,e@x,TRUE\n",
    "alias;goto;Status\na@x;b@x;active\na@x;c@x;Active\na@x;f@x;disabled\nd@x;e@x;enabled\n",
    "alias,domain,target 1,target 2\na,x,b@x,c@x\nd,x,e@x\n"])
def test_the_forms_of_a_list(tmp_path, text):
    (tmp_path / "list").write_text(text)
    found = read_aliases(str(tmp_path / "list"), Rules())
    assert [(alias.name, alias.targets) for alias in found.aliases] == [
        ("a@x", ["b@x", "c@x"]), ("d@x", ["e@x"])] and not found.faults
