"""Files such as ``dev.env`` and ``eu.env``, which belong to no profile and so share their entries."""

import pytest

from .in_process import ImportProject
from .workshop import OTHER, SECRET, write

pytestmark = pytest.mark.external

FILES = {"dev.env": f"API_KEY={SECRET}\n", "eu.env": f"API_KEY={OTHER}\n"}


def test_import_of_a_second_file_advises_a_profile(shop: ImportProject) -> None:
    shop.import_files(FILES, "import dev.env")
    output = shop.fw("import eu.env", status=12).unwrapped
    assert "hint: to keep both values, rename eu.env to .env.PROFILE and import that" in output
    assert "(--force) changes dev.env too" in output
    assert "factorywager.local.toml" not in output

    (shop.directory / "eu.env").rename(shop.directory / ".env.production")
    shop.fw("import .env.production")
    assert shop.read_store() == {"api-key": SECRET, "production/api-key": OTHER}


def test_forced_import_of_eu_env_warns_that_dev_env_uses_the_same_stored_secret(shop: ImportProject) -> None:
    shop.import_files(FILES, "import dev.env")
    assert "warning: an app that loads dev.env uses the stored API_KEY" in shop.fw("import eu.env --force").unwrapped


def test_conflict_advises_overwriting_if_the_shared_values_are_equal(shop: ImportProject) -> None:
    shop.import_files({**FILES, "eu.env": f"API_KEY={SECRET}\nMAIL_TOKEN={OTHER}\n"}, "import dev.env")
    shop.store("mail-token", SECRET)
    output = shop.fw("import eu.env", status=12).unwrapped
    assert "hint: overwrite the stored values" in output
    assert "dev.env" not in output


def test_import_does_not_warn_of_a_shared_secret_if_env_local_overrides_an_imported_variable(
    shop: ImportProject,
) -> None:
    shop.import_files({".env": f"API_KEY={SECRET}\n"})
    write(shop, {".env.local": f"API_KEY={OTHER}\n"})
    assert "uses the stored" not in shop.fw("import").unwrapped
