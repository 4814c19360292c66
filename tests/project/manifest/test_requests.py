"""`requests` and `[agents]` in the manifest: validation, overrides by other files, and adding a rule."""

import os
import tomllib
from pathlib import Path

import jsonschema
import pytest

from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.project.delivery import list_deliverable
from factorywager.project.manifest.schema import build_manifest_schema
from factorywager.project.manifest_file import ManifestFile
from factorywager.project.project import Project, load_project

_HEAD = '[project]\nname = "p"\n[profiles]\nprod = {}\n'


def _project(directory: Path, text: str, *named: str, local: str = "") -> Project:
    (directory / "factorywager.toml").write_text(_HEAD + text)
    (directory / "factorywager.local.toml").write_text(local)
    return load_project(str(directory), named, os.environ, "1.4.0")


@pytest.fixture(autouse=True)
def _own(own_environment: None) -> None:
    """The cache and the user's own file are the test's."""


def _requests(project: Project) -> list[str]:
    return [str(each) for each in project.manifest.declarations["A"].requests]


def test_a_profile_or_local_manifest_replaces_the_request_rules(tmp_path: Path) -> None:
    text = '[secrets.A]\nrequests = ["get a.test"]\nprofile.prod = { requests = ["b.test"] }\n'
    assert _requests(_project(tmp_path, text)) == ["GET a.test"]
    assert _requests(_project(tmp_path, text, "prod")) == ["b.test"]
    assert _requests(_project(tmp_path, text, local='[secrets.A]\nrequests = ["c.test"]\n')) == ["c.test"]
    assert _requests(_project(tmp_path, "[secrets.A]\n")) == []


def test_the_agents_table_is_parsed(tmp_path: Path) -> None:
    text = '[secrets.A]\n[agents]\ngive = ["A"]\nothers = "refuse"\nhosts = ["docs.example.test"]\n'
    said = {"give": ["A"], "others": "refuse", "hosts": ["docs.example.test"]}
    assert _project(tmp_path, text).manifest.agents == said
    assert _project(tmp_path, "[secrets.A]\n").manifest.agents == {}


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (
            '[secrets.A]\nrequests = [\n  "a.test",\n  "https://b.test/",\n]\n',
            "8:3: this item must not be a URL: remove https://",
        ),
        ('[secrets.A]\nrequests = "a.test"\n', "6:1: requests must be an array of strings"),
        ('[secrets.A]\nrequest = ["a.test"]\n', "6:1: unknown key 'request' in [secrets.A] (did you mean requests?)"),
        ('[secrets.A]\n[agents]\ngive = ["B"]\n', "7:1: B is not declared"),
        ('[agents]\nothers = "refused"\n', "6:1: others must be one of: pass, refuse (did you mean refuse?)"),
        ('[agents]\nhosts = ["a.test/b"]\n', "6:10: this item must be a host without a method or path"),
        ('[agents]\nfile = ["~/.agent"]\n', "6:1: unknown key 'file' in [agents]"),
    ],
)
def test_invalid_requests_or_agents_value_is_reported_with_its_line_and_column(
    tmp_path: Path, text: str, problem: str
) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        _project(tmp_path, text)
    assert f"factorywager.toml:{problem}" in str(caught.value)


def test_the_json_schema_rejects_a_malformed_request_rule() -> None:
    validator = jsonschema.Draft202012Validator(build_manifest_schema())
    for text, is_right in (
        ("GET api.example.test/a/*?key", True),
        ("https://api.example.test", False),
        ("a b c", False),
    ):
        said = tomllib.loads(f'[secrets.A]\nrequests = ["{text}"]\n[agents]\nhosts = ["a.test"]\n')
        assert (list(validator.iter_errors(said)) == []) is is_right, text


def test_a_secret_with_deliver_broker_reaches_only_the_broker(tmp_path: Path) -> None:
    text = '[secrets.A]\ndeliver = "broker"\n[secrets.B]\n[secrets.C]\ndeliver = "get"\n'
    manifest = _project(tmp_path, text).manifest
    reached = {level: list_deliverable(manifest, level) for level in ("shell", "run", "broker", "get")}
    assert reached == {"shell": [], "run": ["B"], "broker": ["A", "B"], "get": ["B", "C"]}
    with pytest.raises(ArgumentValueError, match="a local manifest cannot loosen 'deliver' for A"):
        _project(tmp_path, text, local='[secrets.A]\ndeliver = "run"\n')


_NEW = "POST b.test/x"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("[secrets.A]\n", f'[secrets.A]\nrequests = ["{_NEW}"]\n'),
        ("[secrets.A]", f'[secrets.A]\nrequests = ["{_NEW}"]\n'),
        (
            '[secrets.A]\nabout = "x"  # y\n\n[scopes]\n',
            f'[secrets.A]\nabout = "x"  # y\nrequests = ["{_NEW}"]\n\n[scopes]\n',
        ),
        (
            '[secrets.A]\nabout = """\nx\n"""\ntags = [\n"t",\n]\n[secrets.A.as]\nfile = "f"\n',
            f'[secrets.A]\nabout = """\nx\n"""\ntags = [\n"t",\n]\nrequests = ["{_NEW}"]\n[secrets.A.as]\nfile = "f"\n',
        ),
        ("[secrets]\nA = { required = false }\n", f'[secrets]\nA = {{ required = false, requests = ["{_NEW}"] }}\n'),
        ("[secrets.B]\n", f'[secrets.A]\nrequests = ["{_NEW}"]\n\n[secrets.B]\n'),
        ('[secrets.A]\r\nabout = "x"\r\n', f'[secrets.A]\r\nabout = "x"\r\nrequests = ["{_NEW}"]\r\n'),
    ],
)
def test_plan_request_rule_adds_a_requests_key_and_keeps_the_rest_of_the_manifest(before: str, after: str) -> None:
    change = ManifestFile("/p/factorywager.toml", (), before.encode()).plan_request_rule("A", _NEW)
    assert change.after.decode() == after


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ('["a.test"]', f'["a.test", "{_NEW}"]'),
        ("[]", f'["{_NEW}"]'),
        ('["a.test", ]  # why', f'["a.test", "{_NEW}", ]  # why'),
        ('[\n  "a.test",  # why\n]', f'[\n  "a.test",  # why\n  "{_NEW}",\n]'),
        ('[\n  "a.test"  # why\n]', f'[\n  "a.test",  # why\n  "{_NEW}"\n]'),
        ('[\n  "a.test",\n  "c.test"]', f'[\n  "a.test",\n  "c.test", "{_NEW}"]'),
    ],
)
@pytest.mark.parametrize("key", ["requests", "profile.prod.requests"])
def test_plan_request_rule_appends_to_an_existing_requests_list(before: str, after: str, key: str) -> None:
    file = ManifestFile("/p/factorywager.toml", (), f"[secrets.A]\n{key} = {before}\n".encode())
    at = f"2:{len(key) - len('requests') + 1}"
    assert file.plan_request_rule("A", _NEW, at).after.decode() == f"[secrets.A]\n{key} = {after}\n"


def test_plan_request_rule_edits_a_secret_declared_as_an_inline_table() -> None:
    file = ManifestFile("/p/factorywager.toml", (), b"[secrets]\nA = {}\nB = {}\n")
    assert file.plan_request_rule("A", _NEW).after.decode() == f'[secrets]\nA = {{ requests = ["{_NEW}"] }}\nB = {{}}\n'


def test_plan_request_rule_raises_conflict_error_if_only_a_subtable_declares_the_secret() -> None:
    file = ManifestFile("/p/factorywager.toml", (), b'[secrets.A.as]\nfile = "f"\n')
    with pytest.raises(ConflictError, match="cannot edit the file automatically") as caught:
        file.plan_request_rule("A", _NEW)
    assert _NEW in (caught.value.hint or "")


def test_a_request_rule_is_added_to_a_declaration_in_pyproject() -> None:
    text = '[tool.factorywager.project]\nname = "p"\n[tool.factorywager.secrets.A]\n[tool.other]\n'
    change = ManifestFile("/p/pyproject.toml", ("tool", "factorywager"), text.encode()).plan_request_rule("A", _NEW)
    assert tomllib.loads(change.after.decode())["tool"]["factorywager"]["secrets"] == {"A": {"requests": [_NEW]}}
