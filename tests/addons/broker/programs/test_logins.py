"""Tools that ask a credential helper under the broker get a placeholder, which works only at the requested server."""

import json
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from addons.integrations.setup.conftest import SERVICE
from addons.integrations.setup.programs import rustup_home
from harness.brokered import OTHER, PACKAGES, TOKEN, BrokerProject
from harness.parts import require

_HELPER: Final = f'"{sys.executable}" -m factorywager helper'
_GIT: Final = f"git -c credential.helper= -c credential.helper='!{_HELPER} git'"
_CARGO: Final = f"""\
[registries.private]
index = "sparse+https://{OTHER}/index/"
[registry]
global-credential-providers = ["cargo-credential-factorywager"]
"""
_LISTED: Final = f"//{OTHER}/:_authToken=fw://{SERVICE}/npm:{OTHER}\n"
_VIEW: Final = f"npm view demo-package name --fetch-retries 0 --registry https://{OTHER}/npm/"


class Asking(NamedTuple):
    """
    Attributes:
        entry: in which the login is.
        line: for `sh`.
        shown: by the tool, when it was let in.
        files: in the home folder.
        program: where that is not a package of the tests.
        status: of the tool, when it was let in.
    """

    entry: str
    line: str
    shown: str
    files: Mapping[str, str] = {}
    program: str = ""
    service: str = SERVICE
    status: int = 0


_TOOLS: Final = {
    "git": Asking(
        f"git:https://{OTHER}", f"{_GIT} ls-remote https://{OTHER}/team/r.git", "refs/heads/main", program="git"
    ),
    "skopeo": Asking(
        f"docker:bob@{OTHER}",
        f"REGISTRY_AUTH_FILE=$HOME/auth.json skopeo inspect --raw docker://{OTHER}/made/up:1",
        "schemaVersion",
        {"auth.json": json.dumps({"credHelpers": {OTHER: "factorywager"}})},
        "skopeo",
    ),
    "cargo": Asking(
        f"cargo:sparse+https://{OTHER}/index/",
        f"RUSTUP_HOME={rustup_home()} CARGO_HOME=$HOME/cargo cargo owner --list --registry private made-up; echo $?",
        "0\n",
        {"cargo/config.toml": _CARGO},
        "cargo",
    ),
    "npm": Asking(
        f"npm:{OTHER}", f'"{sys.executable}" -m factorywager run -- {_VIEW}', "demo-package", {"npmrc": _LISTED}
    ),
    "uv": Asking(
        "ada",
        f"echo demo-package > r.in; PYTHON_KEYRING_BACKEND=factorywager.contrib.keyring.Keyring "
        "uv pip compile --no-cache --keyring-provider subprocess "
        f"--index-url https://ada@{OTHER}/simple r.in",
        "demo-package==1.0",
        service=f"https://{OTHER}/simple",
    ),
}


def store(shop: BrokerProject, name: str, service: str = SERVICE) -> None:
    shop.fw("set --quiet --service", service, "--", name, stdin=TOKEN)


if shutil.which("terraform"):  # no registry that CI reaches has it
    _TOOLS["terraform"] = Asking(
        f"terraform:{OTHER}",
        "TF_CLI_CONFIG_FILE=$HOME/terraformrc CHECKPOINT_DISABLE=1 terraform -chdir=$HOME/modules init -no-color 2>&1",
        "has no versions available",
        {
            "terraformrc": 'credentials_helper "factorywager" {}\n',
            "modules/main.tf": f'module "x" {{\n  source = "{OTHER}/a/b/c"\n  version = "1.0.0"\n}}\n',
            ".terraform.d/plugins/terraform-credentials-factorywager": f'#!/bin/sh\nexec {_HELPER} terraform "$@"\n',
        },
        status=1,  # the registry answers, but has no version of the module
    )


@pytest.mark.long
@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.smoke] * (name == "git")) for name in _TOOLS])
def test_tool_logs_in_with_a_placeholder_from_the_credential_helper(name: str, shop: BrokerProject) -> None:
    tool = _TOOLS[name]
    require(*filter(None, [tool.program]))
    store(shop, tool.entry, tool.service)
    for file, text in tool.files.items():
        path = Path(shop.env["HOME"], ".config/factorywager" if file == "npmrc" else "", file)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o700)
    done = shop.behind("sh", "-c", tool.line, env={"GIT_TERMINAL_PROMPT": "0"}, status=tool.status)
    said = done.output
    assert tool.shown in done.text, said
    assert TOKEN not in said
    assert {host for _, host, _ in shop.services.seen} <= {OTHER, PACKAGES}
    assert shop.services.seen


@pytest.mark.long
def test_fw_run_with_broker_gives_npm_a_working_placeholder_for_its_registry_token(shop: BrokerProject) -> None:
    store(shop, f"npm:{OTHER}")
    file = Path(shop.env["HOME"], ".config/factorywager/npmrc")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(_LISTED)
    done = shop.behind(*_VIEW.split())
    assert done.out == b"demo-package\n", done.err
    done = shop.behind(*_VIEW.split(), env={"NO_PROXY": OTHER}, status=(0, 1))  # npm may answer from its cache
    assert (
        f"npm its credentials for {OTHER}/: cannot use these credentials: NO_PROXY makes requests to {OTHER}"
        in done.err
    )


@pytest.mark.long
@pytest.mark.smoke
def test_helper_store_and_erase_change_no_credentials_under_the_broker(shop: BrokerProject) -> None:
    store(shop, f"git:https://{OTHER}")
    script = f"""
said() {{ printf 'protocol=https\\nhost={OTHER}\\nusername=ada\\npassword=%s\\n' "$1"; }}
mark=$(printf 'protocol=https\\nhost={OTHER}\\n' | {_HELPER} git get | sed -n 's/^password=//p')
again=$(printf 'protocol=https\\nhost={OTHER}\\n' | {_HELPER} git get | sed -n 's/^password=//p')
[ "$mark" = "$again" ] && echo same
said "$mark" | {_HELPER} git erase; said "$mark" | {_HELPER} git store
printf '{{"ServerURL":"{OTHER}","Username":"bob","Secret":"%s"}}' "$mark" | {_HELPER} docker store
echo "$mark" | factorywager-keyring set {OTHER} ada
"""
    done = shop.behind("sh", "-c", script, status=4)
    assert done.text.splitlines() == [
        "same",
        "credentials cannot be stored or deleted under `fw agent run`",
    ], done.err
    assert done.err.count("error: credentials cannot be stored or deleted under `fw agent run`") == 2
    names = shop.fw("list --service", SERVICE, "--json").json()
    assert [each["name"] for each in names] == [f"git:https://{OTHER}"]
    assert shop.fw("get -n --service", SERVICE, "--", f"git:https://{OTHER}").text == TOKEN


@pytest.mark.long
@pytest.mark.smoke
def test_credential_helper_fails_with_the_reason_if_the_tool_would_bypass_the_broker(shop: BrokerProject) -> None:
    require("docker")
    for name in ("kubectl:work", f"docker:bob@{OTHER}", "git:http://127.0.0.1", f"git:https://{OTHER}"):
        store(shop, name)
    store(shop, "ada", "my-app")
    Path(shop.env["HOME"], "config.json").write_text(_TOOLS["skopeo"].files["auth.json"])
    ask = f"printf 'protocol=%s\\nhost=%s\\n' {{}} | {{}} {_HELPER} git get >&2"
    script = f"""
{_HELPER} kubectl work
docker --config "$HOME" manifest inspect {OTHER}/made/up:1
{ask.format("http 127.0.0.1", "")}
{ask.format(f"https {OTHER}", f"NO_PROXY={OTHER}")}
{ask.format(f"https {OTHER}", "HTTPS_PROXY=")}
factorywager-keyring get my-app ada
"""
    done = shop.behind("sh", "-c", script, status=4)
    assert done.out == b""
    assert [*dict.fromkeys(line for line in done.err.splitlines() if line.startswith("error: "))] == [
        "error: kubectl needs the real credentials, which are not available under the broker",
        "error: docker cannot use a placeholder, because the Docker daemon sends credentials without going through "
        "the broker",
        "error: the broker can only send credentials to HTTPS servers, not to http://127.0.0.1",
        f"error: cannot use these credentials: NO_PROXY makes requests to {OTHER} bypass the broker",
        "error: cannot use these credentials: HTTPS_PROXY no longer points to the broker",
        "error: the broker can only send credentials to HTTPS servers, not to my-app",
    ], done.err
    assert TOKEN not in done.err


@pytest.mark.long
def test_git_does_not_save_a_placeholder_in_the_users_git_credentials_file(shop: BrokerProject) -> None:
    require("git")
    store(shop, f"git:https://{OTHER}")
    home, saved = Path(shop.env["HOME"]), f"https://ada:made-up@{OTHER}\n"
    (home / ".gitconfig").write_text(f"[credential]\nhelper = !{_HELPER} git\nhelper = store\n")
    (home / ".git-credentials").write_text(saved)
    url = f"https://ada@{OTHER}/team/r.git"
    done = shop.behind("sh", "-ec", f"git clone -q {url}; git -C r fetch; echo url={url} | git credential fill")
    assert TOKEN not in done.text
    assert (home / ".git-credentials").read_text() == saved
