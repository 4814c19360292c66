"""What a package.json declares."""

import json
from pathlib import Path

import pytest

from factorywager.project.survey.packages import read_package


def test_the_version_in_dev_dependencies_wins_as_in_npm(tmp_path: Path) -> None:
    package = {"devDependencies": {"dotenv": "18"}, "dependencies": {"dotenv": "16"}}
    (tmp_path / "package.json").write_text(json.dumps(package))
    assert read_package(str(tmp_path)).dependencies == {"dotenv": "18"}


@pytest.mark.parametrize("text", ['{"scripts": {"dotenv": "dotenv --"}}', '{"dependencies": ["dotenv"]}', "[]", "{"])
def test_a_script_or_a_damaged_file_declares_no_dependency(tmp_path: Path, text: str) -> None:
    (tmp_path / "package.json").write_text(text)
    assert read_package(str(tmp_path)).dependencies == {}
