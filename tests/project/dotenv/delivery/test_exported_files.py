"""A file such as ``prod.env`` takes no setting from an app without a loader, unless something may load it."""

import pytest

from ..checkout import Checkout


@pytest.mark.parametrize("path", ["prod.env", "deploy/prod.env", ".env-prod"])
@pytest.mark.parametrize("code", ["process.env.PORT", "import.meta.env.PORT", "os.environ['PORT']"])
def test_run_delivers_dotenv_settings_if_nothing_loads_a_file_such_as_prod_env(
    shop: Checkout, path: str, code: str
) -> None:
    shop.add({".env": "PORT=3000", "app.js": code, path: "PORT=80"})
    assert shop.deliver("node app.js").variables == {"PORT": "3000"}


@pytest.mark.parametrize(
    ("files", "command"),
    [
        ({}, "node --env-file=prod.env app.js"),
        ({}, "sh -c . ./$1.env"),
        ({}, "ENV_FILE=prod.env node app.js"),
        ({"start.sh": "node --env-file=$1.env app.js"}, "sh start.sh prod"),
    ],
)
def test_run_leaves_a_setting_unset_if_the_command_may_load_it_from_prod_env(
    shop: Checkout, files: dict[str, str], command: str
) -> None:
    shop.add({".env": "PORT=3000", "prod.env": "PORT=80", **files})
    assert shop.deliver(command).variables == {}


@pytest.mark.posix("a path in a command line")
def test_run_leaves_a_setting_unset_if_a_script_outside_the_project_loads_prod_env(
    shop: Checkout, tmp_path_factory: pytest.TempPathFactory
) -> None:
    script = tmp_path_factory.mktemp("ops") / "start.sh"
    script.write_text("node --env-file=prod.env app.js\n")
    shop.add({".env": "PORT=3000", "prod.env": "PORT=80"})
    assert shop.deliver(f"sh {script}").variables == {}
