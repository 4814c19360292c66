"""Writes a project's files, and finds the programs in them that load a dotenv file."""

import json
import re
from collections.abc import Mapping
from pathlib import Path

from factorywager.project.dotenv.syntax.loaders import LOADERS, RUNNERS
from factorywager.project.survey.readers import DotenvReader, RepositorySurvey


def package(*needs: str, name: str = "app", **scripts: str) -> str:
    return json.dumps({"name": name, "dependencies": dict.fromkeys(needs, "^5.0.0"), "scripts": scripts})


def write_files(top: Path, files: Mapping[str, str]) -> None:
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)


def find_readers(top: Path, files: Mapping[str, str], file: str = ".env") -> list[DotenvReader]:
    write_files(top, {file: "API_TOKEN=made-up\n", **files})
    readers = RepositorySurvey(str(top)).find_readers(str(top / file))
    assert all(reader.loader in (*LOADERS, *RUNNERS) and Path(reader.evidence).is_file() for reader in readers)
    return readers


def find_loaders(top: Path, files: Mapping[str, str], file: str = ".env") -> str:
    return " ".join(sorted(reader.loader for reader in find_readers(top, files, file)))


def list_caveats(top: Path) -> list[str]:
    """Those that concern the file's line, whatever its form."""
    caveats = RepositorySurvey(str(top)).find_caveats(str(top / ".env"))
    return [each.text for each in caveats if re.match(each.reference_pattern, "API_TOKEN=made-up")]


DOTENV = "from dotenv import dotenv_values, find_dotenv, load_dotenv\n"
CONFIG = "require('dotenv').config"
