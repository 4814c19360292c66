"""The schema of a project's values holds exactly what `kinds` makes of their texts."""

from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from factorywager.project.kinds.registry import parse_type
from factorywager.project.manifest.values import build_values_schema
from factorywager.project.project import load_project

_FILE = """\
[project]
name = "p"
[secrets.PORT]
type = "port"
about = "where it listens"
[secrets.RATE]
type = { float = { min = 0, max = 1 } }
required = false
[secrets.LEVEL]
type = { enum = ["debug", "info"] }
secret = false
[secrets.HOSTS]
type = { list = { of = "host" } }
[secrets.ON]
type = "bool"
[secrets.OPTIONS]
type = "json"
[secrets.KEY]
min_length = 4
deprecated = "use PORT"
"""

_GOOD = {
    "PORT": "8080",
    "RATE": "0.5",
    "LEVEL": "info",
    "HOSTS": "a.example,b.example",
    "ON": "yes",
    "OPTIONS": '{"a": [1]}',
    "KEY": "made-up",
}


def test_values_schema_accepts_correctly_converted_values_and_rejects_wrong_ones(
    tmp_path: Path, own_environment: None
) -> None:
    (tmp_path / "factorywager.toml").write_text(_FILE)
    manifest = load_project(str(tmp_path), (), {}, "1.4.0").manifest
    schema = build_values_schema(manifest)
    Draft202012Validator.check_schema(schema)
    check = Draft202012Validator(schema)
    values = {name: parse_type(manifest.declarations[name].type).convert(text) for name, text in _GOOD.items()}
    assert list(check.iter_errors(values)) == []
    assert not check.is_valid({**values, "PORT": "8080"})
    assert not check.is_valid({**values, "KEY": "abc"})
    assert not check.is_valid({**values, "LEVEL": "other"})
    assert schema["required"] == [name for name in _GOOD if name != "RATE"]
    assert schema["properties"]["PORT"]["description"] == "where it listens"
    assert schema["properties"]["KEY"]["deprecated"] is True
    assert "writeOnly" not in schema["properties"]["LEVEL"]


@pytest.mark.parametrize("named", ["", " , ", "dev", " base , dev "])
def test_factorywager_profile_is_split_at_commas_and_blanks_are_ignored(named: str) -> None:
    from factorywager.model.settings import Settings

    settings = Settings({"environment": {"FACTORYWAGER_PROFILE": named}})
    assert settings.profiles == [part for part in named.replace(" ", "").split(",") if part]
