"""The digest goes into the global list, if any task may hash an imported file."""

import json
from typing import Any

import pytest

from factorywager.project.survey.turbo_config import find_root_config, list_missing_digest, list_missing_passes

from ..dotenv.checkout import Checkout

_HASHES = {"inputs": ["$TURBO_DEFAULT$", ".env*"]}


def _list_missing(shop: Checkout, root: dict[str, Any], own: dict[str, Any] | None, file: str) -> list[str]:
    shop.write({"turbo.json": json.dumps(root), "apps/web/package.json": '{"name": "web"}'})
    if own is not None:
        shop.write({"apps/web/turbo.json": json.dumps({"extends": ["//", "docs"], "tasks": {"build": own}})})
    config = find_root_config(str(shop.root / "apps/web"), str(shop.root))
    missing = list_missing_digest(config, [str(shop.root / file)])
    assert all(entry.path == config.path for entry in missing)
    return [".".join(entry.keys) for entry in missing]


@pytest.mark.parametrize(
    ("inputs", "file", "is_needed"),
    [
        (["$TURBO_DEFAULT$", ".env*"], "apps/web/.env", True),
        (["$TURBO_DEFAULT$", "src/**", "*.ts", "src/**/*", "test/*"], "apps/web/.env", False),
        (["src/**", "!.env"], "apps/web/.env", False),
        (["**/*.{ts,env}"], "apps/web/.env", True),
        (["$TURBO_ROOT$/.env"], ".env", True),
        ([{"mode": "startup", "withDefaults": True, "globs": [".env*"]}], "apps/web/.env", True),
        (["**"], "apps/web/.env", True),
        (["**/*"], "apps/web/.env", True),
        ([".*"], "apps/web/.env", True),
        (["config/**"], "apps/web/config/.env", True),
        (["config/*"], "apps/web/config/.env", True),
        (["config"], "apps/web/config/.env", True),
        ([".dev.vars"], "apps/web/.dev.vars", True),
    ],
)
@pytest.mark.parametrize("is_own", [False, True], ids=["root", "package"])
def test_the_digest_is_needed_if_any_input_may_be_the_file(shop, inputs, file, is_needed, is_own):
    task = {"inputs": inputs}
    missing = _list_missing(shop, {"tasks": {"build": {} if is_own else task}}, task if is_own else None, file)
    assert missing == ["globalEnv"] * is_needed


@pytest.mark.parametrize(
    ("root", "expected"),
    [
        ({"tasks": {"build": _HASHES}, "globalEnv": ["TURBO_FW_*"]}, []),
        ({"tasks": {"build": {}}, "globalDependencies": ["**/.env"]}, ["globalEnv"]),
        ({"tasks": {"build": {}}, "global": {"inputs": [".env"]}}, ["global.env"]),
        ({"pipeline": {"build": {"dotEnv": [".env"]}}}, ["globalEnv"]),
        ({"pipeline": {"build": {}}, "globalDotEnv": [".env"]}, ["globalEnv"]),
    ],
)
def test_the_digest_goes_into_the_global_list(shop, root, expected):
    assert _list_missing(shop, root, None, ".env") == expected


@pytest.mark.parametrize(
    ("own", "is_enough"), [(None, True), ({"outputs": []}, True), ({"env": ["CI"]}, False), (_HASHES, False)]
)
def test_the_entry_that_version_2_wrote_counts_unless_a_package_may_replace_it(shop, own, is_enough):
    root = {"tasks": {"build": {**_HASHES, "env": ["TURBO_FW_VALUES"]}}}
    assert (_list_missing(shop, root, own, "apps/web/.env") == []) is is_enough


@pytest.mark.parametrize(
    ("root", "expected"),
    [
        ({"tasks": {"dev": {}}}, ["globalPassThroughEnv"]),
        ({"tasks": {"dev": {}}, "globalPassThroughEnv": ["TURBO_*"]}, []),
        ({"tasks": {"dev": {"env": ["TURBO_FW_*"]}}}, []),
        ({"pipeline": {"dev": {}, "build": {"passThroughEnv": []}}}, ["pipeline.build.passThroughEnv"]),
        ({"pipeline": {"dev": {}}, "globalPassThroughEnv": []}, ["globalPassThroughEnv"]),
    ],
)
def test_the_references_are_listed_without_turning_strict_mode_on(
    shop: Checkout, root: dict[str, Any], expected: list[str]
) -> None:
    shop.write({"turbo.json": json.dumps(root)})
    config = find_root_config(str(shop.root), str(shop.root))
    assert [".".join(entry.keys) for entry in list_missing_passes(config)] == expected
