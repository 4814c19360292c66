"""The documentation is run, and held against the code."""

import inspect
import os
import re
import subprocess
import sys
import tomllib
from itertools import chain
from pathlib import Path

import pytest

from factorywager import errors
from factorywager.cli.command_tree import SECTIONS
from factorywager.stores.provider import BUILT_IN_NAMES

ROOT = Path(__file__).parents[2]
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])
# Pages beside the code that they describe, to which the manual links.
_APPENDICES = [
    ROOT / "benchmarks/README.md",
    ROOT / "tests/addons/integrations/versions/README.md",
    ROOT / "tests/docs/security-tests.md",
    ROOT / "tests/platforms/README.md",
    ROOT / "tests/stores/interop/README.md",
]


def _examples() -> list[object]:
    found = []
    for page in PAGES:
        for number, block in enumerate(re.findall(r"^```python\n(.*?)^```", page.read_text(), re.M | re.S), 1):
            found.append(pytest.param(block, id=f"{page.relative_to(ROOT)}-{number}"))
    return found


@pytest.mark.long
@pytest.mark.parametrize("example", _examples())
def test_python_example_in_the_docs_runs_without_errors_or_warnings(example: str, tmp_path: Path) -> None:
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(tmp_path),
        "FACTORYWAGER_HOME": str(tmp_path / "vault"),
        "FACTORYWAGER_STORE": "vault",
    }
    ended = subprocess.run(
        [sys.executable, "-W", "error", "-c", example], env=environment, capture_output=True, text=True, timeout=240
    )
    assert ended.returncode == 0, ended.stderr


def _concrete(kind: type[errors.FactoryWagerError]) -> list[type[errors.FactoryWagerError]]:
    """The classes that have a code of their own. An internal subclass keeps its parent's."""
    return ([kind] if vars(kind).get("code") else []) + [
        leaf for child in kind.__subclasses__() for leaf in _concrete(child)
    ]


@pytest.mark.parametrize("kind", _concrete(errors.FactoryWagerError), ids=lambda kind: kind.__name__)
def test_every_error_class_is_documented_with_its_code_and_exit_status(kind: type[errors.FactoryWagerError]) -> None:
    page = (ROOT / "docs/reference/errors.md").read_text()
    assert f"\n| {kind.exit_status} | `{kind.code}` | `{kind.__name__}`" in page
    drawn = [line for line in (errors.__doc__ or "").splitlines() if f"─ {kind.__name__} " in line]
    assert len(drawn) == 1
    assert drawn[0].split()[-2:] == [kind.code, str(kind.exit_status)]


def test_codes_and_exit_statuses_are_distinct() -> None:
    kinds = _concrete(errors.StoreError)
    assert len({kind.code for kind in kinds}) == len(kinds)
    assert len({kind.exit_status for kind in kinds}) == len(kinds)


def test_warnings_are_documented() -> None:
    page = (ROOT / "docs/reference/errors.md").read_text()
    for name, kind in inspect.getmembers(errors, inspect.isclass):
        if issubclass(kind, Warning):
            assert f"| `{name}` |" in page


def test_environment_variables_are_documented() -> None:
    page = (ROOT / "docs/reference/environment.md").read_text()
    used = set()
    for source in (ROOT / "src").rglob("*.py"):
        used |= set(re.findall(r"FACTORYWAGER_[A-Z_]*[A-Z]", source.read_text()))
    assert used <= set(re.findall(r"FACTORYWAGER_[A-Z_]*[A-Z]", page))
    assert set(re.findall(r"FACTORYWAGER_[A-Z_]*[A-Z]", page)) <= used


def test_stores_are_documented() -> None:
    page = (ROOT / "docs/stores/index.md").read_text()
    for name in BUILT_IN_NAMES:
        assert f"`{name}`" in page


@pytest.mark.parametrize("page", PAGES + _APPENDICES, ids=lambda page: str(page.relative_to(ROOT)))
def test_relative_links_in_the_docs_point_to_existing_files(page: Path) -> None:
    for target in re.findall(r"\]\(([^)#]+)(?:#[^)]*)?\)", page.read_text()):
        if "://" not in target:
            assert (page.parent / target).exists(), target


def _list_anchors(page: Path) -> set[str]:
    """As GitHub derives them from the headings."""
    headings = re.findall(r"^#+ (.*)", re.sub(r"(?ms)^```.*?^```$", "", page.read_text()), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", PAGES + _APPENDICES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_lead_to_headings_that_exist(page: Path) -> None:
    links = re.findall(r"\]\(([^)#:]*)#([^)]*)\)", page.read_text())
    assert [link for link in links if link[1] not in _list_anchors(page.parent / (link[0] or page.name))] == []


def test_the_readme_names_each_visible_command() -> None:
    text = (ROOT / "README.md").read_text()
    assert set(chain.from_iterable(SECTIONS.values())) <= set(re.findall(r"(?m)(?:`|^)fw (\w+)", text))


def test_the_readme_lists_each_guide() -> None:
    index = (ROOT / "README.md").read_text().partition("\n## Documentation\n")[2]
    listed = set(re.findall(r"\]\(docs/guides/([\w-]+\.md)\)", index))
    assert listed == {page.name for page in (ROOT / "docs/guides").glob("*.md")}


def test_the_architecture_names_files_that_are_there() -> None:
    paths = re.findall(r"`([\w./-]+/(?:[\w.-]+\.py)?)`", (ROOT / "ARCHITECTURE.md").read_text())
    assert len(paths) > 30
    example = {"cli/secrets/commands/count.py", "FOLDER/commands/NAME.py"}
    roots = (ROOT, ROOT / "src/factorywager")
    assert [path for path in paths if path not in example and not any((root / path).exists() for root in roots)] == []


def test_the_architecture_has_the_layers_that_are_enforced() -> None:
    rows = re.findall(r"^    [ |] ((?:\w+(?:/|\.py) )+)", (ROOT / "ARCHITECTURE.md").read_text(), re.M)
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    (layers,) = [contract["layers"] for contract in contracts if contract.get("containers") == ["factorywager"]]
    assert [" | ".join(re.findall(r"(\w+)[/.]", row)) for row in rows] == layers


def test_the_messages_that_troubleshooting_quotes_exist() -> None:
    rows = re.findall(r"^\|[^|]*\|", (ROOT / "docs/troubleshooting.md").read_text(), re.M)
    quoted = re.findall(r'"([a-z][^"]*)"', "".join(rows))
    source = "".join(path.read_text() for path in (ROOT / "src").rglob("*.py"))
    assert len(quoted) > 5
    assert [message for message in quoted if message not in source] == []


def test_the_upgrade_steps_start_with_the_newest_version_and_with_exposed_credentials() -> None:
    _, *sections = (ROOT / "docs/upgrading.md").read_text().split("\n## From ")
    versions = [tuple(map(int, section.split()[0].split("."))) for section in sections]
    assert len(versions) > 5
    assert versions == sorted(set(versions), reverse=True)

    for version, section in zip(versions, sections, strict=True):
        are_bold = [step.startswith("**") for step in section.split("\n- ")[1:]]
        assert are_bold == sorted(are_bold, reverse=True), version
