"""The examples of the leases guide and reference, run unchanged."""

import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.pages.transcript import check_transcripts
from harness.parts import require
from harness.process import Process
from harness.servers.lender import STAYS, Lending
from harness.servers.ports import free_ports

DOCS = Path(__file__).parents[3] / "docs"
GUIDE = (DOCS / "guides/leases.md").read_text()
PAGE = GUIDE + (DOCS / "reference/leases.md").read_text()


def _block(kind: str, holding: str) -> str:
    (found,) = [each for each in re.findall(rf"^```{kind}\n(.*?)^```", PAGE, re.M | re.S) if holding in each]
    return str(found)


@pytest.mark.long
def test_the_commands_of_the_leases_guide_run_as_written(shop: CommandLine, lending: Lending) -> None:
    declared = _block("toml", "sources.database")
    (shop.directory / "factorywager.toml").write_text(f'[project]\nname = "shop"\n{declared}')
    shop.fw("set other", stdin="made-up")  # makes the vault, which is said once
    check_transcripts(GUIDE, shop.shell)
    lending.are_gone()


@pytest.fixture
def redis(tmp_path: Path) -> Iterator[int]:
    """The port of a real server."""
    (program,) = require("redis-server")
    (port,) = free_ports(1)
    argv = [program, "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", str(tmp_path)]
    process = Process(argv, env={"PATH": os.environ["PATH"]})
    process.wait_for_line("Ready to accept connections", within=60)
    yield port
    process.stop()


@pytest.mark.external
def test_the_documented_redis_script_creates_and_removes_a_user(command: CommandLine, redis: int) -> None:
    """Its user ends with the run, even if that was killed."""
    client, *_ = require("redis-cli", "jq", "openssl")
    (command.directory / "factorywager.toml").write_text(f'[project]\nname = "shop"\n{_block("toml", "sources.cache")}')
    programs = {
        "redis-cli": f'#!/bin/sh\nexec "{client}" -p {redis} "$@"\n',
        "lend-user": _block("sh", "redis-cli"),
    }
    for name, text in programs.items():
        (command.directory / name).write_text(text)
        (command.directory / name).chmod(0o755)
    command.env["PATH"] = f"{command.directory}:{command.env['PATH']}"
    command.fw("allow")

    def users() -> str:
        return subprocess.run(["redis-cli", "acl", "users"], env=command.env, capture_output=True, text=True).stdout

    reads = 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli --user "$REDIS_USER" get shop:1 && echo "$REDIS_USER"'
    done = command.fw("run sh -c", reads)
    answer, user = done.text.splitlines()
    assert (answer, user[:3]) == ("", "fw-")
    assert users() == "default\n"
    command.fw("run sh -c", f"(kill -KILL $PPID); {STAYS}", status=-9)
    assert "fw-" in users()
    command.fw("lease cleanup")
    assert users() == "default\n"
    assert command.fw("lease list").out == b""


@pytest.mark.parametrize("source", ["bot", "cluster"])
def test_the_documented_issuer_declarations_pass_check(command: CommandLine, source: str) -> None:
    declared = _block("toml", f"sources.{source}")
    (command.directory / "factorywager.toml").write_text(f'[project]\nname = "shop"\n{declared}')
    checked = command.fw("check --verbose")
    assert "is only available to `fw run`" in checked.text
