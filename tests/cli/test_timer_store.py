"""A timer reads the store that its installation read, or is not installed."""

import json
import plistlib
import re
import shlex
import subprocess
from pathlib import Path

import pytest

import factorywager.stores
from factorywager.errors import UnavailableError
from factorywager.flow.blocking import run
from factorywager.model.agent_variables import is_store_variable
from factorywager.stores.provider import BUILT_IN, is_user_store
from factorywager.stores.variables import has_known_variables, list_variables
from factorywager.system import scheduler_environment
from factorywager.system.timers import format_schtasks_command
from harness.backups import KEY
from harness.command_line import CommandLine
from harness.parts import require, require_package

pytestmark = pytest.mark.external

REFUSED = UnavailableError.exit_status
BACKUP = f"store backup backups/ --to {KEY.public}"
AWS = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": "http://127.0.0.1:0", "AWS_REGION": "eu-west-1"}
AWS_KEY = {"AWS_ACCESS_KEY_ID": "AKIAMADEUP", "AWS_SECRET_ACCESS_KEY": "made-up-secret"}


def _plan_agent(command: CommandLine, line: str, env: dict[str, str]) -> dict:
    return plistlib.loads(command.fw(line, "--install-timer=launchd", env=env).out)


def _back_up_as_launchd(command: CommandLine, agent: dict) -> str:
    """Run a timer with launchd's variables, and return the value of `token` in its backup."""
    environment = {"HOME": command.env["HOME"], "PATH": "/usr/bin:/bin", **agent["EnvironmentVariables"]}
    subprocess.run(agent["ProgramArguments"], env=environment, cwd=agent["WorkingDirectory"], check=True)

    (command.directory / "key").write_text(f"{KEY}\n")
    restored = {"FACTORYWAGER_HOME": str(command.directory / "restored"), "FACTORYWAGER_STORE": "vault"}
    (backup,) = (command.directory / "backups").iterdir()
    command.fw("store restore --key key", str(backup), env=restored)
    return command.fw("get -n token --service app", env=restored).text


def _write_program(command: CommandLine, name: str, script: str) -> dict[str, str]:
    """Return a PATH with a program that no scheduler finds."""
    program = command.directory / "bin" / name
    program.parent.mkdir(exist_ok=True)
    program.write_text(f"#!/bin/sh\n{script}\n")
    program.chmod(0o755)
    return {"PATH": f"{program.parent}:{command.env['PATH']}"}


def _define_store(command: CommandLine, variable: str) -> dict[str, str]:
    """Define the store `mine`, whose program reads the folder that a variable names. Return the shell's variables."""
    (command.directory / "entries/app").mkdir(parents=True)
    (command.directory / "entries/app/token").write_text("made-up")
    config = Path(command.env["HOME"], ".config/factorywager/stores.toml")
    config.parent.mkdir(parents=True, exist_ok=True)
    config.write_text('[mine]\nget = ["mine", "cat", "{entry}"]\nlist = ["mine", "ls", "app/token"]\n')
    return _write_program(command, "mine", f'cd "${{{variable}:?}}" && exec "$@"')


@pytest.mark.long
def test_backup_timer_saves_the_aws_profile_of_its_installation(command: CommandLine, tmp_path: Path) -> None:
    require_package("moto")
    from harness.mocks.aws import REGION, Moto

    server = Moto(tmp_path)
    try:
        shell = {**AWS, "AWS_ENDPOINT_URL": server.url, "AWS_REGION": REGION, "AWS_SHARED_CREDENTIALS_FILE": "keys"}
        accounts = {"default": server.log_in("111111111111"), "prod": server.log_in("222222222222")}
        lines = [
            line
            for profile, login in accounts.items()
            for line in (f"[{profile}]", *(f"{name.lower()} = {text}" for name, text in login.items()))
        ]
        (command.directory / "keys").write_text("\n".join(lines))
        for profile in accounts:
            command.fw("set token --service app --store aws", stdin=profile, env=shell | {"AWS_PROFILE": profile})

        agent = _plan_agent(command, f"{BACKUP} --store aws", shell | {"AWS_PROFILE": "prod"})
        assert _back_up_as_launchd(command, agent) == "prod"
    finally:
        server.stop()


@pytest.mark.parametrize("kind", ["systemd", "cron", "launchd", "task-scheduler"])
def test_rotation_timer_of_each_scheduler_gets_the_stores_settings(command: CommandLine, kind: str) -> None:
    if kind == "systemd":
        require("systemctl")
    shell = AWS | {"AWS_PROFILE": "made-up-prod", "DOPPLER_TOKEN": "made-up-secret"}
    printed = command.fw("rotate --store aws --install-timer", kind, env=shell).text
    units = Path(command.env["HOME"]).glob(".config/systemd/user/*.service")
    definition = printed + "".join(unit.read_text() for unit in units)
    assert "made-up-prod" in definition
    assert "made-up-secret" not in definition


def test_timer_of_the_vault_gets_only_our_own_settings(command: CommandLine) -> None:
    variables = _plan_agent(command, "rotate", AWS | AWS_KEY)["EnvironmentVariables"]
    assert [name for name in variables if not name.startswith(("FACTORYWAGER_", "XDG_"))] == []


def test_backup_timer_saves_the_vault_that_a_relative_path_names(command: CommandLine) -> None:
    shell = {"FACTORYWAGER_HOME": "relative"}
    command.fw("set token --service app", stdin="made-up", env=shell)
    assert _back_up_as_launchd(command, _plan_agent(command, BACKUP, shell)) == "made-up"


def test_backup_timer_finds_the_program_and_the_folder_of_a_command_store(command: CommandLine) -> None:
    shell = _define_store(command, "PASSWORD_STORE_DIR") | {"PASSWORD_STORE_DIR": "entries"}
    assert _back_up_as_launchd(command, _plan_agent(command, f"{BACKUP} --store mine", shell)) == "made-up"


def test_timer_is_refused_if_a_program_needs_an_unknown_variable(command: CommandLine) -> None:
    shell = _define_store(command, "MY_FOLDER") | {"MY_FOLDER": str(command.directory / "entries")}
    done = command.fw("rotate --store mine --install-timer cron", env=shell, status=REFUSED)
    assert "into a script" in done.err

    _write_program(command, "mine", f'cd {shlex.quote(shell["MY_FOLDER"])} && exec "$@"')
    command.fw("rotate --store mine --install-timer cron", env=shell)


@pytest.mark.parametrize(
    ("store", "shell"),
    [
        ("aws", AWS | AWS_KEY),
        ("ssm", AWS | AWS_KEY | {"AWS_PROFILE": "prod"}),
        ("doppler", {"DOPPLER_API_HOST": "http://127.0.0.1:0", "DOPPLER_TOKEN": "made-up-secret"}),
        ("openbao", {"VAULT_ADDR": "http://ann:made-up-secret@127.0.0.1:0"}),
    ],
)
def test_timer_is_refused_if_only_the_shell_has_the_login(command: CommandLine, store: str, shell: dict) -> None:
    done = command.fw("rotate --install-timer cron --store", store, env=shell, status=REFUSED)
    assert done.out == b""
    assert "made-up-secret" not in done.err

    unset = re.search(r"unset ([A-Z_ ]+),", " ".join(done.err.split()))[1].split()
    rest = {name: text for name, text in shell.items() if name not in unset}
    command.fw("rotate --install-timer cron --store", store, env=rest)


def test_refused_backup_timer_prints_no_recovery_sheet(command: CommandLine) -> None:
    line = "store backup backups/ --sheet --install-timer cron --store aws"
    assert command.fw(line, env=AWS | AWS_KEY, status=REFUSED).out == b""


@pytest.mark.parametrize(("store", "key"), [("aws://prod", "AKIAOTHER"), ("aws", "AKIAMADEUP")])
def test_timer_is_installed_if_it_does_not_need_the_shells_aws_key(command: CommandLine, store: str, key: str) -> None:
    (command.directory / "keys").write_text(f"[default]\naws_access_key_id = {key}\n")
    shell = AWS | AWS_KEY | {"AWS_SHARED_CREDENTIALS_FILE": "keys"}
    assert "made-up-secret" not in command.fw("rotate --install-timer cron --store", store, env=shell).text


def test_timer_is_refused_for_forwarded_secrets(command: CommandLine) -> None:
    shell = {"FACTORYWAGER_SOCKET": str(command.directory / "socket")}
    done = command.fw(BACKUP, "--install-timer=cron", env=shell, status=REFUSED)
    assert "only during this session" in done.err


def test_backup_timer_names_the_team_file(command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> None:
    command.git("init -q")
    command.fw("team init ann")
    folder = tmp_path_factory.mktemp("backups")
    agent = _plan_agent(command, f"store backup {folder} --to {KEY.public} --store team", {})
    assert f"--store=team://{command.directory}/factorywager.team" in agent["ProgramArguments"]


def test_timer_keeps_the_kubernetes_context_that_was_current(command: CommandLine) -> None:
    require("kubectl")
    config = {
        "current-context": "prod",
        "clusters": [{"name": "c", "cluster": {"server": "https://127.0.0.1:0"}}],
        "contexts": [{"name": "prod", "context": {"cluster": "c", "namespace": "shop"}}],
    }
    (command.directory / "kubeconfig").write_text(json.dumps(config))
    agent = _plan_agent(command, "rotate --store k8s", {"KUBECONFIG": "kubeconfig"})
    assert "--store=k8s://prod/shop" in agent["ProgramArguments"]
    assert agent["EnvironmentVariables"]["KUBECONFIG"] == f"{command.directory}/kubeconfig"


def test_systemds_own_variables_count_for_a_timer(command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """systemctl is a mock, because no systemd runs here."""
    path = _write_program(command, "systemctl", "cat <<'END'\nDOPPLER_TOKEN=made-up\nNAME=$'it\\'s a'\nEND")
    monkeypatch.setenv("PATH", path["PATH"])
    monkeypatch.setattr(scheduler_environment, "has_scheduler", lambda kind: True)
    variables = run(scheduler_environment.read_scheduler_environment("systemd"))
    assert (variables["DOPPLER_TOKEN"], variables["NAME"]) == ("made-up", "it's a")


def test_timer_is_refused_if_the_scheduler_selects_another_profile(monkeypatch: pytest.MonkeyPatch) -> None:
    from factorywager.cli.timer_store import _reject_scheduler_settings

    monkeypatch.delenv("AWS_PROFILE", raising=False)
    with pytest.raises(UnavailableError, match="the scheduler sets AWS_PROFILE"):
        _reject_scheduler_settings("aws", {"AWS_PROFILE": "prod"})


def test_each_variable_that_a_store_names_is_listed() -> None:
    listed = {name for store in BUILT_IN for names in list_variables(store.name) for name in names}
    sources = "".join(file.read_text() for file in Path(factorywager.stores.__file__).parent.rglob("*.py"))
    read = re.findall(r"""(?:environ|environment)\.get\("(\w+)"|_require_variable\("(\w+)\"""", sources)
    names = {name for pair in read for name in pair if is_store_variable(name)}
    names |= {f"BAO_{name}" for name in re.findall(r'read_bao_variable\("(\w+)"', sources)}
    assert names - listed == set()


def test_each_store_on_a_server_has_its_own_variables() -> None:
    unknown = [
        store.name for store in BUILT_IN if not is_user_store(store.name) and not has_known_variables(store.name)
    ]
    assert unknown == ["k8s", "team", "forwarded", "memory"]


@pytest.mark.parametrize(("system", "start"), [("MINGW64", "MSYS_NO_PATHCONV=1 schtasks /"), ("", "schtasks /")])
def test_schtasks_command_suits_the_shell(monkeypatch: pytest.MonkeyPatch, system: str, start: str) -> None:
    monkeypatch.setenv("MSYSTEM", system)
    assert format_schtasks_command("/create").startswith(start)


def test_dry_run_plans_a_timer_for_a_folder_that_does_not_exist_yet(command: CommandLine) -> None:
    shell = _define_store(command, "PASSWORD_STORE_DIR") | {"PASSWORD_STORE_DIR": "entries"}
    assert "--store=mine" in command.fw(BACKUP, "--store=mine", "--install-timer=cron", "--dry-run", env=shell).text


def test_crontab_line_gets_only_the_short_folders_of_a_long_path(command: CommandLine) -> None:
    folders = [command.directory / "Program Files" / f"tool{number}" for number in range(30)]
    for folder in folders:
        folder.mkdir(parents=True)
    shell = AWS | {"PATH": ":".join([*map(str, folders), "/usr/bin"])}
    words = shlex.split(command.fw("rotate --store aws --install-timer cron", env=shell).text)
    (path,) = [word for word in words if word.startswith("PATH=")]
    assert len(path) < 400
    assert path.endswith("/usr/bin")


def test_schedulers_own_certificates_do_not_stop_a_timer(monkeypatch: pytest.MonkeyPatch) -> None:
    from factorywager.cli.timer_store import _reject_scheduler_settings

    monkeypatch.delenv("SSL_CERT_FILE", raising=False)
    _reject_scheduler_settings("aws", {"SSL_CERT_FILE": "/etc/ssl/bundle.crt"})
