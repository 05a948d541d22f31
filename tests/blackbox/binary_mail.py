"""A message with a part in each transfer encoding."""
import base64
import quopri

DATA = bytes(range(256)) * 40
LARGE = bytes(range(1, 256)) * 2000
TEXT = "Zwölf Boxkämpfer = 12\r\njagen Viktor\r\n".encode()
PARTS = [("text/plain; charset=utf-8", "quoted-printable",
          quopri.encodestring(TEXT.replace(b"\r\n", b"\n")).replace(b"\n", b"\r\n")),
         ("application/octet-stream", "BASE64", base64.encodebytes(DATA).replace(b"\n", b"\r\n")),
         ("text/plain", "8bit", b"as it is =41\r\n"),
         ("image/x-none", "x-strange", b"?"),
         ("application/octet-stream", "base64",
          base64.encodebytes(LARGE).replace(b"\n", b"\r\n"))]


def mixed(parts):
    body = b"".join(b"--x\r\nContent-Type: %s\r\nContent-Transfer-Encoding: %s\r\n\r\n%s\r\n"
                    % (kind.encode(), encoding.encode(), data) for kind, encoding, data in parts)
    return (b"Subject: parts\r\nMIME-Version: 1.0\r\n"
            b"Content-Type: multipart/mixed; boundary=x\r\n\r\n" + body + b"--x--\r\n")


MAIL = mixed(PARTS)
