"""`scan --unknown` ignores look-alikes in installed packages that are unmodified since their download."""

import hashlib
from base64 import urlsafe_b64encode
from collections.abc import Callable
from importlib.metadata import distribution
from pathlib import Path

import pytest

from factorywager.addons.scan.installed_files import _digest, _read
from factorywager.addons.scan.scan import ScanReport

Search = Callable[..., ScanReport]

_EXAMPLE = "db_password = 'k3Hs9-dfJq2Lx0'\n"


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """A file with an example, as pip installed it."""
    file = tmp_path / "lib" / "site-packages" / "some, package" / "example.py"
    file.parent.mkdir(parents=True)
    file.write_text(_EXAMPLE)
    digest = urlsafe_b64encode(hashlib.sha256(file.read_bytes()).digest()).rstrip(b"=").decode()
    record = file.parents[1] / "some_package-1.0.dist-info" / "RECORD"
    record.parent.mkdir()
    record.write_text(f'"some, package/example.py",sha256={digest},{len(_EXAMPLE)}\nLICENSE,,\n')
    return file


def test_look_alike_in_an_unmodified_package_is_excluded(package: Path, search: Search, tmp_path: Path) -> None:
    report = search(tmp_path, unknown=True)
    assert report.findings == []
    assert [(each.by, each.files) for each in report.excluded] == [
        ("--unknown (unmodified files of installed packages)", 1)
    ]


@pytest.mark.long
def test_look_alike_in_a_modified_package_file_is_reported(package: Path, search: Search, tmp_path: Path) -> None:
    package.write_text(f"# mine\n{_EXAMPLE}")
    assert [each.line for each in search(tmp_path, unknown=True).findings] == [2]


@pytest.mark.long
def test_look_alike_in_a_package_installed_from_a_directory_is_reported(
    package: Path, search: Search, tmp_path: Path
) -> None:
    (package.parents[1] / "some_package-1.0.dist-info" / "direct_url.json").write_text('{"url": "file:///home/me/x"}')
    assert len(search(tmp_path, unknown=True).findings) == 1


def test_stored_secret_is_found_even_in_an_unmodified_package(
    package: Path, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry="k3Hs9-dfJq2Lx0")
    assert [each.kind for each in search(tmp_path, unknown=True).findings] == ["plain"]


def test_record_parser_agrees_with_importlib_metadata() -> None:
    installed = distribution("pytest")
    listed = {str(file): (file.hash.mode, file.hash.value) for file in installed.files or () if file.hash is not None}
    record = next(Path(str(file.locate())) for file in installed.files or () if file.name == "RECORD")
    assert _read(record) == listed
    source = record.parents[1] / "pytest" / "__init__.py"
    assert _digest(source, "sha256") == listed["pytest/__init__.py"]
