"""Files that only describe the setup, and still affect what a program gets."""

import pytest

from .workshop import SECRET, find_reference, import_files, read_manifest, run_env

FILES = {
    "package.json": '{"dependencies": {"dotenv": "16"}}',
    ".env": f"API_TOKEN={SECRET}\n",
    ".env.example": "API_TOKEN=XXXXXXXX\n",
}
LOADS = 'const dotenv = require("dotenv");\ndotenv.config({ path: ".env" });\n'


def test_an_example_that_the_tests_load_is_not_overridden(command):
    code = f'if (process.env.NODE_ENV === "test") require("dotenv").config({{ path: ".env.example" }});\n{LOADS}'
    import_files(command, {**FILES, "config.js": code})
    variables = run_env(command)
    assert "API_TOKEN" not in variables
    assert variables[find_reference(command, ".env", "API_TOKEN")] == SECRET
    assert read_manifest(command)["dotenv"]["others"] == [".env.example"]


@pytest.mark.parametrize(
    "line",
    [
        'fs.copyFileSync(".env.example", ".env.new");',
        'const names = dotenv.parse(fs.readFileSync(".env.example"));',
        'require("dotenv-safe").config({ example: ".env.example" });',
    ],
)
def test_an_example_that_is_only_parsed_or_copied_does_not_withhold_a_secret(command, line):
    import_files(command, {**FILES, "config.js": LOADS + line})
    assert run_env(command)["API_TOKEN"] == SECRET


@pytest.mark.parametrize(
    ("text", "is_named"),
    [("Run `source .env` first.", True), ("```sh\n$ . ./.env\n```", True), ("source .venv/bin/activate", False)],
)
def test_import_warns_if_the_readme_says_to_source_the_file(command, text, is_named):
    assert ("README.md says to source .env" in import_files(command, {**FILES, "README.md": text})) is is_named
