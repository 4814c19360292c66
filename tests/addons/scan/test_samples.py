"""The hooks allow a sample value from the committed `.env.example`, but block a secret that is added to that file."""

from functools import partial

import pytest

from harness.runner import Result, Status

from .hooked_repository import VALUE, Repository

pytestmark = pytest.mark.external

URL = "postgresql://shop:shopdevpass@localhost:5432/api"
RANDOM = "k3Jd8sLq0Zx7Vb2Nm5Tg"
GITHUB_TOKEN = "ghp_" + "u8Kq2Zr7Lx9Vb3Nc6Kd1Wm5Tg4Hs0Jp2Ye7A"


@pytest.fixture
def project(repository: Repository) -> Repository:
    """A repository that has a remote without commits."""
    repository.write(".gitignore", ".env\n")
    repository.git("init --quiet --bare ../remote.git")
    repository.git("remote add origin ../remote.git")
    return repository


def store(project: Repository, value: str) -> None:
    project.write(".env", f"DB_SECRET={value}\n")
    project.fw("import --only DB_SECRET")


def commit_example(project: Repository, text: str) -> None:
    project.write(".env.example", text)
    project.commit()


def check_commit(project: Repository, name: str, text: str, status: Status = 0) -> Result:
    project.write(name, text)
    project.git("add --all")
    return project.fw("scan --hook pre-commit", status=status)


def check_push(project: Repository, status: Status = 0) -> Result:
    return project.fw("scan --hook pre-push origin", status=status)


@pytest.mark.long
def test_hooks_allow_a_stored_value_that_the_committed_env_example_already_has(project):
    commit_example(project, f"DB_SECRET={URL}\n")
    store(project, URL)
    project.install()
    for flag in ("A", "B"):  # the first push, and a later one
        project.write(".env.example", f"DB_SECRET={URL}\n{flag}=1\n")
        project.write("compose.yaml", f"POSTGRES_PASSWORD: shopdevpass # {flag}\n")
        project.commit()
        project.git("push --quiet origin main")


def test_scan_mentions_a_sample_value_without_reporting_a_leak(project):
    commit_example(project, f'DB_SECRET="{URL}"\n')
    store(project, URL)
    for path in (".", ".env.example"):
        done = project.fw("scan", path)
        assert "a committed example has the same value: DB_SECRET" in done.err
    document = project.fw("scan . --json").json()
    assert {each["why"] for each in document["left_out"]} == {"in a committed example"}
    project.fw("scan . --only DB_SECRET", status=20)
    project.fw("audit prove . --json", status=20)


@pytest.mark.parametrize("value", [RANDOM, "correct-horse-battery"])
@pytest.mark.parametrize("is_pushed", [True, False])
def test_hooks_block_a_stored_secret_that_is_added_to_env_example(project, value, is_pushed):
    commit_example(project, "DB_SECRET=\n")
    if is_pushed:
        project.git("push --quiet origin main")
    store(project, value)
    rejected = check_commit(project, ".env.example", f"DB_SECRET={value}\n", status=20)
    project.commit()
    for done in (rejected, check_push(project, status=20)):
        assert ".fwignore" in done.err


def test_pre_push_hook_blocks_a_stored_random_key_in_a_new_env_example(project):
    commit_example(project, f"DB_SECRET={RANDOM}\n")
    store(project, RANDOM)
    check_push(project, status=20)


@pytest.mark.parametrize("value", [RANDOM, GITHUB_TOKEN])
def test_key_already_pushed_in_env_example_does_not_block_edits_but_scan_reports_it(project, value):
    commit_example(project, f"DB_SECRET={value}\n")
    project.git("push --quiet origin main")
    store(project, value)
    committed = check_commit(project, ".env.example", f"DB_SECRET={value}\nFLAG=1\n")
    project.commit()
    for done in (committed, check_push(project)):
        assert "DB_SECRET, which may be a real key" in done.err
    done = project.fw("scan .", status=20)
    assert "DB_SECRET may have leaked" in done.err
    check_commit(project, "app.py", value, status=20 if value == GITHUB_TOKEN else 0)


def test_hook_blocks_a_secret_added_next_to_a_sample_value_in_env_example(project):
    commit_example(project, f"DB_SECRET={URL}\n")
    store(project, URL)
    check_commit(project, ".env.example", f"DB_SECRET={URL}\nOTHER={VALUE}\n", status=20)


def test_hook_allows_a_default_password_in_a_new_env_example_but_not_in_compose_yaml(project):
    store(project, "minioadmin")
    check_commit(project, "compose.yaml", "minioadmin", status=20)
    check_commit(project, ".env.example", "DB_SECRET=minioadmin\n")


@pytest.mark.parametrize("value", ["minioadmin", "rootpassword", "secret123", "postgres://app:postgres@db:5432/app"])
def test_hook_allows_a_default_password_that_is_stored_for_a_different_project(project, value):
    project.fw("set s3-password --service local.other", stdin=value)
    check_commit(project, "compose.yaml", value)


def test_key_only_in_the_example_gets_a_warning_unless_ignored(project):
    commit_example(project, f"APP_SECRET={RANDOM}\nDB_SECRET={URL}\n")
    assert "may be a real key for APP_SECRET;" in project.fw("scan .").err
    project.write(".fwignore", ".env.example\n")
    project.commit()
    assert "APP_SECRET" not in project.fw("scan .").err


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
    project.commit()
    check_push(project, status=status)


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
