"""The suites that run on Windows, run there: a failure or a skip in Wine is a failure here.

Those of Credential Manager are steps of the workflow, which `workflow/test_jobs.py` runs.
"""

import xml.etree.ElementTree as ElementTree
from collections import Counter
from pathlib import Path

import pytest

from harness.platforms.wine import Wine

ROOT = Path(__file__).parents[3]

_PATIENCE = 840  # seconds; the longest takes two minutes on a machine that does nothing else
pytestmark = [pytest.mark.long, pytest.mark.timeout(_PATIENCE + 60)]

# The others are about the Secret Service, Linux' memory, forks, signals or file modes.
_NOT_ONLY_LINUX = (
    *("middleware/test_cache.py", "api/test_errors.py", "api/test_facade.py"),
    *("flow/test_flow.py", "middleware/test_best_practices.py", "model/test_secret.py", "api/test_set_many.py"),
    *("detection/test_classification.py", "stores/test_windows_codes.py"),
    *(
        "stores/vault/test_damage.py",
        "stores/vault/test_formats.py",
        "stores/vault/test_store.py",
        "stores/vault/test_translate.py",
    ),
)


def _run(wine: Wine, directory: Path, *selection: str) -> Counter[str]:
    """Run pytest there; how many tests passed, by the last part of their file's name."""
    report = directory / "report.xml"
    done = wine.python(
        *("-m", "pytest", "-c", wine.path(ROOT / "pyproject.toml"), "--rootdir", wine.path(ROOT), "--tb=short", "-n0"),
        *(f"--junitxml={wine.path(report)}", f"--basetemp={wine.path(directory / 'scratch')}"),
        *selection,
        env={"PYTHONPATH": f"{wine.path(ROOT / 'src')};{wine.path(ROOT / 'tests')}", "CI": ""},
        within=_PATIENCE,
    )
    said = done.out.decode(errors="replace") + done.err
    assert done.status == 0, said
    cases = list(ElementTree.parse(report).iter("testcase"))
    assert [case.attrib["name"] for case in cases if len(case)] == [], said  # children: failure, error, skipped
    return Counter(case.attrib["classname"].removesuffix(".TestStores").rpartition(".")[2] for case in cases)


@pytest.mark.long
def test_python_keyrings_own_tests_pass(wine: Wine, tmp_path: Path) -> None:
    """All but the one that python-keyring expects to fail on Windows: it passes."""
    suite = wine.path(ROOT / "tests/contrib/test_keyring_contract.py")
    passed = _run(wine, tmp_path, suite, "-k", "[credential and not empty_username")
    assert passed["TestKeyring"] == 14


@pytest.mark.long
def test_the_unit_and_vault_suites_pass(wine: Wine, tmp_path: Path) -> None:
    suites = [wine.path(ROOT / "tests" / suite) for suite in _NOT_ONLY_LINUX]
    passed = _run(wine, tmp_path, *suites, "-k", "not fork and not rlimit_memlock")
    assert set(passed) == {Path(suite).stem for suite in _NOT_ONLY_LINUX}
    assert passed.total() > 400


@pytest.mark.long
def test_conformance_suite_passes_for_stores_other_than_credential_manager(wine: Wine, tmp_path: Path) -> None:
    suite = wine.path(ROOT / "tests/stores/conformance/test_stores.py")
    passed = _run(wine, tmp_path, suite, "-k", "not [credential and not passphrase")
    assert passed["test_stores"] > 380
