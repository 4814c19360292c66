"""Which new lines of a restored file count as plaintext secrets."""

import pytest

from factorywager.migration.commands.undo_steps.undo_exposure import _gets_plaintext


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("# a remark", False),
        ("TOKEN='op://shop/api/token'", False),
        ("# TOKEN=example-token", True),
        ("TOKEN=example-token # copied from op://shop/api/token", True),
        ("password example-token", True),
    ],
)
def test_gets_plaintext_is_false_only_for_prose_comments_and_1password_references(tmp_path, line, expected):
    file = tmp_path / ".env"
    file.write_text("PORT=3000\n")
    assert _gets_plaintext(str(file), f"PORT=3000\n{line}\n".encode()) is expected
