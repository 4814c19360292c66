"""The digest goes where Turborepo hashes an imported file, and nowhere else."""

from __future__ import annotations

import json
import os
from typing import Any

import pytest

from factorywager.project.survey.turbo_config import find_root_config, list_digest_places, list_missing_passes

from ..dotenv.checkout import Checkout

_HASHES = {"inputs": ["$TURBO_DEFAULT$", ".env*"]}


def _list_missing(shop: Checkout, root: dict[str, Any], own: dict[str, Any] | None, file: str) -> list[str]:
    shop.write({"turbo.json": json.dumps(root), "apps/web/package.json": '{"name": "web"}'})
    if own is not None:
        shop.write({"apps/web/turbo.json": json.dumps({"extends": ["//"], "tasks": {"build": own}})})
    config = find_root_config(str(shop.root / "apps/web"), str(shop.root))
    places = list_digest_places(config, [str(shop.root / file)])
    return [
        ("" if entry.path == config.path else "own:") + ".".join(entry.keys) for entry in places if not places[entry]
    ]


@pytest.mark.parametrize(
    ("root", "file", "expected"),
    [
        ({"tasks": {"build": _HASHES, "lint": {}}}, "apps/web/.env", ["tasks.build.env"]),
        ({"tasks": {"build": _HASHES}}, ".env", []),
        ({"tasks": {"dev": {**_HASHES, "cache": False}}}, "apps/web/.env", []),
        ({"tasks": {"build": {"inputs": ["**/*.{ts,env}", "!.env"]}}}, "apps/web/.env", []),
        ({"tasks": {"build": {"inputs": [".env{,.local}"]}}}, "apps/web/.env.local", ["tasks.build.env"]),
        ({"tasks": {"build": {"inputs": ["../../.env"]}}}, ".env", ["tasks.build.env"]),
        ({"tasks": {"build": {"inputs": ["$TURBO_ROOT$/.env"]}}}, ".env", ["tasks.build.env"]),
        ({"tasks": {"//#docs": _HASHES}}, ".env", ["tasks.//#docs.env"]),
        ({"tasks": {"build": _HASHES, "web#build": {}}}, "apps/web/.env", []),
        (
            {"tasks": {"build": {}, "web#build": _HASHES, "api#build": _HASHES}},
            "apps/web/.env",
            ["tasks.web#build.env"],
        ),
        ({"tasks": {"build": {**_HASHES, "env": ["TURBO_FW_*"]}}}, "apps/web/.env", []),
        ({"tasks": {"build": _HASHES}, "globalEnv": ["TURBO_FW_VALUES"]}, "apps/web/.env", []),
        ({"tasks": {"build": _HASHES}, "globalDependencies": ["**/.env"]}, "apps/web/.env", ["globalEnv"]),
        ({"tasks": {"build": {}}, "globalDependencies": ["**/.env.*local"]}, "apps/web/.env", []),
        ({"tasks": {"build": {}}, "global": {"inputs": [".env"]}}, ".env", ["global.env"]),
        ({"pipeline": {"build": {"dotEnv": [".env"]}}}, "apps/web/.env", ["pipeline.build.env"]),
        ({"pipeline": {"build": {}}, "globalDotEnv": [".env"]}, ".env", ["globalEnv"]),
    ],
)
def test_the_digest_is_needed_at_the_level_that_hashes_the_file(
    shop: Checkout, root: dict[str, Any], file: str, expected: list[str]
) -> None:
    assert _list_missing(shop, root, None, file.replace("/", os.sep)) == expected


@pytest.mark.parametrize(
    ("inherited", "own", "expected"),
    [
        ({}, _HASHES, ["own:tasks.build.env"]),
        ({"env": ["CI"]}, _HASHES, ["tasks.build.env"]),
        (_HASHES, {"outputs": []}, ["tasks.build.env"]),
        ({**_HASHES, "env": ["TURBO_FW_VALUES"]}, {"env": ["CI"]}, ["own:tasks.build.env"]),
        ({**_HASHES, "env": ["TURBO_FW_VALUES"]}, {"env": ["$TURBO_EXTENDS$", "CI"]}, []),
        (_HASHES, {"inputs": ["src/**"]}, []),
        (_HASHES, {"inputs": ["$TURBO_EXTENDS$", "src/**"]}, ["own:tasks.build.env"]),
    ],
)
def test_the_digest_goes_into_the_list_that_is_in_effect_for_a_package(
    shop: Checkout, inherited: dict[str, Any], own: dict[str, Any], expected: list[str]
) -> None:
    assert _list_missing(shop, {"tasks": {"build": inherited}}, own, "apps/web/.env") == expected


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
