"""`rename` of a secret that was protected earlier."""

import pytest

from rules.user import User

pytestmark = pytest.mark.external


def test_rename_explains_why_a_protected_version_would_be_lost(tmp_path):
    user = User(tmp_path)
    user.fw("set token", stdin="made-up-1")
    user.prepare_protection()
    user.fw("protect token")
    user.fw("set token", stdin="made-up-2")
    user.fw("protect --undo token")
    done = user.fw("rename token other", status=12)
    assert "would be lost: a protected version moves only with a protected secret" in done.err
