"""Variables that control the dynamic linker, and secrets whose names only begin like those."""

import pytest

from factorywager.model.dangerous_variables import is_dangerous
from harness.command_line import CommandLine

from .in_process import ImportProject
from .workshop import SECRET, import_files, run_env, write


@pytest.mark.parametrize("name", ["LD_SDK_KEY", "LD_SDK_KEY_STAGING", "ld_api_token", "COR_CLIENT_SECRET"])
def test_a_secret_with_a_runtimes_prefix_is_not_dangerous(name: str) -> None:
    assert not is_dangerous(name)


@pytest.mark.parametrize(
    "name",
    [
        *("LD_PRELOAD", "ld_audit", "LD_LIBRARY_PATH", "LD_PRELOAD_64", "LDR_PRELOAD", "COR_PROFILER_PATH"),
        *("GIT_CONFIG_KEY_0", "FACTORYWAGER_TEAM_KEY", "BASH_FUNC_get_token%%"),
    ],
)
def test_is_dangerous_is_true_for_variables_that_control_a_linker_or_runtime(name: str) -> None:
    assert is_dangerous(name)


def test_run_passes_an_imported_launchdarkly_key_without_allow(command: CommandLine) -> None:
    import_files(command, {".env": f"LD_SDK_KEY={SECRET}\n"})
    assert run_env(command) == {"LD_SDK_KEY": SECRET}


@pytest.mark.external
def test_import_refuses_a_linkers_variable_with_advice_that_works(shop: ImportProject) -> None:
    write(shop, {".env": f"LD_AUDIT={SECRET}\nAPI_KEY={SECRET}\n"})
    output = shop.fw("import --all", status=20).unwrapped
    assert "fw allow" not in output
    assert "add `--except NAME`" in output
    shop.fw("import --all --except LD_AUDIT")
    assert shop.read_store() == {"api-key": SECRET}
