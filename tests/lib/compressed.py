"""Reads the compressed files of bulk/ (storage/bodies/chunk_record.h), and makes servers write
them sooner or later than usual."""
import ctypes
import functools
import glob
import os
import random
import re
import struct
from collections.abc import Iterator
from typing import Any, NamedTuple

from lib.waiting import wait_until

# Environments for servers that are built with hooks.
SOON = {"TIDEMARK_COMPRESS_SECONDS": "1", "TIDEMARK_UNFLUSHED_SECONDS": "2"}
OFTEN = {"TIDEMARK_COMPRESS_SECONDS": "3", "TIDEMARK_BULK_FILE_BYTES": str(1 << 20)}
NEVER = {"TIDEMARK_COMPRESS_SECONDS": "86400"}
# Like release 0.14.0, the server moves landing files below 32 MiB into state/ after its start.
AS_RELEASED = {"TIDEMARK_PROTOCOL": "10", "TIDEMARK_BULK_FILE_BYTES": str(256 << 20),
               "TIDEMARK_UNFLUSHED_SECONDS": "2"}

MAGIC = re.compile(re.escape(bytes.fromhex("5d2a4d18")))
FRAME_MAGIC = re.compile(re.escape(bytes.fromhex("28b52ffd")))
FIXED_BYTES, CHUNK_MAX_BYTES, BLOCK_MAX_BYTES = 32, 192 << 10, 4 << 20
LIMIT_SECONDS = 180
CONVERTED = "large bodies have been moved from state/ to bulk/"


class Record(NamedTuple):
    at: int
    size: int
    partition: int
    chunk: bytes


@functools.cache
def libraries() -> tuple[ctypes.CDLL, ctypes.CDLL]:
    zstd, xxhash = ctypes.CDLL("libzstd.so.1"), ctypes.CDLL("libxxhash.so.0")
    zstd.ZSTD_decompress.restype, xxhash.XXH3_64bits.restype = ctypes.c_size_t, ctypes.c_uint64
    zstd.ZSTD_findFrameCompressedSize.restype = ctypes.c_size_t
    return zstd, xxhash


def records(data: bytes) -> Iterator[Record]:
    """Yields the intact records, wherever they are."""
    zstd, xxhash = libraries()
    for at in (match.start() for match in MAGIC.finditer(data, 0, len(data) - FIXED_BYTES)):
        checksum, size, length = struct.unpack_from(">QII", data, at + 8)
        record = data[at:at + size]
        if length > CHUNK_MAX_BYTES or size <= FIXED_BYTES or \
                xxhash.XXH3_64bits(record[16:], ctypes.c_size_t(len(record) - 16)) != checksum:
            continue
        chunk = ctypes.create_string_buffer(length)
        if zstd.ZSTD_decompress(chunk, ctypes.c_size_t(length), record,
                                ctypes.c_size_t(size)) == length:
            yield Record(at, size, struct.unpack_from(">H", record, FIXED_BYTES)[0], chunk.raw)


def plain(data: bytes) -> bytes:
    return b"".join(record.chunk for record in records(data))


def table_blocks(data: bytes) -> bytes:
    """Returns the contents of the zstd frames in a table of the search index."""
    zstd, found, block = libraries()[0], [], ctypes.create_string_buffer(BLOCK_MAX_BYTES)
    for match in FRAME_MAGIC.finditer(data):
        frame = data[match.start():match.start() + BLOCK_MAX_BYTES]
        size = zstd.ZSTD_findFrameCompressedSize(frame, ctypes.c_size_t(len(frame)))
        if size <= len(frame):
            length = zstd.ZSTD_decompress(block, ctypes.c_size_t(len(block)), frame,
                                          ctypes.c_size_t(size))
            if length <= len(block):
                found.append(ctypes.string_at(block, length))
    return b"".join(found)


def offset_of(data: bytes, text: bytes) -> int:
    """Returns an offset within the record that has the text, or else that of the text, or -1."""
    return next((r.at + r.size // 2 for r in records(data) if text in r.chunk), data.find(text))


def garble_first_record(path: str) -> None:
    """Changes a record together with its first checksum, so that only its decoding fails."""
    with open(path, "r+b") as f:
        data = f.read()
        record = bytearray(data[:next(records(data)).size])
        record[-100] ^= 1
        struct.pack_into(">Q", record, 8, libraries()[1].XXH3_64bits(
            bytes(record[16:]), ctypes.c_size_t(len(record) - 16)))
        os.pwrite(f.fileno(), record, 0)


def files_by_partition(data: str) -> dict[int, dict[str, int]]:
    """Returns the names and sizes of the compressed files. Fails if one mixes partitions."""
    found: dict[int, dict[str, int]] = {}
    for path in glob.glob(os.path.join(glob.escape(data), "bulk", "*.zst")):
        with open(path, "rb") as f:
            stored = f.read()
        [partition] = {record.partition for record in records(stored)}
        found.setdefault(partition, {})[os.path.basename(path)] = len(stored)
    return found


def bytes_in(data: str, pattern: str) -> int:
    """Returns the size of the files that match. One that is being removed does not count."""
    total = 0
    for path in glob.glob(os.path.join(glob.escape(data), pattern)):
        try:
            total += os.path.getsize(path)
        except FileNotFoundError:
            pass
    return total


def await_compression(admin: Any) -> None:
    wait_until(lambda: admin.metrics()["tidemark_bulk_uncompressed_bytes"] == 0, LIMIT_SECONDS, 0.2)


def wordy_mail(rng: random.Random, size: int, word: str = "") -> bytes:
    """Returns a message that zstd compresses to less than half. Its body begins with the word."""
    words = [rng.randbytes(4).hex() for _ in range(300)]
    lines = (" ".join(rng.choices(words, k=8)) for _ in range(size // 73))
    return ("Subject: mail %x\r\n\r\n%s\r\n%s\r\n"
            % (rng.getrandbits(48), word, "\r\n".join(lines))).encode()
