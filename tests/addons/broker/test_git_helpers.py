"""Under the broker, git gets the same answers from the user's credential helpers, and changes nothing in them."""

import os
import subprocess
from pathlib import Path

import pytest

from factorywager.addons.broker.environment import build_proxy_environment
from factorywager.addons.integrations.setup.git_config import read_config
from factorywager.addons.integrations.setup.git_helpers import find_overrides
from factorywager.flow.blocking import run
from harness.parts import require

pytestmark = pytest.mark.external

SAVED = "https://ada:made-up@git.test\n"
SETUPS = {
    "global": ("[credential]\nhelper = store", {}),
    "host": ('[credential "https://git.test"]\nhelper =\nhelper = store', {}),
    "path": ('[credential "https://git.test/acme"]\nhelper = store', {}),
    "count": ("", {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": "credential.helper", "GIT_CONFIG_VALUE_0": "store"}),
    "git -c": ("", {"GIT_CONFIG_PARAMETERS": "'credential.helper'='store'"}),
}


def prepare(home: Path, config: str, variables: dict[str, str], brokers: int = 1) -> dict[str, str]:
    require("git")
    (home / ".gitconfig").write_text(config)
    (home / ".git-credentials").write_text(SAVED)
    own = {"HOME": str(home), "PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1", "GIT_TERMINAL_PROMPT": "0"}
    environment = {name.encode(): value.encode() for name, value in (own | variables).items()}
    for _ in range(brokers):
        environment = build_proxy_environment(environment, "http://broker.test", "ca.pem", ())
    return {name.decode(): value.decode() for name, value in environment.items()}


def ask(env: dict[str, str], action: str, login: str = "", *options: str) -> str:
    argv, request = ["git", *options, "credential", action], f"url=https://{login}git.test/acme/r.git\n"
    done = subprocess.run(argv, input=request, env=env, cwd=env["HOME"], capture_output=True, text=True, timeout=60)
    return done.stdout + done.stderr


@pytest.mark.parametrize("brokers", [1, 2])
@pytest.mark.parametrize("setup", SETUPS)
def test_a_saved_login_is_read_but_not_replaced_or_erased(tmp_path, setup, brokers):
    env = prepare(tmp_path, *SETUPS[setup], brokers)
    assert "password=made-up\n" in ask(env, "fill")
    assert ask(env, "approve", "ada:placeholder@") == ask(env, "reject", "ada:made-up@") == ""
    assert (tmp_path / ".git-credentials").read_text() == SAVED


@pytest.mark.parametrize("setting", ["credential.helper=", "credential.useHttpPath=true", "credential.username=bob"])
def test_git_settings_that_withhold_credentials_still_apply_under_the_broker(tmp_path, setting):
    said = ask(prepare(tmp_path, *SETUPS["global"]), "fill", "", "-c", setting)
    assert said.count("terminal prompts disabled") == 1


def test_git_gets_credentials_even_if_the_agent_drops_variables_with_key_in_their_name(tmp_path):
    env = prepare(tmp_path, *SETUPS["global"])
    assert "password=made-up\n" in ask({name: env[name] for name in env if "KEY" not in name}, "fill")


def test_doctor_does_not_report_the_brokers_read_only_git_helper_as_an_override(tmp_path, monkeypatch):
    env = prepare(tmp_path, "[credential]\nhelper = factorywager", {})
    monkeypatch.setenv("FACTORYWAGER_BROKER", env["FACTORYWAGER_BROKER"])
    monkeypatch.chdir(tmp_path)
    assert find_overrides(run(read_config(env))) == []
