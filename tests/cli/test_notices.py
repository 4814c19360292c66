"""The vault fallback notice is shown once per user; the library's hints, and their command-line spelling."""

import ast
import re
import warnings
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from factorywager.cli import registry
from factorywager.cli.options import CommonOptions
from factorywager.cli.output import HINT_OPTIONS, rewrite_as_options
from factorywager.errors import FallbackWarning
from factorywager.model.settings import Settings
from factorywager.stores import container_volumes
from factorywager.stores.default_store import describe_fallback
from factorywager.stores.host_environment import match_host_environments
from harness.command_line import CommandLine
from harness.sources import trees

NOT_THE_LIBRARY = (
    *(f"addons/{name}/" for name in ("backup", "bench", "demo", "forwarding", "push", "sandbox/installs", "ui")),
    *("addons/diagnostics/checkup/", "addons/diagnostics/overview/", "cli/", "testing/"),
    "migration/importing/",  # only commands reach it
)
# made for a command line: `as_arguments`, and what git's and shells' hooks run; reports name the options they had
FOR_COMMAND_LINES = (
    "model/ref.py",
    "model/reference.py",
    "addons/scan/hook.py",
    "addons/scan/finding.py",
    "addons/scan/files.py",
    "project/exclusions.py",
)
# rules that only commands share
FOR_COMMAND_LINES += ("system/terminal/prompts.py", "migration/write_back.py")
FOR_COMMAND_LINES += ("migration/mcp/undoing.py", "running/standalone.py", "stores/team/other_branches.py")
FOR_COMMAND_LINES += ("addons/scan/document.py", "addons/scan/sealing.py")
FOR_COMMAND_LINES += ("project/deployment/pushed_lines.py",)
# what only `run` and `env-file` reach
FOR_COMMAND_LINES += ("running/changes.py",)
FOR_COMMAND_LINES += ("addons/broker/rejection.py", "running/child_environment.py", "running/resources.py")
FOR_COMMAND_LINES += ("system/supervision/descriptor_holder.py", "system/supervision/files.py")
FOR_COMMAND_LINES += ("addons/broker/brokered_run.py", "addons/sandbox/sandboxed_run.py", "running/options.py")
# parts of whole commands, and the names of other programs
FOR_COMMAND_LINES += (
    "project/dotenv/delivery/other_profiles.py",
    "project/dotenv/delivery/routing.py",
    "project/dotenv/delivery/stale.py",
    "project/dotenv/syntax/loaders.py",
    "project/team/copies.py",
)
FOR_COMMAND_LINES += ("addons/scan/installed_files.py", "addons/scan/proof.py", "addons/sync/merging.py")
FOR_COMMAND_LINES += (
    "running/exports/hooks.py",
    "running/exports/powershell_hook.py",
    "stores/aws/identity.py",
    "addons/leases/google.py",
    "contrib/keyring_command.py",
    "addons/sandbox/__init__.py",
    "addons/sandbox/private_network.py",
)


@pytest.fixture
def fallen_back(command: CommandLine) -> CommandLine:
    """A command line where no OS store answers."""
    command.show_fallback_notice()
    command.env |= {"DBUS_SESSION_BUS_ADDRESS": "unix:path=/nowhere"}
    return command


@pytest.mark.long
def test_vault_fallback_notice_is_shown_once_per_user(fallen_back: CommandLine) -> None:
    first = fallen_back.fw("set x", stdin="made-up")
    assert first.err.count("using the encrypted vault") == 1
    assert "FACTORYWAGER_STORE=vault hides this warning" in first.err
    for line, status in (("get x", 0), ("list", 0), ("set x", 0), ("get absent", 3)):
        assert "using the encrypted vault" not in fallen_back.fw(line, stdin="made-up", status=status).err
    elsewhere = str(fallen_back.directory / "elsewhere")
    assert "using the encrypted vault" in fallen_back.fw("list", env={"FACTORYWAGER_HOME": elsewhere}).err


@pytest.mark.parametrize("option", ["--json", "--quiet"])
def test_notice_suppressed_by_json_or_quiet_is_shown_later(option: str, fallen_back: CommandLine) -> None:
    assert "using the encrypted vault" not in fallen_back.fw("list", option).err
    assert "using the encrypted vault" in fallen_back.fw("list").err


def test_dry_run_does_not_mark_the_notice_as_seen(fallen_back: CommandLine) -> None:
    for _ in range(2):
        assert "using the encrypted vault" in fallen_back.fw("set x --dry-run", stdin="made-up").err
    assert list(Path(fallen_back.env["HOME"]).rglob("notices")) == []


def test_notice_repeats_if_its_marker_cannot_be_written(fallen_back: CommandLine) -> None:
    (Path(fallen_back.env["HOME"]) / ".local").write_text("a file")
    for _ in range(2):
        done = fallen_back.fw("list")
        assert "using the encrypted vault" in done.err


def test_notice_marker_is_stored_under_xdg_state_home(fallen_back: CommandLine) -> None:
    fallen_back.env["XDG_STATE_HOME"] = str(fallen_back.directory / "state")
    fallen_back.fw("list")
    (mark,) = (fallen_back.directory / "state/factorywager/notices").iterdir()
    assert mark.read_bytes() == b""


def test_library_fallback_warning_mentions_no_cli_option(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", "unix:path=/nowhere")
    from factorywager.blocking import Secrets

    with warnings.catch_warnings(record=True) as caught, Secrets("auto", interactive=False) as secrets:
        warnings.simplefilter("always")
        secrets.get("com.example", "x")
    (said,) = [str(each.message) for each in caught if each.category is FallbackWarning]
    assert "FACTORYWAGER_STORE=vault" in said
    assert not _bare_options(said)


@pytest.mark.long
def test_library_messages_mention_no_cli_option() -> None:
    sentences = [(name, text) for name, text in _said() if re.search("[a-z] [a-z]", text)]
    sentences = [(name, text) for name, text in sentences if "(?:" not in text]  # not a regular expression
    assert [f"{name}: {text!r}" for name, text in sentences if _bare_options(text)] == []


@pytest.mark.long
def test_every_keyword_argument_in_a_library_hint_maps_to_a_cli_option() -> None:
    """The command line would otherwise show the keyword argument unchanged."""
    named = {found for _, text in _said() if " (" in text for found in re.findall(r" \(([a-z_]+)=[^()]*\)", text)}
    assert {"force", "timeout", "without"} <= named
    assert named <= {spelling.partition("=")[0] for spelling in HINT_OPTIONS}


@cache
def _said() -> list[tuple[str, str]]:
    """What stands in quotes in the library's modules."""
    names = trees()
    ours = [
        name
        for name in names
        if not name.startswith(NOT_THE_LIBRARY) and "/commands/" not in name and name not in FOR_COMMAND_LINES
    ]
    return [(name, text) for name in ours for text in _texts(names[name])]


def _texts(tree: ast.Module) -> Iterator[str]:
    """What stands in quotes in a module, without its docstrings."""
    documented = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
    bodies = [node.body for node in ast.walk(tree) if isinstance(node, documented)]
    bodies += [node.body for node in ast.walk(tree) if isinstance(node, (ast.If, ast.Try))]
    left_out = {id(each.value) for body in bodies for each in body if isinstance(each, ast.Expr)}
    left_out |= {id(each) for node in ast.walk(tree) if isinstance(node, ast.JoinedStr) for each in node.values}
    for node in ast.walk(tree):
        if id(node) in left_out:
            continue
        if isinstance(node, ast.JoinedStr):
            yield "".join(str(each.value) if isinstance(each, ast.Constant) else "…" for each in node.values)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.value


def _bare_options(text: str) -> list[str]:
    """The command line's own options, outside of a whole command in backticks, and not another program's."""
    text = re.sub(r"`[^`]*`|(?:factorywager|\bfw|pip|flatpak|set) .*", "", text)
    return [word for word in re.findall(r"(?<!\w)--[a-z-]+", text) if word in _own()]


@cache
def _own() -> frozenset[str]:
    commands = [registry.load(name).Options for name in registry.NAMES]
    return frozenset(flag for options in (CommonOptions, *commands) for field in options.FIELDS for flag in field.flags)


def test_rewrite_as_options_turns_library_hints_into_cli_options() -> None:
    assert rewrite_as_options("use the vault (FACTORYWAGER_STORE=vault)") == "use the vault (--store vault)"
    assert rewrite_as_options("wait (timeout=), or go on (force=True)") == "wait (--timeout), or go on (--force)"
    assert rewrite_as_options("leave it out (without='A B')") == "leave it out (--except 'A B')"
    assert rewrite_as_options("keep them (treatment=keep)") == "keep them (--keep)"
    assert set(HINT_OPTIONS.values()) <= _own()


def test_cli_shows_a_library_hint_with_the_store_option_instead_of_an_env_variable(command: CommandLine) -> None:
    done = command.fw("set x --store secret-service --expires 1d", stdin="made-up", status=10)
    assert "(FACTORYWAGER" not in done.err
    assert "(--store vault)" in done.err


@pytest.mark.parametrize("store", ["secret-service", "vault"])
def test_doctor_suggests_the_store_option_instead_of_the_environment_variable(store: str, command: CommandLine) -> None:
    nowhere = {"DBUS_SESSION_BUS_ADDRESS": "unix:path=/nowhere/bus", "FACTORYWAGER_STORE": ""}
    said = command.fw("doctor --all --store", store, env=nowhere, status=0 if store == "vault" else 10).text
    assert "(FACTORYWAGER_STORE" not in said
    assert "(--store vault)" in said


@pytest.mark.linux("containers")
@pytest.mark.parametrize(
    ("variables", "mounts", "is_at_risk"),
    [
        ({}, "", False),
        ({"WSL_DISTRO_NAME": "Debian", "SSH_TTY": "/dev/pts/0"}, "", False),
        ({"container": "podman"}, "", True),
        ({"container": "podman"}, "b /data ext4 rw\n", False),
    ],
    ids=["laptop", "wsl", "container", "volume"],
)
def test_the_fallback_warning_is_short_and_names_a_volume_only_if_the_vault_needs_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variables: dict[str, str], mounts: str, is_at_risk: bool
) -> None:
    hosts = match_host_environments(variables, lambda path: None)
    monkeypatch.setattr(container_volumes, "detect_host_environments", lambda: hosts)
    (tmp_path / "mounts").write_text(f"a / overlay rw\n{mounts}")
    monkeypatch.setattr(container_volumes, "_MOUNTS", tmp_path / "mounts")

    text = describe_fallback("no D-Bus session bus found", Settings({"flag": {"home": "/data/vault"}}))
    assert "/data/vault" in text
    assert "FACTORYWAGER_STORE=vault" in text
    assert ("container" in text) == is_at_risk
    assert len(text.split()) <= 30
