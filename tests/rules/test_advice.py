"""Advice works when it is followed.

Each case creates an everyday problem, runs the command that reports it, and pastes the `fw` command from that report
into the same shell. Then the report must no longer show the problem, and `fw run` must deliver the expected values.
"""

import json
import re
import shlex
import shutil
import sys
from typing import NamedTuple

import pytest

from addons.rotation.offboarding import answer
from factorywager.errors import ConflictError, InteractionNotAllowedError, InteractionRequiredError
from harness.loaders import require_compose
from harness.parts import require_package

from .situations import make_value, write_project
from .user import User, parse_environment

NEW, OTHER, MATES = make_value("new"), make_value("other"), make_value("a teammate's")
TOKEN, LIVE, WEB = make_value("token"), make_value("live"), make_value("web")
FILES = {
    ".gitignore": ".env*\n",
    "requirements.txt": "python-dotenv\n",
    "app.py": "from dotenv import load_dotenv\nload_dotenv()\n",
    ".env": f"API_TOKEN={TOKEN}\nPORT=3000\n",
    ".env.production": f"API_TOKEN={LIVE}\n",
    "apps/web/requirements.txt": "python-dotenv\n",
    "apps/web/app.py": "from dotenv import load_dotenv\nload_dotenv()\n",
    "apps/web/.env": f"WEB_SECRET={WEB}\n",
}
ROTATED = "a new random value"
COMMAND = re.compile(r"`((?:cd \S+ && )?fw (?!run`)[^`]+)`|: +((?:cd \S+ && )?fw .+)")


class Case(NamedTuple):
    """A problem and its outcome.

    Attributes:
        steps: shell-like lines that cause it; see `Shell.run_line`.
        report: the command that reports it.
        problem: text of the report that must be gone afterwards; the advice is the first command after it.
        values: what `run` delivers afterwards, by ``VARIABLE``, ``VARIABLE production`` or ``VARIABLE apps/web``.
        typed: what the user enters for the advised command.
        recheck: the command that must no longer report the problem, if it is not ``report``; ``None`` for none.
        after: the text that must be gone from its output, if it is not ``problem``.
        advice: how the advised command starts, if that matters.
        is_exact: whether it has ``--service``, because no variable leads to the entry.
        commands: how many commands the advice has.
    """

    steps: list[str]
    report: str
    problem: str
    values: dict[str, str | None] = {}  # noqa: RUF012
    typed: str = NEW
    recheck: str | None = ""
    after: str = ""
    advice: str = ""
    is_exact: bool = False
    commands: int = 1


def set_value(arguments, value=OTHER):
    return f"fw set {arguments} <<< {value}"


def declare(line, manifest="factorywager.toml"):
    return f"sed -i '/^\\[secrets\\]/a {line}' {manifest}"


def leak(value):
    return [f"echo {value} > notes.txt; git add notes.txt; git commit -qm Notes"]


def add_keys(keys):
    return f"sed -i 's/^API_TOKEN = {{/&{keys}, /; s/, }}/ }}/' factorywager.toml"


def add_command_source(manifest="factorywager.toml"):
    table = f'[sources.tool]\nkind = "command"\ncommand = ["echo", "{NEW}"]'
    return [f"echo '{table}' >> {manifest}", declare('FROM_TOOL = { chain = ["tool"] }', manifest)]


PRODUCTION = "export FACTORYWAGER_PROFILE=production"
DELETE_BOTH = ["fw delete API_TOKEN", "fw delete API_TOKEN --profile production"]
DELETE_IN_APP = ["cd apps/web && fw delete WEB_SECRET", "cd ../.."]
ONLY_DEFAULT = {"API_TOKEN": NEW, "API_TOKEN production": LIVE}
ONLY_PRODUCTION = {"API_TOKEN": TOKEN, "API_TOKEN production": NEW}
IN_APP = {"WEB_SECRET apps/web": NEW}
MATE_SETS = f"mate {set_value('API_TOKEN --store team', MATES)}"
MATE_SETS_PRODUCTION = f"mate {set_value('API_TOKEN --store team --profile production', MATES)}"

# CI draws its cases from the first table of each pair; the others are `long`.
ALONE = {
    "missing": Case(["fw delete API_TOKEN"], "fw run -- true", "is missing", {"API_TOKEN": NEW}),
    "missing in a profile": Case(
        DELETE_BOTH, "fw status --profile production", "Missing: API_TOKEN", {"API_TOKEN production": NEW}
    ),
    "missing beside the shell's profile": Case(
        ["fw delete API_TOKEN", PRODUCTION], "fw run --profile default -- true", "is missing", {"API_TOKEN": NEW}
    ),
    "missing in an app": Case(DELETE_IN_APP, "fw check", "is missing", IN_APP),
    "missing in the named store": Case(
        ["fw delete API_TOKEN", "export FACTORYWAGER_STORE=memory"], "fw run --store vault -- true", "is missing"
    ),
    "invalid": Case(
        [add_keys('type = "int"')], "fw check", "1 problem found", {"API_TOKEN": "4"}, typed="4", after="must be"
    ),
    "still required": Case(
        ["cd apps/web"], "fw delete WEB_SECRET", "still requires", recheck="fw run -- true", after="is missing"
    ),
    "undeclared, with a value left": Case(
        [set_value("SMTP_KEY --profile production")],
        "fw project remove SMTP_KEY",
        "A value remains",
        recheck="fw list --all",
        after="smtp",
    ),
    "committed, of a profile": Case(leak(LIVE), "fw scan .", "may have leaked", ONLY_PRODUCTION),
    "committed, of an app": Case(leak(WEB), "fw scan .", "may have leaked", IN_APP),
    "leaked and replaced": Case(
        [f"fw rotate API_TOKEN --leaked --profile production <<< {NEW}"], "fw status", "previous version leaked"
    ),
    "due": Case(
        [add_keys('on_leak = "due", rotate = { driver = "generated" }'), *leak(LIVE)],
        "fw scan . --profile production",
        "is now due",
        {"API_TOKEN production": ROTATED},
    ),
    "expired": Case(["expire"], "fw run --profile production -- true", "expired on", {"API_TOKEN production": NEW}),
    "hidden by an empty line": Case(["echo API_TOKEN= > .env"], "fw check", "is empty in", {"API_TOKEN": TOKEN}),
    "plaintext left": Case([f"echo SMTP_PASSWORD={NEW} >> .env"], "fw status", "in plaintext", {"SMTP_PASSWORD": NEW}),
    "not allowed in an app": Case(
        add_command_source("apps/web/factorywager.toml"), "fw check", "FROM_TOOL", {"FROM_TOOL apps/web": NEW}
    ),
    "interrupted import": Case(["interrupt"], "fw doctor", "interrupted", {"SMTP_PASSWORD": NEW}),
}
MORE_ALONE = {
    "missing in a profile, by check": Case(
        DELETE_BOTH, "fw check --profile production", "API_TOKEN is missing", {"API_TOKEN production": NEW}
    ),
    "missing in an app, by run": Case(DELETE_IN_APP, "fw run -- true", "no value for", IN_APP),
    "optional and not set": Case(
        [declare("SMTP_KEY = { required = false }")],
        "fw get SMTP_KEY --profile production",
        "is not set",
        {"SMTP_KEY production": NEW, "SMTP_KEY": None},
    ),
    "already set": Case([], "fw setup API_TOKEN --profile production", "already set", ONLY_PRODUCTION, recheck=None),
    "still inherited": Case(
        ["export FACTORYWAGER_PROFILE=default,production"],
        "fw delete API_TOKEN",
        "still has a value",
        recheck="fw list --all",
        after="api",
    ),
    "committed": Case(leak(TOKEN), "fw scan .", "may have leaked", ONLY_DEFAULT),
    "committed, beside the shell's profile": Case(
        [*leak(TOKEN), PRODUCTION], "fw scan .", "may have leaked", ONLY_DEFAULT
    ),
    "committed, beside the shell's service": Case(
        [*leak(LIVE), "export FACTORYWAGER_SERVICE=local.shop"],
        "fw scan .",
        "may have leaked",
        ONLY_PRODUCTION,
        is_exact=True,
    ),
    "committed, and an app has its own value": Case(
        [
            *leak(TOKEN),
            declare("API_TOKEN = {}", "apps/web/factorywager.toml"),
            f"cd apps/web && {set_value('API_TOKEN')}",
        ],
        "fw scan ../..",
        "may have leaked",
        {"API_TOKEN apps/web": OTHER},
    ),
    "leaked": Case(
        [add_keys('on_leak = "due"'), *leak(TOKEN), "fw scan . || true"],
        "fw status",
        "leaked leaked on",
        ONLY_DEFAULT,
    ),
    "no driver": Case(
        [],
        "fw rotate API_TOKEN --profile production",
        "don't know",
        {"API_TOKEN production": ROTATED, "API_TOKEN": TOKEN},
        recheck=None,
    ),
    "nothing to revoke": Case(
        [], "fw secret revoke API_TOKEN --profile production", "no previous values", ONLY_PRODUCTION
    ),
    "only in development, so not rotated": Case(
        ["fw delete API_TOKEN --profile production"],
        "fw rotate API_TOKEN --profile production --dry-run",
        "no secret named",
        ONLY_PRODUCTION,
    ),
    "old value in another profile": Case(
        [set_value("API_TOKEN --profile production", TOKEN), "export EDITOR=tee"],
        "fw rotate API_TOKEN --driver generated --dry-run",
        "also contains",
        ONLY_PRODUCTION,
    ),
    "plaintext left in an app": Case(
        [f"echo SMTP_PASSWORD={NEW} >> apps/web/.env"], "fw check", "in plaintext", {"SMTP_PASSWORD apps/web": NEW}
    ),
    "not allowed": Case(add_command_source(), "fw run -- true", "FROM_TOOL", {"FROM_TOOL": NEW}),
    "not allowed in a profile": Case(
        [*add_command_source(), "fw allow"],
        "fw run --profile production -- true",
        "FROM_TOOL",
        {"FROM_TOOL production": NEW},
    ),
    "not allowed in a command's profile": Case(
        ["""echo '[commands.hi]\nrun = ["true"]\nprofile = "production"' >> factorywager.toml""", "fw allow"],
        "fw run @hi",
        "(profile production): this project is not trusted yet",
    ),
    "an app's, deleted at the root in a dry run": Case(
        [], "fw delete WEB_SECRET --dry-run", "belongs to apps/web", {"WEB_SECRET apps/web": WEB}, recheck=None
    ),
    "an app's, explained at the root": Case([], "fw project explain WEB_SECRET", "belongs to apps/web", recheck=None),
    "leaked, and no value entered": Case(
        [],
        "fw rotate API_TOKEN --leaked --profile production",
        "the value is empty",
        {"API_TOKEN production": ROTATED, "API_TOKEN": TOKEN},
        recheck=None,
        advice="fw rotate API_TOKEN --leaked --driver generated",
    ),
    "two spellings": Case(["duplicate"], "fw doctor", "has both", {"API_TOKEN": TOKEN}, is_exact=True),
}
IN_TEAM = {
    "outdated copy in a profile": Case([MATE_SETS_PRODUCTION], "fw status", "is outdated"),
    "outdated copy in an app": Case(
        [f"mate cd apps/web && {set_value('WEB_SECRET --store team')}"], "fw status", "is outdated"
    ),
    "outdated and protected": Case(["protect", MATE_SETS], "fw status", "is outdated", {"API_TOKEN": MATES}),
    "changed on both sides": Case(
        [set_value("API_TOKEN"), MATE_SETS], "fw check", "differs from", {"API_TOKEN": MATES}
    ),
    "deleted here": Case(
        ["cd apps/web"],
        "fw delete WEB_SECRET --undeclare",
        "still has",
        recheck="fw list --store team --all",
        after="web",
        advice="fw delete web-secret --service local.shop.apps.web --store team",
        is_exact=True,
    ),
    "deleted by the team": Case(
        ["mate fw delete API_TOKEN --store team --profile production", "fw allow --profile production"],
        "fw team pull --profile production",
        "the team does not have it",
    ),
    "member removed, in a profile": Case(
        ["fw team remove mate"],
        "fw status",
        "API_TOKEN (production) leaked a removed",
        {"API_TOKEN": ROTATED, "API_TOKEN production": ROTATED},
        advice="fw rotate --exposed",
    ),
    "leaked in the team file": Case(
        [f"fw rotate API_TOKEN --leaked --store team <<< {NEW}"],
        "fw secret revoke API_TOKEN",
        "may still be valid",
        recheck="fw status",
        after="leaked",
    ),
}
MORE_IN_TEAM = {
    "outdated copy": Case([MATE_SETS], "fw status", "is outdated", {"API_TOKEN": MATES}),
    "outdated copy beside the shell's profile": Case(
        [MATE_SETS, PRODUCTION], "fw status --profile default", "is outdated"
    ),
    "changed here": Case([], set_value("API_TOKEN", NEW), "still has a different", {"API_TOKEN": NEW}),
    "changed and protected": Case(
        ["protect"],
        set_value("API_TOKEN", NEW),
        "still has a different",
        {"API_TOKEN": NEW},
        recheck="fw check",
        after="differs",
        commands=2,
    ),
    "push in conflict": Case(
        [set_value("API_TOKEN", NEW), MATE_SETS], "fw team push API_TOKEN", "conflicts", {"API_TOKEN": NEW}
    ),
    "not shared yet": Case(
        [], set_value("SMTP_KEY", NEW), "teammates lack", recheck="mate fw run -- true", after="missing"
    ),
    "deleted here, and still declared": Case(
        ["cd apps/web"],
        "fw delete WEB_SECRET",
        "still has",
        recheck="fw list --store team --all",
        after="web",
        advice="fw delete WEB_SECRET --store team",
    ),
    "deleted here, and never pushed": Case(
        [set_value("SMTP_KEY"), "fw secret copy SMTP_KEY --to-store team"],
        "fw delete SMTP_KEY",
        "still has",
        recheck="fw list --store team --all",
        after="smtp",
        advice="fw delete SMTP_KEY --store team",
    ),
    "deleted here, and changed by the team": Case(
        [MATE_SETS_PRODUCTION],
        "fw delete API_TOKEN --profile production",
        "still has a value in the team file",
        recheck="fw list --store team --all",
        after="production",
    ),
    "deleted from the team file": Case(
        [],
        "fw delete API_TOKEN --store team --profile production",
        "still has API_TOKEN",
        {"API_TOKEN default,production": TOKEN},
        recheck=None,
        advice="fw delete API_TOKEN --profile production",
    ),
    "member removed, in an app": Case(
        ["fw team remove mate"],
        "fw status",
        "WEB_SECRET (apps/web) leaked a removed",
        {"WEB_SECRET apps/web": ROTATED},
    ),
    "member removed, and an own value": Case(
        [set_value("API_TOKEN"), "fw team remove mate"],
        "fw status",
        "API_TOKEN leaked a removed",
        {"API_TOKEN": OTHER},
    ),
    "member removed, and an inherited own value": Case(
        ["fw delete API_TOKEN --profile production", "fw team remove mate"],
        "fw status",
        "API_TOKEN (production) leaked a removed",
        {"API_TOKEN production": ROTATED},
    ),
    "leaked in the team file, by status": Case(
        [f"fw rotate API_TOKEN --leaked --store team <<< {NEW}"], "fw status", "previous version leaked"
    ),
}

# Steps that no command line takes: each is a Python program.
PROGRAMS = {
    "duplicate": f"""
from factorywager.blocking import Secrets
Secrets().set("local.shop", "API_TOKEN", "{OTHER}")
""",
    "expire": f"""
from datetime import UTC, datetime
from factorywager.blocking import Secrets
Secrets().set("local.shop/production", "api-token", "{LIVE}", expires=datetime(2020, 1, 1, tzinfo=UTC))
""",
    "interrupt": f"""
import os
from factorywager.cli.main import main
from factorywager.migration.undo import Progress
print("SMTP_PASSWORD={NEW}", file=open(".env", "a"), flush=True)
create = Progress.__new__
Progress.__new__ = lambda cls, what, *rest: os._exit(0) if what == "verifying values" else create(cls, what, *rest)
main(["import", ".env"])
""",
}


class Shell:
    """A user's shell: it keeps its folder and its variables between lines."""

    def __init__(self, folder):
        self.user = User(folder / "ada")
        self.mate = User(folder / "mate")
        self.root = self.user.directory = self.mate.directory = folder / "ada" / "shop"

    def run_line(self, line, stdin=""):
        """Run ``fw …`` with an optional ``<<< INPUT``, ``mate fw …``, ``cd``, ``export``, or any line of bash."""
        user = self.mate if line.startswith("mate ") else self.user
        line, _, given = line.removeprefix("mate ").partition(" <<< ")
        if line.startswith("cd "):
            folder, _, line = line.removeprefix("cd ").partition(" && ")
            user.directory = (user.directory / folder).resolve()
        if line == "protect":
            user.prepare_protection()
            user.fw("protect API_TOKEN --profile default")
        elif line in PROGRAMS:
            return user.start("python", "-c", PROGRAMS[line])
        elif line.startswith("export "):
            name, _, value = line.removeprefix("export ").partition("=")
            user.env[name] = value
        elif line.startswith("fw "):
            # As in a shell, a line may fail. `require_success` and `paste_command` check the status.
            return user.fw(*shlex.split(line)[1:], stdin=given or stdin, status=None)
        elif line:
            return user.start("bash", "-ec", line)
        return None

    def require_success(self, line, stdin=""):
        done = self.run_line(line.removesuffix(" || true"), stdin)
        if done is not None and not line.endswith(" || true"):
            assert done.status == 0, f"`{line}` exited with {done.status}:\n{done.output}"

    def read_output(self, line):
        return self.run_line(line).output

    def read_delivered(self, variable, place=""):
        self.user.directory = self.root / place if "/" in place else self.root
        profile = "default" if "/" in place else place or "default"
        only = "" if profile == "default" else f"--only {variable}"  # the web app has no secret for production
        return parse_environment(self.user.fw(f"run --profile {profile} {only} -- env -0").text).get(variable)


@pytest.fixture(scope="module")
def snapshots(tmp_path_factory):
    """The folder in which every case runs, with copies of its two first states beside it. Records depend on paths."""
    folder = tmp_path_factory.mktemp("advice") / "home"
    shell = Shell(folder)
    write_project(shell.user, shell.root, FILES)
    shell.require_success("fw import .env .env.production apps/web/.env")
    shell.require_success("git add -A; git commit -qm Import")
    shutil.copytree(folder, folder.with_name("alone"), symlinks=True)
    (folder / "mate.pub").write_text(shell.mate.fw("team key").text)
    for line in (
        "fw team init ada",
        f"fw team add mate {folder}/mate.pub",
        "fw team push API_TOKEN",
        "fw team push API_TOKEN --profile production",
        "git add -A; git commit -qm Share",
        "cd apps/web && fw team push WEB_SECRET",
        "git commit -qam 'Share more'",
    ):
        shell.require_success(line)
    shutil.copytree(folder, folder.with_name("team"), symlinks=True)
    return folder


def open_shell(folder, state):
    shutil.rmtree(folder)
    shutil.copytree(folder.with_name(state), folder, symlinks=True)
    return Shell(folder)


def find_commands(report, start=0):
    return [found[1] or found[2] for found in COMMAND.finditer(report, start)]


def paste_command(shell, command, typed):
    """Run an advised command. If it has a question for a terminal, run the form that it advises for scripts."""
    if command == "fw rotate --exposed":  # a checklist of all three secrets
        generating = [("[g]enerate", "g"), ("[y/N]", "y")]
        status, screen = answer(shell.user, "rotate --exposed", *generating * 3, ("Revoke the", "y"))
        assert status == 0, screen
        return
    folder = shell.user.directory
    done = shell.run_line(command, typed)
    if done.status == InteractionRequiredError.exit_status or done.status == InteractionNotAllowedError.exit_status:
        done = shell.run_line(find_commands(done.err)[-1], typed)
    assert done.status == 0, f"`{command}` exited with {done.status}:\n{done.err}"
    shell.user.directory = folder


def read_report(shell, line):
    """A command's output, without the padding of its tables."""
    return re.sub(" +", " ", shell.read_output(line))


def follow_advice(shell, case):
    for step in case.steps:
        shell.require_success(step)
    report = read_report(shell, case.report)
    print(report)
    assert case.problem in report
    commands = find_commands(report, report.index(case.problem))[: case.commands]
    assert len(commands) == case.commands
    assert commands[0].startswith(case.advice)
    for command in commands:
        assert ("--service" in command) == case.is_exact
        paste_command(shell, command, case.typed)
    if case.recheck is not None:
        assert (case.after or case.problem).lower() not in read_report(shell, case.recheck or case.report).lower()
    shell.user.env.pop("FACTORYWAGER_SERVICE", None)
    for place, expected in case.values.items():
        delivered = shell.read_delivered(*place.split())
        assert delivered not in (None, TOKEN, LIVE, WEB) if expected == ROTATED else delivered == expected, place


def list_cases(in_ci, in_full):
    marked = [(in_ci, [pytest.mark.long, pytest.mark.smoke]), (in_full, [pytest.mark.long])]
    return [pytest.param(case, id=name, marks=mark) for table, mark in marked for name, case in table.items()]


@pytest.mark.sampled(6)
@pytest.mark.parametrize("case", list_cases(ALONE, MORE_ALONE))
def test_following_a_commands_printed_hint_fixes_the_reported_problem(snapshots, case):
    follow_advice(open_shell(snapshots, "alone"), case)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("case", list_cases(IN_TEAM, MORE_IN_TEAM))
def test_following_a_commands_printed_hint_fixes_the_reported_problem_in_a_team(snapshots, case):
    follow_advice(open_shell(snapshots, "team"), case)


@pytest.mark.long
def test_an_error_mentions_an_unreadable_entry_only_once(snapshots):
    shell = open_shell(snapshots, "team")
    stranger = User(snapshots / "stranger")
    stranger.directory = shell.root
    assert stranger.fw("get API_TOKEN", status=3).err.count("local.shop/api-token") == 1


@pytest.mark.long
@pytest.mark.parametrize("inherits", [True, False])
def test_check_at_a_monorepo_root_prints_manifest_lines_that_enable_an_apps_profile(snapshots, inherits):
    shell = open_shell(snapshots, "alone")
    shell.require_success(f"echo WEB_SECRET={NEW} > apps/web/.env.staging")
    root_manifest = (shell.root / "factorywager.toml").read_text()
    shell.require_success("fw import apps/web/.env.staging")
    (shell.root / "factorywager.toml").write_text(root_manifest)  # 1.8.5 declared the profile only in the app
    if not inherits:
        shell.require_success("sed -i /^inherits/d apps/web/factorywager.toml")
    report = shell.read_output("fw check --profile staging")
    assert "defined only in apps/web" in report
    lines = re.findall("`(.+?)`", report)
    assert len(lines) == (2 if inherits else 1)
    with (shell.root / "factorywager.toml").open("a") as manifest:
        print(*lines, sep="\n", file=manifest)
    if inherits:
        delivered = parse_environment(shell.user.fw("run --profile default,staging -- env -0").text).values()
        assert NEW in delivered
        assert TOKEN in delivered
        assert WEB not in delivered


@pytest.mark.long
def test_hint_to_rerun_a_command_in_an_apps_folder_omits_a_password_from_the_arguments(snapshots):
    shell = open_shell(snapshots, "alone")
    report = shell.read_output("fw export --only WEB_SECRET --reason https://ada:hunter2@example.com")
    assert "belongs to apps/web; run this command there" in report
    assert "hunter2" not in report


@pytest.mark.long
def test_set_at_a_monorepo_root_suggests_the_apps_folder_for_an_apps_variable(snapshots):
    shell = open_shell(snapshots, "alone")
    done = shell.run_line("fw set WEB_SECRET")  # fails when it reads the empty value
    assert "`cd apps/web && fw set WEB_SECRET`" in done.err
    assert shell.read_output(set_value("WEB_SECRET")).count("is declared separately") == 1
    shell.require_success(find_commands(done.err)[0], NEW)
    assert shell.user.fw("get WEB_SECRET").text.strip() == NEW


@pytest.mark.long
def test_team_push_reports_an_app_that_is_not_allowed(snapshots):
    shell = open_shell(snapshots, "team")
    shell.require_success("fw allow")
    shell.require_success(f"cd apps/web && {set_value('WEB_SECRET')}")
    with (shell.root / "apps/web/factorywager.toml").open("a") as manifest:
        manifest.write("[secrets.EXTRA]\nrequired = false\n")
    report = shell.read_output("fw team push --yes")
    assert "apps/web" in report
    assert "review the manifest, then run `fw allow`" in report
    shell.require_success("fw allow")
    shell.require_success("fw team push --yes")


@pytest.mark.long
def test_the_audit_log_names_commands_as_help_does(snapshots):
    shell = open_shell(snapshots, "alone")
    for line in ("fw audit on", "fw secret history API_TOKEN", "fw delete API_TOKEN"):
        shell.require_success(line)
    shown = shell.read_output("fw audit show")
    assert " secret history" in shown
    assert "(the vault's key)" in shown
    assert '"history"' in shell.read_output("fw audit show --json")


SETTINGS = {".env": f"API_TOKEN={TOKEN}\nDEBUG=true\n", ".env.production": f"API_TOKEN={LIVE}\nDEBUG=false\n"}


def import_project(folder, files):
    shell = Shell(folder)
    write_project(shell.user, shell.root, files)
    shell.require_success(f"fw import {' '.join(name for name in ('.env', '.env.production') if name in files)}")
    return shell


def read_refusal(shell, line):
    return " ".join(shell.user.fw(*shlex.split(line), status=ConflictError.exit_status).err.split())


def read_silently(shell, line):
    done = shell.user.fw(*shlex.split(line))
    assert "warning" not in done.err
    return done.text


@pytest.mark.long
@pytest.mark.parametrize("has_plain_dotenv", [pytest.param(False, marks=pytest.mark.smoke), True])
def test_a_container_gets_the_profiles_setting_without_an_edit(tmp_path, has_plain_dotenv):
    compose = require_compose()
    files = {**SETTINGS, "compose.yaml": "services:\n  app:\n    image: app\n    env_file: .env\n"}
    if has_plain_dotenv:
        files["package.json"] = '{"dependencies": {"dotenv": "17"}}'
    shell = import_project(tmp_path, files)
    shell.require_success(f"fw run --profile production -- {compose} config")  # which may make a line yield

    for profile, token, debug in (("production", LIVE, "false"), ("default", TOKEN, "true")):
        text = read_silently(shell, f"run --profile {profile} -- {compose} config --format json")
        assert json.loads(text)["services"]["app"]["environment"] == {"API_TOKEN": token, "DEBUG": debug}


@pytest.mark.long
@pytest.mark.parametrize(
    ("code", "advice", "fixed"),
    [
        ("load_dotenv(override=True)\nfrom os import environ as config", None, None),
        ("config = dotenv_values()", None, None),
        ("load_dotenv(override=True)\nfrom os import environ as config", "remove the `override`", "load_dotenv()"),
        (
            "config = dotenv_values()",
            "use `{**dotenv_values(), **os.environ}`",
            "config = {**dotenv_values(), **os.environ}",
        ),
    ],
)
def test_a_refused_python_app_gets_the_profiles_setting_after_the_advised_edit(tmp_path, code, advice, fixed):
    require_package("dotenv")
    app = f"import os\nfrom dotenv import *\n{code}\nprint(config['API_TOKEN'], config['DEBUG'])\n"
    # Plain dotenv would not expand a default in .env.
    others = (
        {"a.js": 'require("dotenv").config()', "package.json": '{"dependencies": {"dotenv": "17"}}'} if advice else {}
    )
    shell = import_project(tmp_path, {**SETTINGS, **others, "requirements.txt": "python-dotenv\n", "app.py": app})
    shell.require_success("git add -f .env; git commit -qm Track")  # so that no line yields by itself
    start = f"-- {sys.executable} app.py"
    hint = read_refusal(shell, f"run --profile production {start}")

    if advice:
        assert "in app.py would get DEBUG" in hint
        assert advice in hint
        (shell.root / "app.py").write_text(app.replace(code.splitlines()[0], fixed))
        ((old, new),) = re.findall(r'replace ("\S+") with ("\S+") in factorywager.toml', hint)
        shell.require_success(f"sed -i 's/{old}/{new}/' factorywager.toml")
    else:
        assert "NAME=${NAME:-VALUE}" in hint
        shell.require_success("sed -i 's/^DEBUG=true/DEBUG=${DEBUG:-true}/' .env")
    assert read_silently(shell, f"run --profile production {start}") == f"{LIVE} false\n"
    assert read_silently(shell, f"run {start}") == f"{TOKEN} true\n"


@pytest.mark.long
def test_each_way_past_a_refused_dotenv_cli_gives_the_whole_value_or_none(tmp_path):
    from migration.frameworks.packages import Needs, build_environment, install_modules  # needs the `test` extra

    package = '{"scripts": {"db": "dotenv -- knex"}, "devDependencies": {"dotenv-cli": "11"}}'
    shell = import_project(tmp_path, {".env": SETTINGS[".env"], "package.json": package})
    needs = Needs(node=("dotenv-cli",))
    (tmp_path / "dotenv").symlink_to(install_modules(needs) / "dotenv-cli/cli.js")  # dotenv has that name too
    shell.user.env["PATH"] = f"{tmp_path}:{build_environment(needs)['PATH']}"
    shell.require_success(set_value("API_TOKEN", "Zk39$xQp7"))
    start = "run -- dotenv -- printenv API_TOKEN"
    hint = read_refusal(shell, start)

    assert "`--no-expand`" in hint
    assert read_silently(shell, "run -- dotenv --no-expand -- printenv API_TOKEN") == "Zk39$xQp7\n"
    assert "`--except API_TOKEN`" in hint
    assert read_silently(shell, "run --except API_TOKEN -- dotenv -- printenv DEBUG") == "true\n"
    paste_command(shell, find_commands(hint)[0], NEW)
    assert read_silently(shell, start) == f"{NEW}\n"


@pytest.mark.long
def test_a_refused_honcho_passes_the_secret_on_without_the_named_line(tmp_path):
    from migration.frameworks.packages import Needs, build_environment  # needs the `test` extra

    shell = import_project(
        tmp_path,
        {
            ".env": SETTINGS[".env"],
            ".env.test": "API_TOKEN=test\n",
            "Procfile": "web: true\n",
            "Gemfile": 'gem "foreman"\n',
        },
    )
    (shell.root / "requirements.txt").write_text("honcho\n")
    shell.user.env["PATH"] = build_environment(Needs(python=("honcho",)))["PATH"]
    start = "run -- honcho run printenv API_TOKEN"
    (number,) = re.findall(r"delete the line \.env:(\d+)", read_refusal(shell, start))
    shell.require_success(f"sed -i {number}d .env")
    assert shell.user.fw(*shlex.split(start)).text == f"{TOKEN}\n"


@pytest.mark.long
def test_a_refused_honcho_gets_each_profiles_secret_after_the_advised_steps(tmp_path):
    from migration.frameworks.packages import Needs, build_environment  # needs the `test` extra

    files = {".env": f"API_TOKEN={TOKEN}\nDB_PASSWORD={OTHER}\n", ".env.test": "API_TOKEN=test\n"}
    shell = Shell(tmp_path)
    write_project(shell.user, shell.root, {**files, ".env.staging": f"API_TOKEN={LIVE}\nDB_PASSWORD={NEW}\n"})
    (shell.root / "requirements.txt").write_text("honcho\n")
    shell.user.fw("import .env .env.staging", status=20)
    shell.user.env["PATH"] = build_environment(Needs(python=("honcho",)))["PATH"]
    start = "-- honcho run printenv API_TOKEN"
    hint = read_refusal(shell, f"run --profile staging {start}")
    ((number, command),) = re.findall(r"value of \.env:(\d+) with `fw (.+?)`", hint)
    shell.user.fw(command, stdin=TOKEN)
    shell.require_success(f"sed -i {number}d .env")
    assert read_silently(shell, f"run --profile staging {start}") == f"{LIVE}\n"
    assert shell.user.fw(f"run {start}").text == f"{TOKEN}\n"
