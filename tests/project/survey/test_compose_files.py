"""Which files are for Compose."""

from __future__ import annotations

import pytest

from factorywager.project.survey.compose import is_compose_file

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
