"""A project before its import, after it, and after its first push."""

import pytest

from .project import VERCEL, PushProject


@pytest.fixture
def empty(command):
    return PushProject(command.directory)


@pytest.fixture
def shop(empty):
    empty.import_files()
    return empty


@pytest.fixture
def pushed(shop):
    shop.fw(f"push {VERCEL}")
    return shop
