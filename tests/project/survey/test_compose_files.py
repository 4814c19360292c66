"""Which files are for Compose."""

from pathlib import Path

import pytest

from factorywager.project.survey.compose import is_compose_file
from factorywager.project.survey.variable_usage import find_env_reads

SERVICE = "services:\n  app:\n    image: app\n"


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("compose.yaml", ""),
        ("dev.docker-compose.yml", ""),
        ("docker-compose.blockchain.yml", SERVICE),
        ("stack.yml", SERVICE),
        ("stack.yml", SERVICE.replace("\n", "\r\n\r\n")),
        ("stack.yml", "services: {app: {env_file: .env}}"),
        ("prod.yml", "services:\n# the app\n  app:\n    environment: [DEBUG]\n"),
        ("checks.yml", "services:\n  db:\n    healthcheck: {test: 'ping $PASSWORD'}\n"),
        ("all.yml", "include:\n  - db/stack.yml\n"),
        (".lando.yml", SERVICE),
    ],
)
def test_a_compose_file_is_known_by_its_name_or_its_contents(name: str, text: str) -> None:
    assert is_compose_file(name, text)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("compose.md", SERVICE),
        ("render.yaml", "services:\n  - type: web\n    image: app\n"),
        ("services.yaml", "services:\n  _defaults:\n    autowire: true\n"),
        ("azure-pipelines.yml", "services:\n  db: postgres\nresources:\n  image: postgres\n"),
        ("_config.yml", "include:\n  - _pages\n"),
        (".gitlab-ci.yml", "include:\n  - ci/test.yml\n"),
        (".woodpecker.yml", SERVICE),
    ],
)
def test_the_services_and_includes_of_other_tools_do_not_count(name: str, text: str) -> None:
    assert not is_compose_file(name, text)


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("compose.prod.yml", "services:\n  app:\n    image: $KEY\n", ["KEY"]),
        ("serverless-compose.yml", "services:\n  app:\n    path: ${KEY}\n", []),
        (".lando.yml", "services:\n  app:\n    build: [cd $KEY]\n", []),
        ("ci/all.yml", "include:\n  - /ci/test.yml\njob:\n  script: echo $KEY\n", []),
        ("stack.yml", f"{SERVICE}{{% if debug %}}\n", []),
        ("src/venv/create.py", "import os\nos.environ['KEY']\n", ["KEY"]),
    ],
)
def test_the_search_for_reads_goes_by_no_guess(tmp_path: Path, name: str, text: str, expected: list[str]) -> None:
    (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / name).write_text(text)
    reads = find_env_reads(str(tmp_path), skip=lambda path, _: pytest.fail(f"skipped {path}"))
    assert [located.read.name for located in reads] == expected
