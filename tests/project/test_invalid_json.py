"""JSON that a start reads on its way does not stop it. Each command has a new interpreter, with nothing imported."""

from pathlib import Path

import pytest

from factorywager.project.survey.scripts.modes import find_modes

TOKEN = "made_up_7Qb2aZ93kLm4"


def test_a_truncated_cache_of_the_manifest_is_ignored(command, tmp_path):
    (tmp_path / ".env").write_text(f"API_TOKEN={TOKEN}\n")
    command.fw("import")
    command.fw("run -- true")
    cached = list(Path(command.env["HOME"]).rglob("manifests/*.json"))
    assert cached
    for path in cached:
        path.write_text('{"a')
    done = command.shell("factorywager run -- printenv API_TOKEN")
    assert done.text == f"{TOKEN}\n"
    assert done.err == ""


@pytest.mark.parametrize(
    ("text", "modes"),
    [
        ('\n {"scripts": {"start": "NODE_ENV=production a"}}', {"production"}),
        ('{"scripts": {"start": "NODE_ENV=production a",}} // Bun accepts this', {"production"}),
        ('{"scripts": {"start": "NODE_ENV=production a', set()),
    ],
)
def test_find_modes_reads_the_scripts_of_a_package_json_that_is_not_strict_json(tmp_path, text, modes):
    (tmp_path / "package.json").write_text(text)
    assert find_modes(["bun", "run", "start"], {}, str(tmp_path)) == modes
