"""What the whole run decides for its tests: the seed, skips for missing programs, and which tests are quick."""

import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

from harness.preloaded import preloaded

TESTS = Path(__file__).parents[1]

MODULE = """
import os, random, subprocess, pytest
@pytest.mark.parametrize("number", range(8))
def test_seed(request, number):
    with open(f"seeds", "a") as file:
        file.write(f"{request.config.option.seed}\\n")
def test_program():
    subprocess.run(["age-keygen"])
"""

STARTING = """
import subprocess, pytest
def test_quick(): pass
@pytest.mark.external
def test_marked(): subprocess.run(["/bin/true"])
def test_unmarked(): subprocess.run(["/bin/true"])
"""

TABLE = """
import pytest
@pytest.mark.parametrize("number", range(40))
def test_table(number):
    with open("cases", "a") as file:
        file.write(f"{number}\\n")
"""

SAMPLED = """
import pytest
@pytest.mark.parametrize("number", range(40))
def test_guard(number): pass
@pytest.mark.sampled
@pytest.mark.parametrize("number", [*range(40), *(pytest.param(n, marks=pytest.mark.long) for n in range(40, 80))])
def test_table(number): pass
@pytest.mark.sampled(2)
@pytest.mark.parametrize("number", range(5))
def test_costly(number): pass
"""

INHERITING = """
import os, pytest
def list_inherited():
    return [name for name, value in os.environ.items() if "developers-own" in value]
@pytest.fixture(scope="session")
def shared():
    return list_inherited()
@pytest.mark.external
def test_external(shared):
    assert shared == list_inherited() == ["PIP_INDEX_URL"]
def test_quick():
    assert list_inherited() == []
"""

LITTERING = """
import gc, warnings, pytest
gc.set_threshold(0)
def test_leaving_garbage():
    cycle = [open(__file__)]
    cycle.append(cycle)
def test_counting_warnings():
    with pytest.warns(UserWarning) as caught:
        warnings.warn("the only one")
        gc.collect()
    assert len(caught) == 1
def test_naming_the_category(recwarn):
    warnings.simplefilter("always", ResourceWarning)
    open(__file__)
    assert recwarn.pop(ResourceWarning)
"""


def _run(directory: Path, *options: str, module: str = MODULE, statuses: tuple[int, ...] = (0, 5)) -> str:
    (directory / "test_made.py").write_text(module)
    # Without --basetemp, pytest ends by deleting the folders of earlier runs, which can take minutes.
    options = ("-p", "conftest", "-p", "no:cacheprovider", "-rsf", "--rootdir=.", "--basetemp=temp", *options)
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *options],
        cwd=directory,
        env={**os.environ, "PYTHONPATH": str(TESTS), "CI": "", "PATH": str(directory)},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode in statuses, done.stdout + done.stderr
    return done.stdout


@pytest.mark.long
def test_all_xdist_workers_use_the_random_seed_that_pytest_prints(tmp_path: Path) -> None:
    printed = _run(tmp_path, "-n2")
    (seed,) = set((tmp_path / "seeds").read_text().split())
    assert f"--seed {seed}`" in printed


@pytest.mark.long
def test_a_test_whose_program_is_missing_is_skipped(tmp_path: Path) -> None:
    assert "needs age-keygen: install the Debian package `age`" in _run(tmp_path)


@pytest.mark.long
def test_plain_pytest_runs_no_test_that_starts_a_subprocess(tmp_path: Path) -> None:
    (tmp_path / "test_whole.py").write_text("import not_installed\npytestmark = pytest.mark.external\n")
    printed = _run(tmp_path, "-m", "not long", module=STARTING, statuses=(1,))
    assert "1 failed, 1 passed, 1 deselected" in printed
    assert "this test starts true: mark it with @pytest.mark.external" in printed
    assert "3 passed" in _run(tmp_path, "test_made.py", module=STARTING)


@pytest.mark.long
def test_all_parameter_sets_run_unless_the_sets_option_is_given(tmp_path: Path) -> None:
    def list_cases(*options: str) -> list[int]:
        (tmp_path / "cases").write_text("")
        _run(tmp_path, "-m", "not long", *options, module=TABLE)
        return [int(line) for line in (tmp_path / "cases").read_text().split()]

    assert list_cases() == list(range(40))
    assert list_cases("--sets", "4", ".") == [0, 10, 20, 30]


@pytest.mark.long
def test_sample_option_draws_cases_by_the_seed_from_marked_tables_only(tmp_path: Path) -> None:
    def list_cases(*options: str) -> list[str]:
        printed = _run(tmp_path, "--collect-only", "-q", "-m", "not long", *options, module=SAMPLED)
        return re.findall(r"::(test_.*)", printed)

    sample = list_cases("--sample", "--seed=1")
    sizes = Counter(case.partition("[")[0] for case in sample)
    assert sizes == {"test_guard": 40, "test_table": 10, "test_costly": 2}
    assert list_cases("--sample", "--seed=1") == sample
    assert list_cases("--sample", "--seed=2") != sample
    assert len(list_cases("--seed=1")) == 85


@pytest.mark.long
@pytest.mark.smoke
def test_tests_and_fixtures_inherit_only_listed_variables(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("HOME", "PORT", "npm_config_userconfig", "VAULT_ADDR", "XDG_CACHE_HOME", "PIP_INDEX_URL"):
        monkeypatch.setenv(name, str(tmp_path / "developers-own"))
    assert "2 passed" in _run(tmp_path, "test_made.py", module=INHERITING)


@pytest.mark.long
@pytest.mark.smoke
def test_garbage_left_by_one_test_causes_no_warning_in_a_later_test(tmp_path: Path) -> None:
    assert "3 passed" in _run(tmp_path, "test_made.py", module=LITTERING)


@pytest.mark.external
@pytest.mark.skipif(sys.platform != "linux", reason="commands are forked only on Linux")
def test_a_hung_command_fails_the_test(tmp_path: Path) -> None:
    """Its status alone would pass for a refusal."""
    with pytest.raises(AssertionError, match="did not end"):
        preloaded().run(["import signal; signal.pause()"], b"", os.environ, tmp_path, 0, "timeit")
