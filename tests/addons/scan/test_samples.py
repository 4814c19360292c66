"""The hooks allow a sample value from the committed `.env.example`, but block a secret that is added to that file."""

from __future__ import annotations

import json
from functools import partial

import pytest

from .hooked_repository import VALUE, Repository

pytestmark = pytest.mark.external

URL = "postgresql://shop:shopdevpass@localhost:5432/api"
RANDOM = "k3Jd8sLq0Zx7Vb2Nm5Tg"
GITHUB_TOKEN = "ghp_" + "u8Kq2Zr7Lx9Vb3Nc6Kd1Wm5Tg4Hs0Jp2Ye7A"


@pytest.fixture
def project(repository: Repository) -> Repository:
    """A repository that is the current directory, and has a remote without commits."""
    repository.command.directory = repository.directory
    repository.write(".gitignore", ".env\n")
    assert repository.git("init --quiet --bare ../remote.git").status == 0
    assert repository.git("remote add origin ../remote.git").status == 0
    return repository


def store(project: Repository, value: str) -> None:
    project.write(".env", f"DB_SECRET={value}\n")
    assert project.command("import", "--only", "DB_SECRET").status == 0


def commit_example(project: Repository, text: str) -> None:
    project.write(".env.example", text)
    assert project.commit().status == 0


def check_commit(project: Repository, name: str, text: str):
    project.write(name, text)
    assert project.git("add --all").status == 0
    return project.command("scan", "--hook", "pre-commit")


def check_push(project: Repository):
    return project.command("scan", "--hook", "pre-push", "origin")


@pytest.mark.long
def test_hooks_allow_a_stored_value_that_the_committed_env_example_already_has(project):
    commit_example(project, f"DB_SECRET={URL}\n")
    store(project, URL)
    assert project.install().status == 0
    for flag in ("A", "B"):  # the first push, and a later one
        project.write(".env.example", f"DB_SECRET={URL}\n{flag}=1\n")
        project.write("compose.yaml", f"POSTGRES_PASSWORD: shopdevpass # {flag}\n")
        assert project.commit().status == 0
        assert project.git("push --quiet origin main").status == 0


def test_scan_mentions_a_sample_value_without_reporting_a_leak(project):
    commit_example(project, f'DB_SECRET="{URL}"\n')
    store(project, URL)
    for path in (".", ".env.example"):
        done = project.command("scan", path)
        assert done.status == 0
        assert "a committed example has the same value: DB_SECRET" in done.err
    document = json.loads(project.command("scan", ".", "--json").out)
    assert {each["why"] for each in document["left_out"]} == {"in a committed example"}
    assert project.command("scan", ".", "--only", "DB_SECRET").status == 20
    assert project.command("audit", "prove", ".", "--json").status == 20


@pytest.mark.parametrize("value", [RANDOM, "correct-horse-battery"])
@pytest.mark.parametrize("is_pushed", [True, False])
def test_hooks_block_a_stored_secret_that_is_added_to_env_example(project, value, is_pushed):
    commit_example(project, "DB_SECRET=\n")
    if is_pushed:
        assert project.git("push --quiet origin main").status == 0
    store(project, value)
    rejected = check_commit(project, ".env.example", f"DB_SECRET={value}\n")
    assert project.commit().status == 0
    for done in (rejected, check_push(project)):
        assert done.status == 20
        assert ".fwignore" in done.err


def test_pre_push_hook_blocks_a_stored_random_key_in_a_new_env_example(project):
    commit_example(project, f"DB_SECRET={RANDOM}\n")
    store(project, RANDOM)
    assert check_push(project).status == 20


@pytest.mark.parametrize("value", [RANDOM, GITHUB_TOKEN])
def test_key_already_pushed_in_env_example_does_not_block_edits_but_scan_reports_it(project, value):
    commit_example(project, f"DB_SECRET={value}\n")
    assert project.git("push --quiet origin main").status == 0
    store(project, value)
    committed = check_commit(project, ".env.example", f"DB_SECRET={value}\nFLAG=1\n")
    assert project.commit().status == 0
    for done in (committed, check_push(project)):
        assert done.status == 0
        assert "DB_SECRET, which may be a real key" in done.err
    done = project.command("scan", ".")
    assert done.status == 20
    assert "DB_SECRET may have leaked" in done.err
    assert check_commit(project, "app.py", value).status == (20 if value == GITHUB_TOKEN else 0)


def test_hook_blocks_a_secret_added_next_to_a_sample_value_in_env_example(project):
    commit_example(project, f"DB_SECRET={URL}\n")
    store(project, URL)
    assert check_commit(project, ".env.example", f"DB_SECRET={URL}\nOTHER={VALUE}\n").status == 20


def test_hook_allows_a_default_password_in_a_new_env_example_but_not_in_compose_yaml(project):
    store(project, "minioadmin")
    assert check_commit(project, "compose.yaml", "minioadmin").status == 20
    assert check_commit(project, ".env.example", "DB_SECRET=minioadmin\n").status == 0


@pytest.mark.parametrize("value", ["minioadmin", "rootpassword", "secret123", "postgres://app:postgres@db:5432/app"])
def test_hook_allows_a_default_password_that_is_stored_for_a_different_project(project, value):
    assert project.command("set", "s3-password", "--service", "local.other", stdin=value.encode()).status == 0
    assert check_commit(project, "compose.yaml", value).status == 0


def test_key_only_in_the_example_gets_a_warning_unless_ignored(project):
    commit_example(project, f"APP_SECRET={RANDOM}\nDB_SECRET={URL}\n")
    assert "may be a real key for APP_SECRET;" in project.command("scan", ".").err
    project.write(".fwignore", ".env.example\n")
    assert project.commit().status == 0
    assert "APP_SECRET" not in project.command("scan", ".").err


@pytest.mark.parametrize(
    ("first", "name", "value", "status"),
    [
        (None, ".env.example", URL, 0),
        ("", ".env.example", "minioadmin", 0),
        (None, "compose.yaml", "minioadmin", 20),
    ],
    ids=["first version", "default password", "no example"],
)
def test_pre_push_hook_allows_a_sample_value_only_if_env_example_contains_it(project, first, name, value, status):
    if first is not None:
        commit_example(project, first)
    store(project, value)
    project.write(name, f"DB_SECRET={value}\n")
    assert project.commit().status == 0
    assert check_push(project).status == status


def test_sample_value_from_env_example_is_still_reported_outside_its_repository(
    project, keep, search, tmp_path, monkeypatch
):
    commit_example(project, f"DB_SECRET={URL}\n")
    keep(url=URL)
    (tmp_path / "copy").write_text(URL)
    monkeypatch.chdir(project.directory)
    assert len(search(tmp_path / "copy", allow_samples=True).findings) == 1


def test_scan_with_allow_samples_still_reports_a_token_that_is_in_no_store(project, keep, search):
    project.write("app.py", f"token = '{GITHUB_TOKEN}'\n")
    commit_example(project, f"DB_SECRET={URL}\n")
    keep(url=URL)
    findings = search(project.directory, allow_samples=True, unknown=True).findings
    assert {finding.refs for finding in findings} == {()}


def test_key_in_an_example_is_reported_only_if_the_scan_covers_it(project, keep, search, monkeypatch):
    for name, text in {".fwignore": ".env.example\n", "src/a.py": "", "src/.env.sample": "PORT=80\n"}.items():
        project.write(name, text)
    commit_example(project, f"APP_SECRET={RANDOM}\n")
    keep(other=VALUE)
    monkeypatch.chdir(project.directory)
    scan = partial(search, allow_samples=True, fwignore=False)
    assert scan(".").keys_in_examples == {".env.example": ["APP_SECRET"]}
    assert scan("src").keys_in_examples == scan(".", exclude=["*.example"]).keys_in_examples == {}
    keep(key=RANDOM)  # so that it is a finding instead
    assert scan(".").keys_in_examples == {}
