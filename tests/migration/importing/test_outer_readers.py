"""direnv, make, scripts and `node --env-file` give the app what they gave it before the import."""

import subprocess
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.loaders import find_node
from harness.parts import require

from .workshop import NEXT, OTHER, SECRET, import_files, read, write

pytestmark = pytest.mark.external

RUN = f"{Path(sys.executable).with_name('fw')} run --"
PASSWORD = f"DB_PASSWORD={SECRET}\n"
URL = "DATABASE_URL=postgres://app:${DB_PASSWORD}@localhost/shop\n"
DOTENV = {"package.json": '{"dependencies": {"dotenv": "17"}}', "app.js": "require('dotenv').config()"}
TEST_FILE = {".env.test": "DB_PASSWORD=test\n"}
SHOW = "printenv DB_PASSWORD DATABASE_URL"
MAKEFILE = {"Makefile": f"include .env\nexport\nshow: ; @$(RUN) {SHOW}\n"}


def start(command: CommandLine, line: str, prefix: str = RUN) -> tuple[str, str]:
    env = {**command.env, "RUN": prefix, "DIRENV_LOG_FORMAT": "", "DB_USER": "ada"}
    done = subprocess.run(
        ["sh", "-c", line], cwd=command.directory, env=env, capture_output=True, text=True, timeout=300, check=False
    )
    return done.stdout, done.stderr


def compare_with_plaintext(command: CommandLine, files: dict[str, str], line: str, *imported: str) -> None:
    write(command, files)
    expected, _ = start(command, line, prefix="")
    assert SECRET in expected
    import_files(command, {}, *imported)
    assert SECRET not in read(command, ".env")
    assert start(command, line) == (expected, "")


@pytest.mark.parametrize(
    "files",
    [
        TEST_FILE,
        DOTENV,
        *(
            pytest.param(files, marks=pytest.mark.long)
            for files in (
                {},
                NEXT | TEST_FILE,
                DOTENV | TEST_FILE,
                {"conftest.py": "os.environ.setdefault('DB_PASSWORD', 'test')"},
                {".env": PASSWORD + URL.replace("app", "${DB_USER}")},
                {".env": PASSWORD + URL.replace("${DB_PASSWORD}", "$DB_PASSWORD") + "PORT=3000\n"},
                {".env": f"DB_PASSWORD={OTHER}\n", ".env.local": PASSWORD + URL, ".envrc": "dotenv\ndotenv .env.local"},
            )
        ),
    ],
)
def test_direnv_gives_the_app_the_same_values_as_before_the_import(command: CommandLine, files: dict[str, str]) -> None:
    require("direnv")
    files = {".envrc": "dotenv\n", ".env": PASSWORD + URL, **files}
    compare_with_plaintext(command, files, f"direnv allow; direnv exec . $RUN {SHOW}")


@pytest.mark.long
def test_a_nested_run_and_a_line_added_later_get_the_secret_under_direnv(command: CommandLine) -> None:
    require("direnv")
    files = {".envrc": "dotenv\n", ".env": PASSWORD + URL, ".env.test": f"DB_PASSWORD={OTHER}\n"}
    compare_with_plaintext(command, files, f"direnv allow; direnv exec . $RUN $RUN {SHOW}", ".env", ".env.test")
    write(command, {".env": read(command, ".env") + "LATER=x:${DB_PASSWORD}\n"})
    assert start(command, "direnv exec . $RUN printenv LATER") == (f"x:{SECRET}\n", "")


@pytest.mark.parametrize(
    ("files", "choice"),
    [
        ({".env.ci": "DATABASE_URL=sqlite://\n"}, "load_dotenv('.env.' + os.getenv('STAGE', 'ci'))"),
        ({"conftest.py": "import os\nos.environ.setdefault('DATABASE_URL', 'sqlite://')\n"}, "import conftest"),
    ],
)
def test_script_under_direnv_gets_the_database_url_that_its_own_code_selects(
    command: CommandLine, files: dict[str, str], choice: str
) -> None:
    """As with 1.8.0. With plaintext, direnv's value would win."""
    require("direnv")
    code = "import os\nfrom dotenv import load_dotenv\n{}\nload_dotenv()\nprint(os.environ['DATABASE_URL'])\n"
    files = {".envrc": "dotenv\n", ".env": PASSWORD + URL, "app.py": code.format(""), **files}
    python = f"direnv allow; direnv exec . $RUN {sys.executable}"
    compare_with_plaintext(command, {**files, "job.py": code.format(choice)}, f"{python} app.py")
    assert start(command, f"{python} job.py") == ("sqlite://\n", "")


def test_a_makefile_that_exports_dotenv_gives_the_same_values_as_before(command: CommandLine) -> None:
    require("make")
    compare_with_plaintext(command, {**MAKEFILE, **TEST_FILE, ".env": PASSWORD + URL}, "make")


@pytest.mark.parametrize(
    ("name", "text", "line"),
    [
        ("Makefile", "DB_PASSWORD := none\ninclude .env\nshow: ; @echo $(DB_PASSWORD)\n", "make"),
        ("bin/show.sh", "export DB_PASSWORD=\n. ./.env\necho $DB_PASSWORD\n", "sh bin/show.sh"),
    ],
)
def test_a_placeholder_set_before_dotenv_is_loaded_does_not_hide_the_secret(
    command: CommandLine, name: str, text: str, line: str
) -> None:
    require("make")
    compare_with_plaintext(command, {**DOTENV, name: text, ".env": PASSWORD}, f"$RUN {line}")
    assert start(command, "$RUN printenv DB_PASSWORD") == (f"{SECRET}\n", "")


def test_a_script_that_calls_fw_get_keeps_the_value_after_sourcing_dotenv(command: CommandLine) -> None:
    script = "set -eu\nDB_PASSWORD=$(fw get DB_PASSWORD)\n. ./.env\necho $DB_PASSWORD\n"
    import_files(command, {**DOTENV, "deploy.sh": script, ".env": PASSWORD})
    assert start(command, f"PATH={Path(sys.executable).parent}:$PATH sh deploy.sh") == (f"{SECRET}\n", "")


def test_fw_run_keeps_a_secret_empty_if_a_make_target_exports_it_as_empty(command: CommandLine) -> None:
    require("make")
    import_files(command, {**MAKEFILE, ".env": PASSWORD + URL})
    target = "mock: export DB_PASSWORD=\nmock: ; @$(RUN) sh -c 'echo $${DB_PASSWORD:-mock}'\n"
    write(command, {"Makefile": MAKEFILE["Makefile"] + target})
    assert start(command, "make mock")[0] == "mock\n"


def test_fw_run_prefers_a_shell_variable_even_if_it_equals_the_expanded_dotenv_line(command: CommandLine) -> None:
    files = {**NEXT, ".env": PASSWORD, ".env.production": f"DB_PASSWORD={OTHER}\n"}
    import_files(command, files, ".env", ".env.production")
    write(command, {".env": "DB_PASSWORD=${JOB_PASSWORD}\n"})
    line = "JOB_PASSWORD=job DB_PASSWORD=job FACTORYWAGER_PROFILE=production $RUN printenv DB_PASSWORD"
    assert start(command, line)[0] == "job\n"


@pytest.mark.parametrize("files", [{"start.sh": ". ./.env\n"}, {"app.py": "import dotenv; dotenv.load_dotenv()"}])
def test_a_semicolon_after_the_quotes_is_no_part_of_the_value(command: CommandLine, files: dict[str, str]) -> None:
    import_files(command, {**files, ".env": PASSWORD})
    write(command, {".env": read(command, ".env") + 'export REGION="north";\n'})
    done = command.fw("get REGION")
    assert done.out.strip() == b"north"
    assert "differently" in done.err


def test_node_env_file_gets_the_secret_in_a_project_with_another_loader(command: CommandLine) -> None:
    line = f"$RUN {find_node()} --env-file=.env -p process.env.DB_PASSWORD"
    compare_with_plaintext(command, {**NEXT, **TEST_FILE, ".env": PASSWORD}, line)


def test_export_in_github_format_masks_both_the_escaped_and_the_unescaped_value(command: CommandLine) -> None:
    import_files(command, {**NEXT, **TEST_FILE, ".env": f"DB_PASSWORD={SECRET}\\$kLm\n"})
    masks = command.fw("export --secrets --format github -o variables").text.split()
    assert masks == [f"::add-mask::{SECRET}\\$kLm", f"::add-mask::{SECRET}$kLm"]


def test_fw_run_suggests_sudo_e_if_the_command_is_sudo(command: CommandLine) -> None:
    import_files(command, {".env": PASSWORD, "sudo": "#!/bin/sh\n"})
    (command.directory / "sudo").chmod(0o700)
    assert "use `sudo -E`" in start(command, "$RUN ./sudo python app.py")[1]


@pytest.mark.parametrize("written", ['"{}\\$kLm"', "{}#kLm", "'{}\\$k#Lm'"])
def test_import_warns_exactly_if_direnv_will_get_a_different_value(command: CommandLine, written: str) -> None:
    require("direnv")
    write(command, {".envrc": "dotenv\n", ".env": f"DB_PASSWORD={written.format(SECRET)}\n"})
    line = "direnv allow; direnv exec . $RUN printenv DB_PASSWORD"
    before, _ = start(command, line, prefix="")
    output = "".join(start(command, "$RUN import --yes", prefix=RUN.removesuffix(" run --")))
    is_same = start(command, line)[0] == before
    assert ("direnv may" in output) == (not is_same)


_BUILT = "export DATABASE_URL=postgres://app:$DB_PASSWORD@localhost/shop\n"


@pytest.mark.long
@pytest.mark.parametrize(
    ("file", "envrc"),
    [
        (".env", f"dotenv\n{_BUILT}"),
        (".env.development", f"dotenv .env.development\n{_BUILT}"),
        (".env", f"strict_env\ndotenv\nenv_vars_required DB_PASSWORD\n{_BUILT}"),
    ],
    ids=["built value", "mode's file", "strict_env"],
)
def test_both_remedies_that_import_advises_for_direnv_give_the_same_values_as_before(
    command: CommandLine, file: str, envrc: str
) -> None:
    require("direnv")
    write(command, {".envrc": envrc, file: PASSWORD})
    expected, _ = start(command, f"direnv allow; direnv exec . {SHOW}")
    assert expected.count(SECRET) == 2

    output = " ".join(import_files(command, {}, file).split())
    assert "`fw run -- direnv exec . COMMAND`, or make `use factorywager` the file's first line" in output
    assert start(command, f"$RUN direnv exec . {SHOW}")[0] == expected

    command.fw("allow --shell")
    write(command, {".envrc": f"{command.fw('hook direnv').text}use factorywager\n{envrc}"})
    assert start(command, f"direnv allow; direnv exec . {SHOW}")[0] == expected
