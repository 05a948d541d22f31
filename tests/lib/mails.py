"""mails.py: mails for tests: small ones made here, odd ones read from tests/mail/."""
import glob
import os

HERE = os.path.dirname(os.path.abspath(__file__))
FOLDER = os.path.join(os.path.dirname(HERE), "mail")


def crlf(data):
    """As it goes over the wire: every line ends with CRLF, whatever the file has."""
    return data.replace(b"\r\n", b"\n").replace(b"\n", b"\r\n")


def load(name):
    with open(os.path.join(FOLDER, name), "rb") as f:
        return crlf(f.read())


def all_names():
    """The names of all mails in tests/mail, sorted."""
    return sorted(f for f in os.listdir(FOLDER) if f.endswith(".eml"))


def others():
    """Returns the paths of the messages in TIDEMARK_MORE_MAIL (tests/mail/README.md), by folder."""
    top, out = os.environ["TIDEMARK_MORE_MAIL"], {}
    for path in sorted(glob.glob(os.path.join(glob.escape(top), "*", "*.eml"))):
        out.setdefault(os.path.dirname(path), []).append(os.path.abspath(path))
    assert out, "TIDEMARK_MORE_MAIL: %s has no files */*.eml" % top
    return out


def simple_mail(subject="a test", body="Hello.\r\n", sender="Ann Sender <ann@example.org>",
                to="bob@example.net", extra="", date="Mon, 7 Feb 1994 21:52:25 -0800"):
    return ("From: %s\r\nTo: %s\r\nSubject: %s\r\nDate: %s\r\n"
            "Message-ID: <%s@example.org>\r\n%s\r\n%s" % (
                sender, to, subject, date, subject.replace(" ", "."), extra, body)).encode()
