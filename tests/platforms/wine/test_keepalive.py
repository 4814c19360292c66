"""The broker turns TCP keepalive on, even on a Windows that is too old for the options that time its probes."""

from pathlib import Path

import pytest

import factorywager
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

_CODE = """\
import sys; sys.path.insert(0, sys.argv[1])
from socket import *
from factorywager.addons.broker.routes import _enable_keepalive
with socket() as connection:
    _enable_keepalive(connection)
    print(connection.getsockopt(SOL_SOCKET, SO_KEEPALIVE))
"""


def test_keepalive_is_turned_on(wine: Wine) -> None:
    done = wine.python("-c", _CODE, wine.path(Path(factorywager.__file__).parents[1]))
    assert done.out.strip() == b"1", done.err
