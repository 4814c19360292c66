"""The manual pages are those of the code, man and mandoc read them without a complaint, and the wheel carries them."""

import re
import subprocess
import zipfile
from functools import cache
from pathlib import Path

import pytest

from factorywager.cli.command_tree import TOP_LEVEL, VISIBLE
from factorywager.cli.options import CommonOptions
from factorywager.cli.registry import GROUPS, load
from harness.pages import manual
from harness.parts import require

pytestmark = pytest.mark.external

_PAGES = sorted(name for name in manual.pages() if name != "fw.1")  # it leads to another: `man` follows it below


def test_man_pages_are_up_to_date(request: pytest.FixtureRequest) -> None:
    if request.config.getoption("--write-pages"):
        manual.write()
    there = {path.name: manual.undated(path.read_text()) for path in manual.DIRECTORY.iterdir()}
    assert there == manual.pages(), "docs/man differs from the code; --write-pages writes it"


def test_every_page_has_a_date() -> None:
    for path in manual.DIRECTORY.iterdir():
        assert path.name == "fw.1" or re.search(r'^\.TH \S+ 1 "\d{4}-\d\d-\d\d"', path.read_text(), re.M), path


def _run(*argv: str) -> str:
    done = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False, cwd=manual.DIRECTORY.parent)
    assert done.returncode == 0, argv
    assert done.stderr == "", argv
    return done.stdout


@pytest.mark.parametrize("name", _PAGES)
def test_groff_has_nothing_to_warn_of(name: str) -> None:
    (groff,) = require("groff")
    assert _run(groff, "-man", "-ww", "-z", "-Tutf8", str(manual.DIRECTORY / name)) == ""


@pytest.mark.parametrize("name", _PAGES)
def test_mandoc_has_nothing_to_correct(name: str) -> None:
    (mandoc,) = require("mandoc")
    assert _run(mandoc, "-T", "lint", "-W", "warning", str(manual.DIRECTORY / name)) == ""


@cache
def _shown(name: str) -> str:
    """A page as `man` shows it: without backspaces."""
    (groff,) = require("groff")
    page = (manual.DIRECTORY / name).read_text()
    done = subprocess.run(
        [groff, "-man", "-Tascii", "-P-cbou", "-rLL=200n"], input=page, capture_output=True, text=True, timeout=60
    )
    return done.stdout


@pytest.mark.parametrize("name", [name for name in VISIBLE if name not in GROUPS])
def test_man_section_lists_the_same_options_as_help(name: str) -> None:
    section = re.search(rf"^   fw {name}\n(.*?)^ {{0,3}}\S", _shown("factorywager.1"), re.M | re.S)
    assert section is not None
    page = " ".join(section[1].split())
    assert f"fw {name} [OPTIONS]" in page
    common = {field.name for field in CommonOptions.FIELDS}
    for field in (each for each in load(name).Options.FIELDS if each.name not in common):
        for flag in field.flags or (str(field.metavar),):
            assert flag in page
        assert " ".join(field.help.replace("…", "...").replace("`", "").split()) in page


def test_the_overview_names_every_command() -> None:
    page = _shown("factorywager.1")
    for name in TOP_LEVEL:
        assert re.search(rf"^ +{name}( |$)", page, re.M), name
    for field in CommonOptions.FIELDS:
        assert field.flags[0] in page


@pytest.mark.long
def test_wheel_contains_man_pages_for_both_fw_and_factorywager(wheel: Path) -> None:
    names = zipfile.ZipFile(wheel).namelist()
    pages = {name.rpartition("/")[2] for name in names if ".data/data/share/man/man1/" in name}
    assert pages == {"factorywager.1", "fw.1"}


@pytest.mark.long
def test_man_finds_the_pages_installed_by_the_wheel(installed: Path) -> None:
    """man(1) looks in ``share/man`` beside each ``bin`` of the path: manpath(5)."""
    (man,) = require("man")
    done = subprocess.run(
        [man, "-M", str(installed / "share" / "man"), "-P", "cat", "fw"],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
        env={"PATH": "/usr/bin:/bin", "MANWIDTH": "80", "LC_ALL": "C.UTF-8"},
    )
    assert done.returncode == 0
    assert done.stderr == ""
    assert "audit verify" in done.stdout
