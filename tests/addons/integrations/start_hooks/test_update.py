"""Installed hooks are replaced only by a real run."""

from unittest.mock import Mock, patch

import pytest

from factorywager.addons.integrations.commands import integrate


@pytest.mark.parametrize("dry_run", [True, False])
def test_a_dry_run_replaces_no_hook(dry_run):
    with patch.object(integrate, "load_hook") as load_hook:
        integrate.update_start_hooks(Mock(dry_run=dry_run))
    assert load_hook.return_value.update_hooks.called is not dry_run
