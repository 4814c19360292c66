"""Switching from the real dotenvx: its ciphertext is never stored, and the advice of `fw` and the manual works."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.isolated import Isolated
from harness.loaders import MODULES
from harness.parts import require
from harness.runner import Result, check_status

from .workshop import OTHER, SECRET

pytestmark = [pytest.mark.external, pytest.mark.linux("namespaces")]

_PROGRAMS = {2: "dotenvx-2/src/cli/dotenvx.js", 3: "@dotenvx/dotenvx/bin/dotenvx.cjs"}
_GUIDE = Path(__file__).parents[3] / "docs/guides/import.md"
_APP = "console.log(JSON.stringify(['API_TOKEN', 'PORT', 'URL'].map((name) => process.env[name])))"
_DEVELOPMENT = [SECRET, "3000", "http://localhost:3000"]
_PRODUCTION = [OTHER, "80", "http://shop.example:80"]
_SCRIPTS = {"start": "dotenvx run -q -- node app.js", "prod": "dotenvx run -q -f .env.production -- node app.js"}


class Shop:
    """A repository whose `.env` and `.env.production` dotenvx has encrypted, on a machine without a network."""

    def __init__(self, machine: Isolated, version: int) -> None:
        (node,) = require("node")
        require("git", "npm")
        if not (MODULES / _PROGRAMS[version]).exists():
            pytest.skip("needs the dotenv loaders: run `.ci/prepare`")
        self._machine = machine
        self.directory = machine.directory = machine.home / "shop"
        self.directory.mkdir()
        self.dotenvx = machine.home / "bin/dotenvx"
        self.dotenvx.parent.mkdir()
        self.dotenvx.symlink_to(MODULES / _PROGRAMS[version])
        machine.env["PATH"] = f"{self.dotenvx.parent}:{Path(node).parent}:{machine.env['PATH']}"
        machine.env |= {"DO_NOT_TRACK": "1", "FACTORYWAGER_READY": "0"}

        files = {
            ".env": f"API_TOKEN={SECRET}\nPORT=3000\nURL=http://localhost:${{PORT}}\n",
            ".env.production": f"API_TOKEN={OTHER}\nPORT=80\nURL=http://shop.example:${{PORT}}\n",
            ".gitignore": ".env.keys\n",
            "app.js": _APP,
            "package.json": json.dumps({"scripts": _SCRIPTS}),
        }
        for name, text in files.items():
            (self.directory / name).write_text(text)
        self.run("git init -q && dotenvx encrypt && dotenvx encrypt -f .env.production")

    def run(self, line: str, status: int = 0) -> Result:
        done = self._machine.run("bash", "-o", "pipefail", "-c", line)
        check_status([line], done, status)
        assert SECRET not in done.err
        return done

    def commit(self) -> None:
        self.run("git add -A && git -c user.name=Ada -c user.email=ada@example.com commit -qm a")

    def read(self, name: str) -> str:
        return (self.directory / name).read_text()

    def store_ciphertext(self, variable: str, profile: str = "default") -> None:
        """Store a line's ciphertext as the variable's value, as `fw import` of version 2.0.0 did."""
        self.run(f"sed -n 's/^{variable}=//p' ../encrypted | fw set {variable} --profile {profile}")


@pytest.fixture
def shop(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Shop]:
    with Isolated(tmp_path) as machine:
        yield Shop(machine, getattr(request, "param", 3))


def _list_commands(text: str) -> list[str]:
    return re.findall(r"`((?:fw|dotenvx) [^`]+)`", " ".join(text.split()))


@pytest.mark.long
@pytest.mark.parametrize("shop", [2, pytest.param(3, marks=pytest.mark.smoke)], indirect=True)
def test_import_leaves_ciphertext_and_suggests_a_command_that_moves_the_secrets(shop):
    shop.commit()
    output = shop.run("fw import --yes").output
    assert "No secrets" not in output
    assert "rotate" not in output
    assert shop.run("git status --short").text == ""

    shop.run(output.partition(".env has values that dotenvx encrypted. To move them, run: ")[2].splitlines()[0])
    assert shop.run("fw run -- npm start -s").json() == _DEVELOPMENT
    assert SECRET not in shop.read(".env")


@pytest.mark.long
@pytest.mark.parametrize("shop", [2, pytest.param(3, marks=pytest.mark.smoke)], indirect=True)
def test_no_option_or_pipe_stores_ciphertext(shop):
    before = shop.read(".env")
    for line, status in {
        "fw import .env --all": 0,
        "fw import .env --only API_TOKEN": 20,
        "fw migrate .env --all --replace": 0,
        "cat .env | fw import - --all": 0,
        "fw setup": 0,
    }.items():
        shop.run(line, status)
        assert shop.run("fw list --json").json() == [], line
    assert shop.read(".env") == before


@pytest.mark.long
@pytest.mark.parametrize("shop", [2, pytest.param(3, marks=pytest.mark.smoke)], indirect=True)
def test_piped_import_does_not_make_the_encrypted_file_a_source(shop):
    shop.run("dotenvx decrypt --stdout | fw import - --yes")
    assert "[sources" not in shop.read("factorywager.toml")
    assert shop.run("fw run -- node app.js").json() == [SECRET, None, None]
    assert shop.run("fw run -- npm start -s").json() == _DEVELOPMENT


@pytest.mark.long
@pytest.mark.parametrize("shop", [2, pytest.param(3, marks=pytest.mark.smoke)], indirect=True)
def test_scan_and_checkup_report_the_private_key_but_no_ciphertext(shop):
    for line in ("fw scan --unknown .", "fw checkup ."):
        assert set(re.findall(r"\.env[.\w]*", shop.run(line, status=20).text)) == {".env.keys"}


@pytest.mark.long
@pytest.mark.smoke
def test_check_and_run_reject_imported_ciphertext_and_their_advice_restores_the_value(shop):
    shop.run("cp .env ../encrypted && dotenvx decrypt && fw import .env")
    shop.store_ciphertext("API_TOKEN")
    assert shop.run("fw run -- npm start -s", status=14).text == ""
    done = shop.run("fw check", status=14)
    assert "API_TOKEN" in done.output
    assert "DOTENV-CIPHERTEXT" not in done.output

    for command in _list_commands(done.err.partition("hint:")[2]):
        shop.run(command.replace("FILE", ".env"))
    assert shop.run("fw run -- npm start -s").json() == _DEVELOPMENT
    shop.run("fw check")


@pytest.mark.long
@pytest.mark.smoke
def test_run_passes_piped_ciphertext_that_dotenvx_still_decrypts_but_check_fails(shop):
    shop.run("cp .env ../encrypted && dotenvx decrypt --stdout | fw import - --yes")
    shop.store_ciphertext("API_TOKEN")
    assert shop.run("fw run -- npm start -s").json() == _DEVELOPMENT

    (command,) = _list_commands(shop.run("fw check", status=14).err.partition("hint:")[2])
    shop.run(command)
    assert shop.run("fw run -- node app.js").json()[0] == SECRET


@pytest.mark.long
@pytest.mark.smoke
def test_run_passes_ciphertext_from_a_file_source_only_as_long_as_dotenvx_3_would_decrypt_it(shop):
    manifest = '[project]\nname = "shop"\n[secrets.PORT]\nchain = ["dotenv"]\n'
    manifest += '[sources.dotenv]\nkind = "file"\npath = "{}"\n'
    (shop.directory / "factorywager.toml").write_text(manifest.format(".env"))
    assert shop.run("fw run -- npm start -s").json()[1] == "3000"

    (shop.directory / "factorywager.toml").write_text(manifest.format("config/.env"))
    shop.run("mkdir config && mv .env .env.production config && fw run -- npm start -s", status=14)


@pytest.mark.long
@pytest.mark.smoke
def test_run_passes_a_profile_s_ciphertext_only_if_it_arrives_under_its_own_name(shop):
    shop.run("cp .env.production ../encrypted && dotenvx decrypt -f .env -f .env.production")
    shop.run("fw import .env .env.production")
    shop.store_ciphertext("API_TOKEN", "production")
    assert shop.run("fw run --profile production -- npm run -s prod").json() == _PRODUCTION
    assert shop.run("fw run -- npm start -s").json() == _DEVELOPMENT
    shop.run("fw run -- npm run -s prod", status=14)
    shop.run("fw check --profile production", status=14)


@pytest.mark.long
def test_profile_does_not_hide_a_setting_from_dotenvx_that_is_still_encrypted(shop):
    shop.run("grep ^PORT= .env.production > ../port && dotenvx decrypt -f .env -f .env.production")
    shop.run("sed -i -e '/^PORT=/{r ../port' -e 'd}' .env.production && fw import .env .env.production")
    assert shop.run("fw run --profile production -- npm run -s prod").json()[:2] == _PRODUCTION[:2]


@pytest.mark.long
@pytest.mark.smoke
def test_following_the_guide_gives_the_same_values_also_without_dotenvx(shop):
    shop.commit()
    assert shop.run("npm start -s").json() == _DEVELOPMENT
    assert shop.run("npm run -s prod").json() == _PRODUCTION

    section = _GUIDE.read_text().partition("## Switch from dotenvx, fnox or Doppler")[2]
    shop.run("set -e\n" + section.partition("```sh\n")[2].partition("```")[0])
    starts = {"fw run -- ": _DEVELOPMENT, "fw run --profile production -- ": _PRODUCTION}
    for prefix, values in starts.items():
        assert f"`{prefix}COMMAND`" in section
        assert shop.run(f"{prefix}node app.js").json() == values
    assert shop.run("fw run -- npm start -s").json() == _DEVELOPMENT
    assert shop.run("fw run -- npm run -s prod").json() == _PRODUCTION

    (shop.directory / "package.json").write_text(json.dumps({"scripts": {"start": "node app.js"}}))
    shop.dotenvx.unlink()
    shop.run("rm .env.keys")
    shop.commit()
    for prefix, values in starts.items():
        assert shop.run(f"{prefix}npm start -s").json() == values
    shop.run("fw check && fw check --profile production")
    assert not {SECRET, OTHER} & set(re.findall(r"\w+", shop.run("git log -p").text))
