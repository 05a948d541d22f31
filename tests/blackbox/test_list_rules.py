"""No import of a list guesses about access: statuses, unknown columns and masked passwords."""
import re

import pytest

from tidemark.account.user_list import read_users
from tidemark.alias_list import read_aliases
from tidemark.list_rules import Rules
from tidemark.messages import Trouble
from tidemark.migrate.accounts import read_list

pytestmark = pytest.mark.tidemark_only

HASH = "{SHA512-CRYPT}$6$salt$digest"
GOOGLE = """First Name [Required],Email Address [Required],Password [Required],\
Org Unit Path [Required],Status [READ ONLY],Recovery Email,2sv Enrolled [READ ONLY]
Ann,a@x.org,****,/,Active,ann@home.org,True
Bob,b@x.org,****,/,Suspended,,False
"""


@pytest.fixture
def read(tmp_path):
    def read(kind, text, scheme="", **rules):
        path = tmp_path / "list"
        path.write_text(text)
        if kind == "aliases":
            return {a.name: a.targets for a in read_aliases(str(path), Rules(**rules)).aliases}
        if kind == "mail":
            return [(a.there, a.password, a.is_disabled)
                    for a in read_list(str(path), Rules(**rules))]
        found = read_users(str(path), scheme, Rules(**rules))
        assert not found.faults
        return [(line.name, line.hash, line.access.blocked is not None) for line in found.lines]
    return read


def test_the_export_of_google_workspace(read):
    assert read("users", GOOGLE) == [("a@x.org", None, False), ("b@x.org", None, True)]
    assert read("mail", GOOGLE) == [("a@x.org", "", False), ("b@x.org", "", True)]


@pytest.mark.parametrize("text", [
    "userPrincipalName,displayName,accountEnabled\na@x.org,Ann,True\nb@x.org,Bob,False\n",
    "Block credential,City,User principal name\nFalse,Rome,a@x.org\nTrue,Oslo,b@x.org\n"])
def test_the_exports_of_microsoft_365(read, text):
    assert read("users", text) == [("a@x.org", None, False), ("b@x.org", None, True)]


@pytest.mark.parametrize("kind", ["users", "mail"])
@pytest.mark.parametrize("heading", ["Strong password required", "CannotChangePassword",
                                     "PasswordRequired", "Password"])
def test_yes_or_no_is_never_a_password(read, kind, heading):
    text = "Display name,User principal name,%s\nAnn,a@x,True\nBob,b@x,False\n" % heading
    for columns in {}, {heading: "password"}:
        with pytest.raises(Trouble, match="yes-or-no"):
            read(kind, text, columns=columns)
    assert not any(row[1] for row in read(kind, text, columns={heading: "ignore"}))


@pytest.mark.parametrize("kind, text, heading", [
    ("users", "Osoite,Osasto\na@x,%s", "Osasto"), ("mail", "Email,old,Osasto\na@x,,%s", "Osasto"),
    ("users", "upn,department\na@x,%s", "department"),
    ("users", "workmail,team\na@x,%s", "team"),
    ("users", '"SamAccountName","Department"\njdoe,%s', "Department"),
    ("users", "Identity,Office365Group\na@x,%s", "Office365Group"),
    ("users", "E-Mail-Adresse (dienstl.);Abt.\na@x;%s", "Abt."),
    ("users", "user_principal;cost_center\na@x;%s", "cost_center"),
    ("users", "Kürzel;Abteilung\nhm;%s", "Abteilung"),
    ("users", "email,Password?\na@x,%s", "Password?"),
    ("users", "mail,newpassword\na,%s", "newpassword"),
    ("users", "user,Password required\na,%s", "Password required"),
    ("mail", "id,user,Last bad password\n7,a,%s", "Last bad password"),
    ("users", "user,recovery\na,{PLAIN}%s", "recovery"),
    ("users", "Osoite,Salasana\na@x,{PLAIN}%s", "Salasana")])
def test_only_the_operator_makes_another_heading_that_of_passwords(read, kind, text, heading):
    with pytest.raises(Trouble, match=re.escape("'%s' is not known to contain pass" % heading)):
        read(kind, text % "Sales")
    assert not read(kind, text % "Sales", columns={heading: "ignore"})[0][1]
    assert read(kind, text % "Sales", columns={heading: "password"})[0][1].endswith("Sales")


@pytest.mark.parametrize("text", ["principal,s3cret\nb,x", "Admin,Secret1\nb,x",
                                  "Ann,Plum\nBob,Pear", "admin,Secret\nb@x,y"])
def test_a_first_account_is_no_heading(read, text):
    assert len(read("users", text)) == 2


def test_a_truth_value_among_passwords_is_none(read):
    assert [line[1] for line in read("users", "a,TRUE\nb,#Secret\nc,#1BEST\nd,$true\ne,pw")] == [
        None, "{PLAIN}#Secret", "{PLAIN}#1BEST", None, "{PLAIN}pw"]


@pytest.mark.parametrize("mask", ["****", "••••••", "{PLAIN}****", "xxxxxx", "Som*****", "<hidden>",
                                  "[REDACTED]", "N/A", "-", "########", "#NAME?", "null", "None",
                                  "(not set)", "*** hidden ***", "VALUE-BLOCKED", "*LK*",
                                  "System.Security.SecureString", "#NV", "#WERT!", "#DIV/0!",
                                  "#¡VALOR!", "#Н/Д", "#NENÍ_K_DISPOZICI", "Err:502",
                                  "Microsoft.ActiveDirectory.Management.ADPropertyValueCollection"])
def test_a_mask_is_no_password(read, mask):
    for scheme in ("", "PLAIN"):
        assert read("users", "a,%s\nb,x*y**z\n" % mask, scheme) == [
            ("a", None, False), ("b", "{PLAIN}x*y**z", False)]


@pytest.mark.parametrize("heading, good, bad", [
    ("active", "1", "0"), ("is_active", "t", "f"), ("AccountEnabled", "TRUE", "FALSE"),
    ("Status", "Active", "locked"), ("disabled", "", "y"), ("Gesperrt", "nein", "ja"),
    ("Block credential", "False", "True"), ("enabled", "1.0", "0.0"),
    ("userAccountControl", "66048", "514")])
def test_a_status_is_heeded(read, heading, good, bad):
    text = "%s,%s\na,pw1,%s\nb,pw2,%s\n" % ("%s", heading, good, bad)
    assert read("users", text % "username,password") == [
        ("a", "{PLAIN}pw1", False), ("b", "{PLAIN}pw2", True)]
    assert read("mail", text % "username,password") == [("a", "pw1", False), ("b", "pw2", True)]
    assert read("aliases", text % "alias,target") == {"a": ["pw1"]}


@pytest.mark.parametrize("kind, text, advice, rules, expected", [
    ("users", "user,pass,status\na,,pending", "--status pending=disabled",
     {"statuses": {"pending": "disabled"}}, [("a", None, True)]),
    ("users", "user,pass,status\na,,0", "--status 0=active", {"statuses": {"0": "active"}},
     [("a", None, False)]),
    ("users", "user,pass,active\na,,1\nb,,", "--status =active", {"statuses": {"*": "disabled"}},
     [("a", None, False), ("b", None, True)]),
    ("users", "user,pass,Has paid\na,,no", "--column 'Has paid=active'",
     {"columns": {"has paid": "active"}}, [("a", None, True)]),
    ("users", "a,%s,0" % HASH, "--column 3=active", {"columns": {"3": "active"}},
     [("a", HASH, True)]),
    ("users", "a,,1\nb,,2\nc,,0", "--column 3=active",
     {"columns": {"3": "active"}, "statuses": {"2": "disabled"}},
     [("a", None, False), ("b", None, True), ("c", None, True)]),
    ("users", "a,1\nb,0", "--column 2=active", {"columns": {"2": "active"}},
     [("a", None, False), ("b", None, True)]),
    ("users", "user,pass,forward\na,,b@y.org", "--column forward=ignore",
     {"columns": {"forward": "ignore"}}, [("a", None, False)]),
    ("users", "nimi,sana,tila\na,pw,1", "--column 3=", {"columns": {
        "tila": "disabled", "nimi": "name", "sana": "password"}}, [("a", "{PLAIN}pw", True)]),
    ("users", "upn,displayName\na@x,Ann", "--column displayName=ignore",
     {"columns": {"displayName": "ignore"}}, [("a@x", None, False)]),
    ("mail", "email,paid\na@x,no", "--column paid=active", {"columns": {"paid": "active"}},
     [("a@x", "", True)]),
    ("mail", "Email,Forward To\na@x,boss@x", "--column 'Forward To=old'",
     {"columns": {"Forward To": "ignore"}}, [("a@x", "", False)]),
    ("mail", "Email,Manager Email\na@x,boss@x", "not known to contain login names",
     {"columns": {"2": "old"}}, [("boss@x", "", False)]),
    ("mail", "Email,First Name,Last Name\na@x,Ann,Lee", "not known to contain passwords",
     {"columns": {"2": "ignore", "3": "ignore"}}, [("a@x", "", False)]),
    ("aliases", "alias,goto,cc\na@x,b@x,c@x", "contains addresses", {"columns": {"cc": "target"}},
     {"a@x": ["b@x", "c@x"]}),
    ("aliases", "mailbox,alias,also\nb@x,a@x,c@x", "--column also=ignore",
     {"columns": {"also": "alias"}}, {"a@x": ["b@x"], "c@x": ["b@x"]}),
    ("aliases", "a@x,b@x,1\nc@x,b@x,0", "--column 3=active", {"columns": {"3": "active"}},
     {"a@x": ["b@x"]})])
def test_an_import_stops_until_the_operator_decides(read, kind, text, advice, rules, expected):
    with pytest.raises(Trouble, match=advice):
        read(kind, text)
    assert read(kind, text, is_strict=True, **rules) == expected


@pytest.mark.parametrize("text", ["user,password,active\na,top,secret,1",
                                  "user,password,active\na,secret,1\na,secret,0"])
def test_a_row_whose_status_is_in_doubt_stops_the_import(read, capsys, text):
    with pytest.raises(Trouble) as stop:
        read("users", text)
    assert "secret" not in capsys.readouterr().err + str(stop.value)


@pytest.mark.parametrize("kind, text, warning", [
    ("users", "user,password,logins\na,p,0\nb,q,1\nc,r,7", "headings: logins"),
    ("users", "id,user,password,email\n1,a,p,a@x.org", "headings: id, email"),
    ("users", "a,Welcome1\nb,Welcome1\nc,Welcome1", "3 accounts have the same password"),
    ("mail", "a,,Welcome1\nb,,Welcome1\nc,,Welcome1", "3 accounts have the same password"),
    ("mail", "Email,Osasto\na@x,Sales", "'Osasto' is not known to contain login names"),
    ("users", "a,****", "a mask"), ("aliases", "alias,goto,note\na@x,b@x,old", "headings: note")])
def test_only_a_strict_import_stops_for_a_warning(read, capsys, kind, text, warning):
    assert read(kind, text) and warning in capsys.readouterr().err
    with pytest.raises(Trouble):
        read(kind, text, is_strict=True)


@pytest.mark.parametrize("text", [
    "mailbox,alias1,alias2\nm@x,a@x,b@x\nn@x,,\n", 'Mailbox;Aliases\nm@x;"a@x, b@x"\n',
    "Primary Email,Alias\nm@x,a@x,b@x\n", "user,domain,Alias 1,Alias 2\nm@x,x,a,b\nn@x,x\n",
    "user,domain,alias\nm@x,x,a\nm@x,x,b\nn@x,x,\n"])
def test_a_row_with_several_aliases(read, text):
    assert read("aliases", text) == {"a@x": ["m@x"], "b@x": ["m@x"]}


def test_a_continued_line_of_etc_aliases(read):
    assert read("aliases", "root: joe\nall: root,\n\ta@x, b@x\n") == {
        "root": ["joe"], "all": ["root", "a@x", "b@x"]}


def test_an_expired_user_is_skipped(read):
    assert read("users", "a-1:$6$s$d:1:0:9:7::1:\nb-1:$6$s$d:1:0:9:7::99999:\n") == [
        ("b-1", "$6$s$d", False)]
