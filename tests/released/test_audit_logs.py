"""An audit log that a release wrote opens in every command, even if the release itself could not read it."""

import pytest

from factorywager.middleware.audit.format.collectors import FORMATTERS
from harness.backups import KEY, PUBLIC

from .test_in_turns import Turns

pytestmark = pytest.mark.long


def test_a_log_with_a_restore_by_1_5_0_opens(tmp_path):
    turns = Turns(tmp_path, "0e615b9")
    (tmp_path / "key").write_text(f"{KEY}\n")
    turns("old", "audit on")
    turns("old", "set token", "made-up")
    turns("old", f"store backup {tmp_path}/saved --to {PUBLIC}")
    turns("old", f"store restore {tmp_path}/saved --key {tmp_path}/key")
    turns("old", "audit show", status=70)
    assert "com.factorywager.protection" in turns("new", "audit show")
    for line in ("show --json", "show token", "review", "review --json", "verify", "report"):
        turns("new", f"audit {line}")
    for form in FORMATTERS:
        assert "com.factorywager.protection" in turns("new", f"audit export {form}")
