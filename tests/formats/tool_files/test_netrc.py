"""Keywords that other programs add to a netrc file."""

import pytest

from factorywager.errors import CorruptError
from factorywager.formats.registry import by_name


@pytest.mark.parametrize("setting", ["port 587", "protocol https"])
def test_netrc_setting_of_another_reader_is_skipped(setting: str) -> None:
    raw = f"machine h login ann {setting} password pw-1\n".encode()
    assert by_name("netrc").read_values(raw, ".netrc", {}) == {"h.login": "ann", "h.password": "pw-1"}


def test_netrc_password_with_an_unquoted_space_is_rejected() -> None:
    with pytest.raises(CorruptError, match="unknown netrc keyword"):
        by_name("netrc").read_values(b"machine h password correct horse 587\n", ".netrc", {})
