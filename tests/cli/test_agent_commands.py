"""Which commands work under `fw agent run`, and that those show no value."""

import re
import shlex

import pytest

from factorywager.addons.integrations.registry import AGENTS
from factorywager.cli.command_guards import ALLOWED_COMMANDS, check_command_allowed
from factorywager.cli.options import CommonOptions
from factorywager.cli.reader import parse_options, split_command_line
from factorywager.cli.registry import SPELLINGS, load
from factorywager.errors import AccessDeniedError
from factorywager.model.settings import BROKER_ENV
from harness.backups import PUBLIC
from rules.situations import make_value
from rules.user import User

from . import well_used

# The other half of `ALLOWED_COMMANDS`. A new command or option belongs in one of the two.
DISABLED_COMMANDS = {
    # They reveal values.
    *("get", "get-db", "get-token", "otp", "edit", "ui", "export", "store export", "env-file", "inject"),
    # They copy values to another host, store or key.
    *("ssh", "forward", "push", "team push", "vault backup", "vault rekey"),
    *("store sync", "sync apply", "sync watch", "sync undo"),
    # They decide who has access, or weaken a guard.
    *("allow", "rule add", "rule remove", "project remove", "team add", "team remove", "team restrict", "team trust"),
    *("vault unlock", "audit off", "audit prune"),
}
DISABLED_OPTIONS = {
    "set": "--copy --clear --internal --show",
    "list": "--show",
    "delete": "--internal --undeclare",
    "copy": "--store --to-store",
    "rename": "--store --to-store",
    "generate-jwt": "--show",
    "protect": "--yes NAME --project --undo --add-key --rekey --passphrase-file --sheet",
    "rotate": "--with --at --exposed",
    "revoke": "--at",
    "import": "--undo",
    "migrate": "--undo",
    "adopt": "--store",
    "integrate": "--undo",
    "team init": "--force",
    "team pull": "--store",
    "vault init": "--move-projects --undo --yes",
    "vault restore": "--store",
    "audit on": "--clear-names",
    "audit verify": "--accept",
}


def _allows(command, options):
    try:
        check_command_allowed(options.get_equivalent_command() or command, options, command)
    except AccessDeniedError:
        return False
    return True


def _allows_line(line):
    words = split_command_line(shlex.split(line))
    return _allows(words.command, parse_options(load(words.command).Options, words.arguments, "fw"))


def test_disabled_commands_and_options_match_the_expected_list():
    commands = set()
    options = {}
    for command in set(SPELLINGS.values()):
        options_class = load(command).Options
        if not _allows(command, options_class()):
            commands.add(command)
            continue
        fields = [field for field in options_class.FIELDS if not _allows(command, options_class(**{field.name: "x"}))]
        if fields:
            options[command] = {field.label for field in fields}
    assert commands == DISABLED_COMMANDS
    assert options == {command: set(labels.split()) for command, labels in DISABLED_OPTIONS.items()}


def test_agent_allowlist_contains_only_existing_commands_and_options():
    labels = {}
    for command in set(SPELLINGS.values()):
        for field in load(command).Options.FIELDS:
            options = load(command).Options(**{field.name: "x"})
            labels.setdefault(options.get_equivalent_command() or command, set()).add(field.label)
    for key, listed in ALLOWED_COMMANDS.items():
        command = _find_command(key)
        words = {word.partition("=")[0] for word in f"{key.removeprefix(command)} {listed}".split()}
        assert words <= labels[command], key


def _find_command(key):
    return re.split(" [-A-Z]", key)[0]


def test_unlisted_command_is_disabled_by_default():
    assert not _allows("team invite", CommonOptions())


@pytest.mark.parametrize(
    ("allowed", "disabled"),
    [
        ("secret cp A B", "secret cp A --to-store team"),
        ("mv A B --store vault", "--store team mv A B"),
        ("copy A --to-store team --dry-run", "copy A --to-service local.shop --store team://other.team"),
        ("team pull --store secret-service", "team pull --store openbao"),
        ("store restore saved", "vault restore saved --store team"),
        ("store sync --dry-run --prune", "store sync --yes"),
        ("store sync --check", "store sync --watch"),
        ("store sync --status", "store sync --undo"),
        ("store backup saved --to key --dry-run", "store backup saved --sheet --dry-run"),
        ("rotate A --with length=40", "rotate A --with length=40 --with command=cat"),
        ("rotate A --dry-run", "rotate A --dry-run --with url=redis://db.example.com"),
        ("set A --generate", "secret set A --generate --copy"),
        ("integrate npm", "integrate npm --undo"),
        *((f"integrate {agent} --undo", "integrate git --undo") for agent in AGENTS),
    ],
)
def test_options_can_disable_an_otherwise_allowed_command(allowed, disabled):
    assert _allows_line(allowed) is True
    assert _allows_line(disabled) is False


@pytest.mark.external
def test_error_under_agent_run_names_the_disabled_option_and_suggests_another_terminal(command):
    done = command.fw("secret cp A --to-store team", env={BROKER_ENV: ""}, status=4)
    assert done.out == b""
    assert "`fw secret cp --to-store` is disabled under `fw agent run`" in done.err
    assert "run it in another terminal" in done.err
    command.fw("team add --help", env={BROKER_ENV: ""})


@pytest.mark.long
def test_audit_on_under_agent_run_can_add_audit_options_but_not_remove_them(command):
    command.fw("audit on --required", env={BROKER_ENV: ""})
    command.fw("audit on", env={BROKER_ENV: ""}, status=4)
    command.fw("audit on --required --durable", env={BROKER_ENV: ""})


GIT_TOKEN = make_value("git")
PLANTED = (
    *(well_used.SHARED, well_used.PREVIOUS, well_used.PRODUCTION, well_used.PROTECTED, well_used.API, well_used.WEB),
    GIT_TOKEN,
)
# Each line starts with its exit status. 1.5.0 allowed all of them.
ALLOWED_LINES = f"""
0 --version
0 get --help
0 version
0 completion bash
0 hook bash --update
0 list --all --internal
0 find token
0 history SHARED_TOKEN
0 diff SHARED_TOKEN
0 protect
0 status --all --html status.html
0 doctor --all
0 checkup .
0 check --verbose --code
0 setup
0 explain SHARED_TOKEN --profile production
0 schema --values
0 run -- env
0 run --profile production -- env
0 run --env-file ~/references -- env
0 agent mcp
0 helper git get
0 agent rule list
0 scan . --write-baseline baseline.json
0 scan --install-hook
0 scan --hook pre-commit
21 audit prove .
0 integrate --list
0 integrate git --undo --dry-run
0 agent install claude
0 integrate claude --undo
0 team key
0 team list
0 team add carol {PUBLIC} --dry-run
0 team remove bob --dry-run
0 team repair
0 team pull --yes
12 team init zed
3 team resolve SHARED_TOKEN carol
0 store sync --status
0 store sync --dry-run
0 store sync --save plan.json
3 store sync --undo --dry-run
0 store lease list
0 store lease cleanup
3 store lease revoke 3f9a1c
0 store status
12 store init
12 store lock
0 store repair
0 store rekey --dry-run
0 store backup second --to {PUBLIC} --dry-run
0 store restore ~/saved --key ~/key
0 store bench --dry-run
0 audit on
0 audit show --all
0 audit review
0 audit report
0 audit export ecs --cursor cursor
0 audit checkpoint --output checkpoint
0 audit verify
0 audit prune 90d --dry-run
0 audit off --dry-run
0 demo --dry-run
12 project init
0 import --yes
0 secret migrate --list
3 secret adopt --all
0 secret copy SHARED_TOKEN COPIED_TOKEN
0 secret copy COPIED_TOKEN --to-store team --dry-run
0 secret move COPIED_TOKEN MOVED_TOKEN
0 secret purge MOVED_TOKEN --yes
0 set SHARED_TOKEN --generate --yes
0 secret restore SHARED_TOKEN
0 rotate SHARED_TOKEN --driver generated --with length=40
0 rotate --undo
0 secret revoke SHARED_TOKEN --done
0 store-token example-token
0 store-db db.example.com 5432 app example-password shop
0 generate-jwt
0 delete SHARED_TOKEN --yes
0 project add OTHER_TOKEN --optional
0 project deny
"""
DISABLED_LINES = f"""
4 team add helper {PUBLIC}
4 team remove bob
4 team restrict production ada
4 team trust
4 rotate --exposed --yes
4 store sync --yes
4 store backup second --to {PUBLIC}
4 secret copy SHARED_TOKEN --to-store team
4 rotate SHARED_TOKEN --driver command --with command=cat
4 integrate git --undo
4 audit off
"""


def test_every_command_allowed_under_agent_run_has_a_test_case():
    lines = [split_command_line(line.split()[1:]) for line in ALLOWED_LINES.strip().splitlines()]
    commands = {line.command for line in lines} | {"sync status", "sync plan", "sync apply", "sync undo"}
    assert {_find_command(key) for key in ALLOWED_COMMANDS} <= commands


def _read_files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def _run_as_agent(user, lines):
    """Run the lines under one broker. Returns them with their exit statuses, and all that they printed."""
    commands = [line.partition(" ")[2] for line in lines.strip().splitlines()]
    script = "".join(f"fw {line} <~/request >&2; echo $? {shlex.quote(line)}\n" for line in commands)
    done = user.fw("agent run -- sh -c", script)
    return f"\n{done.text}", done.err


@pytest.fixture
def user(tmp_path):
    user = User(tmp_path / "ada")
    well_used.build_setting(user)
    (user.home / ".git-credentials").write_text(f"https://ada:{GIT_TOKEN}@git.example.com\n")
    (user.home / "request").write_text("protocol=https\nhost=git.example.com\n\n")
    (user.home / "references").write_text("ALIAS=fw://local.shop/shared-token\n")
    user.git("config --global credential.helper store")
    user.fw("integrate git")
    with (user.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[secrets.RULED_TOKEN]\nrequests = ["api.example.com"]\n')
    user.fw("set RULED_TOKEN", stdin=well_used.API)
    user.fw("allow")
    return user


@pytest.mark.long
def test_allowed_commands_work_and_reveal_nothing(user):
    before = _read_files(user.home)
    statuses, output = _run_as_agent(user, ALLOWED_LINES)
    assert statuses == ALLOWED_LINES, output
    written = [data for path, data in _read_files(user.home).items() if data != before.get(path)]
    assert [value for value in PLANTED if value in output] == []
    assert [value for value in PLANTED if any(value.encode() in data for data in written)] == []


@pytest.mark.long
def test_disabled_commands_change_nothing(user):
    before = _read_files(user.directory)
    statuses, output = _run_as_agent(user, DISABLED_LINES)
    assert (statuses, output.count("is disabled under")) == (DISABLED_LINES, statuses.count("4 ")), output
    assert _read_files(user.directory) == before
