"""`export` and `inject` warn if the shell has emptied a file from which the project's values are read."""

from pathlib import Path

import pytest

from factorywager.running import redirection
from project.dotenv.checkout import PYTHON, Checkout

_SOURCE = '[sources.old]\nkind = "file"\npath = "old.env"\n'


@pytest.mark.parametrize(
    ("name", "mode", "is_warned"),
    [
        (".env", "w", True),
        (".env", "a", False),
        (".env.staging", "w", True),
        ("old.env", "w", True),
        ("web/.env", "w", True),
        (".env.docker", "w", False),
    ],
)
def test_redirecting_over_an_input_file_gets_a_warning(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, mode: str, is_warned: bool
) -> None:
    monkeypatch.chdir(tmp_path)
    shop = Checkout(tmp_path)
    files = {".env": "PORT=80", ".env.staging": "PORT=81"}
    toml = f"{_SOURCE}[profiles.staging]"
    shop.add(files, PYTHON, members=["web"], declare={"OLD": 'chain = ["old"]'}, toml=toml)
    shop.add({".env": "PORT=82"}, PYTHON, folder="web")
    resolver = shop.open(profiles="staging")
    warnings: list[str] = []
    with open(name, mode) as output:
        monkeypatch.setattr(redirection, "STDOUT", output.fileno())
        redirection.warn_of_emptied_input(resolver, warnings.append)
    assert [str(Path(name)) in text for text in warnings] == [True] * is_warned
