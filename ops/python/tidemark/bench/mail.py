"""mail.py: generated messages. A message follows from its number, so a server's answer can be
compared with it.

mixed() imitates a hosting provider's mail. Of its bytes, 61% are messages with an attachment, 23%
newsletters, 8% short messages and 8% duplicates. Attachments are compressed files, so only their
base64 shrinks. zstd reduces the whole to about 0.6."""
from __future__ import annotations

import base64
import functools
import random
from collections.abc import Callable

SMALL_BYTES, MEAN_BYTES = 500, 75_000
# Each 32 messages have these kinds: attachment, newsletter, duplicate and short.
KINDS = "ssnsasnsssnssdsnsassnsssnsassnss"
SHARES = {"a": 0.61, "n": 0.23, "d": 0.08, "s": 0.08}
SPREAD = 0.8  # of a kind's sizes, relative to its mean
COPIES = 4  # of a duplicate
LINE_BYTES, LETTER_BYTES = 78, 1500
POOL_BYTES = 2 << 20
GOLDEN_RATIO = 0.6180339887  # its multiples are evenly spread, so few messages have the mean size

HEADER = (b"From: sender%d@example.org\r\nTo: bench@example.org\r\nSubject: %b\r\n"
          b"Message-ID: <%d@bench.example.org>\r\nDate: Thu, 01 Jan 2026 00:00:00 +0000\r\n")
MULTIPART = b"MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=part\r\n\r\n--part\r\n"
ATTACHMENT = (b"--part\r\nContent-Type: application/octet-stream\r\n"
              b"Content-Transfer-Encoding: base64\r\n\r\n%b--part--\r\n")
HTML = b"MIME-Version: 1.0\r\nContent-Type: text/html; charset=utf-8\r\n"
ARTICLE = ('<tr><td class="c%d" align="left" valign="top" style="padding:%dpx 24px;color:#333333;'
           '\r\nfont-family:Helvetica,Arial,sans-serif;font-size:16px;line-height:24px">\r\n'
           '<table role="presentation" width="100%%" border="0" cellpadding="0" cellspacing="0">'
           '\r\n<tr><td style="margin:0;text-align:left;mso-line-height-rule:exactly">\r\n%s'
           '<a href="https://news.example.org/click/%032x"\r\n'
           'target="_blank" style="color:#0066cc;text-decoration:underline">Read more</a>\r\n'
           '</td></tr></table></td></tr>\r\n')


@functools.cache
def words() -> list[bytes]:
    """Returns a text whose words have the frequencies of a natural language."""
    rng = random.Random(1)
    syllables = [c + v for c in [*"tnshrdlmcwfgpb", "th", "st", ""] for v in [*"eaoiu", "er", "in"]]
    known = ["".join(rng.choices(syllables, k=1 + (rank > 30) + (rank > 600) + rank % 2)).encode()
             for rank in range(10_000)]
    return rng.choices(known, [(rank + 2) ** -1.1 for rank in range(len(known))], k=POOL_BYTES // 5)


def lines(first: int, count: int) -> bytes:
    text = words()
    return b"".join(b" ".join(text[at:at + 11]) + b"\r\n"
                    for at in range(11 * first, 11 * (first + count), 11))


@functools.cache
def text_pool() -> bytes:
    return lines(0, len(words()) // 11)


@functools.cache
def html_pool() -> bytes:
    rng = random.Random(2)
    return "".join(ARTICLE % (rng.randrange(9), 4 * rng.randrange(9), lines(3 * i, 3).decode(),
                              rng.getrandbits(128)) for i in range(POOL_BYTES // 700)).encode()


@functools.cache
def base64_pool() -> bytes:
    return base64.encodebytes(random.Random(3).randbytes(3 * POOL_BYTES)).replace(b"\n", b"\r\n")


def excerpt(pool: Callable[[], bytes], number: int, size: int) -> bytes:
    """Returns `size` bytes that begin with a line of the pool, and end with CRLF."""
    text = pool()
    start = text.index(b"\n", number * 2654435761 % (len(text) - size - 1000)) + 1
    return text[start:start + size - 2].rstrip(b"\r").ljust(size - 2) + b"\r\n"


def header(number: int) -> bytes:
    text = words()
    at = 3 * number % (len(text) - 3)
    return HEADER % (number % 997, b" ".join(text[at:at + 3]), number)


def small(number: int) -> bytes:
    start = header(number) + b"\r\n"
    return start + excerpt(text_pool, number, SMALL_BYTES - len(start))


def mixed(number: int) -> bytes:
    cycle, position = divmod(number, len(KINDS))
    kind = KINDS[position]
    per_cycle = KINDS.count(kind)
    ordinal = cycle // COPIES if kind == "d" else cycle * per_cycle + KINDS.count(kind, 0, position)
    factor = 1 + SPREAD * (2 * ((0.5 + ordinal * GOLDEN_RATIO) % 1) - 1)
    size = int(factor * SHARES[kind] * MEAN_BYTES * len(KINDS) / per_cycle)
    start = header(number)
    if kind == "s":
        return start + b"\r\n" + excerpt(text_pool, number, size - len(start))
    if kind == "n":
        return start + HTML + b"\r\n" + excerpt(html_pool, number, size - len(start))
    content = ordinal if kind == "d" else number
    encoded = excerpt(base64_pool, content, (size - LETTER_BYTES) // LINE_BYTES * LINE_BYTES)
    return (start + MULTIPART + b"\r\n" + excerpt(text_pool, content, LETTER_BYTES) +
            ATTACHMENT % encoded)


def write_mixed(path: str, count: int) -> list[int]:
    """Writes the first messages for the load generator's --from, and returns their sizes."""
    with open(path, "wb") as f:
        return [f.write(mixed(number) + b"\0") - 1 for number in range(count)]
