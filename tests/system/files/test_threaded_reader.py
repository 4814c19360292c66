"""The reader for Windows loses no data when a read times out."""

import os
from functools import partial

import pytest

from factorywager.flow import Deadline
from factorywager.system.files.descriptor import read_blocking
from factorywager.system.files.threaded_reader import ThreadedReader


def test_data_after_a_timeout_arrives_whole_even_in_a_smaller_buffer() -> None:
    source, sink = os.pipe()
    reader = ThreadedReader(partial(read_blocking, source))
    for _ in range(3):
        assert reader.read_into(memoryview(bytearray(100)), Deadline(0)) is None
    os.write(sink, b"0123456789")
    os.close(sink)
    chunk, pieces = memoryview(bytearray(4)), []
    while size := reader.read_into(chunk, Deadline(60)):
        pieces.append(bytes(chunk[:size]))
    os.close(source)
    assert (pieces, size) == ([b"0123", b"4567", b"89"], 0)


def test_a_failed_read_raises_in_the_caller() -> None:
    def fail(into: memoryview) -> int:
        raise OSError("made up")

    reader = ThreadedReader(fail)
    for _ in range(2):
        with pytest.raises(OSError, match="made up"):
            reader.read_into(memoryview(bytearray(1)), Deadline(60))
