"""What CI and a release install: locked with hashes, and in sync with pyproject.toml."""

import json
import re
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version

ROOT = Path(__file__).parents[2]
LOCKS = {path.stem: path.read_text() for path in (ROOT / "requirements").glob("*.txt")}
SETTINGS = tomllib.loads((ROOT / "pyproject.toml").read_text())
EXTRAS = SETTINGS["project"]["optional-dependencies"]
FOR_USERS = [name for name in EXTRAS if not name.startswith("test-") and name != "test"]
USED = [*SETTINGS["project"]["dependencies"], *(text for name in FOR_USERS for text in EXTRAS[name])]
FOR_TESTS = [*EXTRAS["test"], *EXTRAS["test-quick"]]


def _pinned(lock: str) -> dict[str, set[Version]]:
    """The versions of each package; there may be several, for different systems."""
    found: dict[str, set[Version]] = {}
    for name, version in re.findall(r"^([A-Za-z0-9._-]+)==([^ ;\\]+)", LOCKS[lock], re.MULTILINE):
        found.setdefault(canonicalize_name(name), set()).add(Version(version))
    return found


def _wanted(*texts: str) -> list[Requirement]:
    return [each for each in map(Requirement, texts) if each.name != "factorywager"]


@pytest.mark.parametrize("lock", sorted(LOCKS))
def test_everything_in_a_lock_has_a_hash(lock: str) -> None:
    entries = re.split(r"\n(?=\S)", re.sub(r"^\s*#.*\n?", "", LOCKS[lock], flags=re.MULTILINE).strip())
    assert entries
    for entry in entries:
        assert re.match(r"[A-Za-z0-9._-]+==\S+", entry), entry
        assert "--hash=sha256:" in entry, entry


@pytest.mark.parametrize(
    ("lock", "texts"),
    [
        ("ci", [*USED, *FOR_TESTS, *SETTINGS["dependency-groups"]["coverage"], "hatchling"]),
        ("lowest", [*USED, *FOR_TESTS, "hatchling"]),
        ("quick", [*SETTINGS["project"]["dependencies"], *EXTRAS["test-quick"], "hatchling"]),
        ("users", USED),
        ("audit", ["pip-audit"]),
        (
            "release",
            ["hatchling", "build", "uv", "auditwheel", "twine", "ziglang", "cyclonedx-bom", "pypi-attestations"],
        ),
    ],
)
def test_lock_files_satisfy_every_declared_requirement(lock: str, texts: list[str]) -> None:
    """`.ci/lock` writes them."""
    pinned = _pinned(lock)
    for wanted in _wanted(*texts):
        if wanted.marker and "platform_machine" in str(wanted.marker):  # a cap for one platform
            assert any(map(wanted.specifier.contains, pinned[wanted.name])), wanted
            continue
        versions = pinned[canonicalize_name(wanted.name)]
        assert all(wanted.specifier.contains(version) for version in versions), wanted


def test_contributors_get_the_same_linters_as_ci() -> None:
    in_ci = _pinned("ci")
    assert {name: versions for name, versions in _pinned("lint").items() if not versions <= in_ci[name]} == {}


def test_lowest_lock_pins_the_declared_lower_bounds() -> None:
    """A bound between two releases would be tested as the release above it."""
    base = _wanted(*SETTINGS["project"]["dependencies"])
    lowest, library = _pinned("lowest"), _pinned("library")
    for wanted in (wanted for wanted in _wanted(*USED) if "platform_machine" not in str(wanted.marker)):
        pinned = lowest | library if wanted in base else lowest
        (bound,) = wanted.specifier
        assert bound.operator == ">="
        (version,) = pinned[canonicalize_name(wanted.name)]
        assert version.release[: len(Version(bound.version).release)] == Version(bound.version).release, wanted


def test_required_dependencies_have_no_upper_version_bound() -> None:
    """Even an upper bound with a marker affects every platform, through an app's lock file."""
    for wanted in _wanted(*SETTINGS["project"]["dependencies"]):
        assert [bound.operator for bound in wanted.specifier] == [">="], wanted


def test_scripts_install_nothing_without_hashes() -> None:
    """pip fetches only what has a hash, or nothing."""
    for path in (*(ROOT / ".ci").iterdir(), *(ROOT / ".github/workflows").iterdir()):
        text = re.sub(r" *\\\n *", " ", path.read_text())
        text = re.sub(r'PIP_NO_INDEX: "1"\n(?: {8}.*\n)*', "", text)  # the rest of a step that has no index
        for line in text.splitlines():
            if re.search(r"\bpip\b.* install\b|\"\$\{pip\[@\]\}\"", line) and not line.lstrip().startswith(
                ("#", "pip=")
            ):
                assert "--require-hashes" in line or "--no-index" in line, f"{path.name}: {line}"
            if "bun install" in line:
                assert "--frozen-lockfile" in line


@pytest.mark.parametrize(
    ("folder", "lock"),
    [
        ("tests/harness/peers", "bun.lock"),
        ("tests/harness/peers/hosts/vercel-minimum", "bun.lock"),
        ("tests/harness/peers/hosts/vercel-newest", "bun.lock"),
        ("tests/harness/peers/hosts/wrangler-minimum", "bun.lock"),
        ("tests/harness/peers/hosts/wrangler-newest", "bun.lock"),
        ("tests/harness/peers/dev-servers", "bun.lock"),
        ("tests/harness/peers/loaders", "bun.lock"),
        ("tests/harness/peers/starters", "bun.lock"),
        ("tests/addons/integrations/versions", "bun.lock"),
        ("benchmarks", "package-lock.json"),
    ],
)
def test_javascript_packages_are_locked(folder: str, lock: str) -> None:
    wanted = json.loads((ROOT / folder / "package.json").read_text())["dependencies"]
    text = (ROOT / folder / lock).read_text()
    for name, version in wanted.items():
        assert f'"{name}": "{version}"' in text
    if lock == "bun.lock":
        packages = [line for line in text.partition('"packages"')[2].splitlines() if line.startswith("    ")]
        assert packages
        assert all(re.search(r'"sha512-[A-Za-z0-9+/=]+"\],$', line) for line in packages)
    else:
        packages = [body for name, body in json.loads(text)["packages"].items() if name]
        assert packages
        assert all(body["integrity"].startswith("sha512-") for body in packages)


def test_the_benchmarks_lock_has_the_packages_of_every_platform_as_npm_ci_requires() -> None:
    packages = json.loads((ROOT / "benchmarks/package-lock.json").read_text())["packages"]
    optional = {name for body in packages.values() for name in body.get("optionalDependencies", ())}
    assert {f"node_modules/{name}" for name in optional} <= packages.keys()
