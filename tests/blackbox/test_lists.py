"""Lists, password files, sizes and durations mean the same however users write and save them."""
import io
import sys

import pytest

from tidemark import messages
from tidemark.account.values import limit
from tidemark.account.user_list import read_users
from tidemark.backup import words
from tidemark.list_rules import Rules
from tidemark.migrate.accounts import Account, BadList, read_list
from tidemark.migrate.usage import Usage
from tidemark.terminal import mail_size
from tidemark.text_files import read_text

pytestmark = pytest.mark.tidemark_only

HASH = "{SHA512-CRYPT}$6$salt$digest"
ARGON = "$argon2id$v=19$m=65536,t=3,p=1$salt$digest"
CLEAN = "di@example.org,Sommer2026\njürgen@example.org,Winter 2027\n"


@pytest.fixture
def saved(tmp_path):
    def save(text):
        (tmp_path / "list").write_bytes(text if isinstance(text, bytes) else text.encode())
        return str(tmp_path / "list")
    return save


@pytest.mark.parametrize("text", [
    CLEAN, *(CLEAN.replace(",", separator) for separator in (";", "|", "\t", " , ")),
    "email,password\n" + CLEAN, "sep=;\r\nE-Mail;Passwort;;\r\n" + CLEAN.replace(",", ";"),
    "Accounts of 2026,\n,\nUser name,Password\n" + CLEAN + ",\n\n",
    CLEAN.replace("\n", ",,\r\n\r\n"), CLEAN.replace("\n", "\r"), "# users\n" + CLEAN,
    "Osoite,Password\n" + CLEAN, "```csv\nlogin,userPassword\n%s```" % CLEAN,
    "Email Address [Required],Password [Required],Note\n" + CLEAN.replace("\n", ",new\n"),
    CLEAN.encode("utf-16"), CLEAN.encode("utf-8-sig"), CLEAN.encode("cp1252"),
    '"di@example.org","Sommer2026"\n"jürgen@example.org","Winter 2027"',
    'Password;Name;Email;Note\nSommer2026;Di;di@example.org;"two\nlines"\n'
    "Winter 2027;J;jürgen@example.org;\n",
    "user,domain,password\ndi,example.org,Sommer2026\njürgen,example.org,Winter 2027\n",
    "+---+---+\n| username | password |\n+---+---+\n| di@example.org | Sommer2026 |\n"
    "| jürgen@example.org | Winter 2027 |\n+---+---+\n", CLEAN + CLEAN,
    CLEAN + "Total,,1200\n", CLEAN + "Summe;2\n", "email,password\n" + CLEAN + ",Total:,1.2 GB"])
def test_a_table_of_passwords(saved, text):
    found = read_users(saved(text), "", Rules())
    assert found.faults == []
    assert [(line.name, line.hash) for line in found.lines] == [
        ("di@example.org", "{PLAIN}Sommer2026"), ("jürgen@example.org", "{PLAIN}Winter 2027")]


@pytest.mark.parametrize("text, expected, storage", [
    ("user|" + HASH, HASH, None), ("login,crypt,size\nuser,%s," % HASH, HASH, None),
    ("user:password\nuser:%s;;" % HASH, HASH, None),
    ("user|%s|userdb_quota_storage_size=2G" % HASH, HASH, 2 << 30),
    ("user:%s::::::userdb_quota_rule=*:storage=2GB" % HASH, HASH, 2 << 30),
    ("user:%s::::::userdb_quota_rule=*:storage=2 GB" % HASH, HASH, 2 << 30),
    ("user,%s,500MB" % ARGON, ARGON, 500 << 20), ("user:{PLAIN}a,b;", "{PLAIN}a,b;", None),
    ("login;hash;Quota (MB)\nuser;%s;20" % HASH, HASH, 20 << 20), ("email\r\nuser;;", None, None),
    ("user\tuNLYKqpYuZsH2", "uNLYKqpYuZsH2", None), ('user," a,""b"', '{PLAIN} a,"b', None)])
def test_one_account(saved, text, expected, storage):
    (line,), faults, _ = read_users(saved(text), "", Rules())
    assert (line.name, line.hash, line.quota.limits.get("storage"), faults) == (
        "user", expected, storage, [])


@pytest.mark.parametrize("text, why", [
    ("di@example.org=Secret", "not an account name"),
    ("di@example.org Secret", "not an account name"), ("di Secret", "invalid account name"),
    ("di:Secret2026abx", "--scheme PLAIN"), ("di,66a3b97330f7d94ed84bf9b7cb634e2c", "--scheme"),
    ("ann,%s\ndi,Secret" % HASH, "--scheme"), ("di,Secret,more", "more columns"),
    ("ann@example.org,x1\ndisk,,1200", "neither a mail address"),
    ("Secret,di@example.org", "not in the first column"),
    ("di,{PLAIN}Secret,more", "too many columns"),
    ("ann@bücher.test,x1\nann@xn--bcher-kva.test,Secret", "already listed in line 1"),
    ("di:%s::::::userdb_quota_rule=*:storage=lots" % HASH, "not a valid quota"),
    ("name,password,quota\ndi,Secret,500", "not a valid quota")])
def test_an_ambiguous_line_is_rejected_without_showing_its_password(saved, text, why):
    lines, (fault,), _ = read_users(saved(text), "", Rules())
    assert why in fault and "Secret" not in fault
    assert not any(line.name.startswith("di") for line in lines)


@pytest.mark.parametrize("text", [
    "joe,old,p;w\nann\n", "sep=;\nEmail;Old name;Password;\n\njoe;old;\"p;w\";\n;;;\nann;;;\n",
    "joe|old|p;w\r\nann|\r\n", "password,old login,account\np;w,old,joe\n,,ann\n".replace(
        "p;w", '"p;w"'), "user,login,pwd\njoe,old,p;w\nann\n"])
def test_the_list_of_an_import(saved, text):
    assert read_list(saved(text), Rules()) == [Account("joe", "old", "p;w"), Account("ann")]


def test_a_total_is_no_account(saved):
    assert read_list(saved("joe\ntotal\nTotal,,1200\n")) == [Account("joe"), Account("total")]


def test_a_password_never_becomes_a_name_in_an_import(saved):
    assert read_list(saved("email,password\njoe,pw\n")) == [Account("joe", "", "pw")]
    with pytest.raises(BadList, match="line 1"):
        read_list(saved("joe:{PLAIN}pw\n"))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_a_text_file_in_any_unicode_encoding(saved, encoding):
    assert read_text(saved("a\r\nü\rb\n".encode(encoding))) == "a\nü\nb"


def test_a_password_file_from_windows(monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.StringIO("\ufeff\r\n pass word \r\n", newline="\n"))
    assert messages.read_secret("password") == " pass word "
    monkeypatch.setattr(sys, "stdin", io.StringIO("p\0w\0"))
    with pytest.raises(messages.Usage, match="UTF-8"):
        messages.read_secret("password")


def test_a_size_is_shown_as_it_was_typed():
    for typed, shown in (("20M", "20 MB"), ("500 mb", "500 MB"), ("1,5GiB", "1.5 GB")):
        assert mail_size(limit("--storage", typed)) == shown
    with pytest.raises(messages.Usage):
        limit("--storage", "1,024M")


def test_months_are_not_minutes(capsys):
    assert words.span_of("3 months") == words.retention_of("3mo") == 93 * 86400
    assert words.span_of("90min") == 5400 and capsys.readouterr().err == ""
    assert words.retention_of("6m") == 0 and "m means minutes" in capsys.readouterr().err
    for text in ("3ms", "2 decades", "1 monat"):
        with pytest.raises(Usage):
            words.span_of(text)
