"""Following the advice of `fw checkup`, on a home directory that is full of plaintext credentials."""

import json
import re
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from harness.isolated import Isolated
from harness.laptop import PASSPHRASE, Laptop

pytestmark = pytest.mark.long

_MANUAL = {".netrc", ".pypirc", ".pgpass", ".my.cnf", ".config/gh/hosts.yml"}
_TOKEN = "ghp_9NCEc2NDeiO1IJS9PsRk9MRoYDixCccq6tG"


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Isolated]:
    with Isolated(tmp_path) as machine:
        machine.env["FACTORYWAGER_READY"] = "0"
        yield machine


def list_findings(machine: Isolated) -> list[dict[str, Any]]:
    done = machine.run("fw", "checkup", "--json", env={"FACTORYWAGER_DEBUG": "1"})
    assert done.status in (0, 20), done.err
    report = json.loads(done.out)
    assert report["unchecked"] == []
    return [each for each in report["findings"] if each["kind"] != "store"]


def list_files(machine: Isolated, findings: list[dict[str, Any]]) -> set[str]:
    return {str(Path(file).relative_to(machine.home)) for each in findings for file in each["files"]}


def follow_advice(machine: Isolated, findings: list[dict[str, Any]]) -> None:
    """Run the commands in one shell, in their order.  A program types the passphrase for ssh-keygen."""
    askpass = Path(machine.env["TMPDIR"], "askpass")
    askpass.write_text(f"#!/bin/sh\necho {PASSPHRASE}\n")
    askpass.chmod(0o700)
    script = "".join(f"{each['command']} || exit\n" for each in findings if each["command"])
    done = machine.run("bash", "-xc", script, env={"SSH_ASKPASS": str(askpass), "SSH_ASKPASS_REQUIRE": "force"})
    assert done.status == 0, done.err[-2000:]


def read_tree(folder: Path) -> dict[Path, bytes | None]:
    return {path: path.read_bytes() if path.is_file() and not path.is_symlink() else None for path in folder.rglob("*")}


def write_files(machine: Isolated, files: dict[str, str]) -> None:
    for name, text in files.items():
        (machine.home / name).parent.mkdir(parents=True, exist_ok=True)
        (machine.home / name).write_text(text)


@pytest.mark.release
def test_the_advice_removes_the_plaintext_and_every_tool_logs_in(machine: Isolated) -> None:
    with closing(Laptop(machine)) as laptop:
        before = read_tree(machine.home)
        findings = list_findings(machine)
        assert read_tree(machine.home) == before
        assert list_files(machine, findings) == laptop.find_plaintext() == set(laptop.secrets)
        assert len({(each["kind"], each["tool"]) for each in findings}) >= 20
        table = machine.run("fw", "checkup").out.decode()
        cells = [re.split(" {2,}", line)[-1] for line in table.partition("\n\n")[0].splitlines()]
        commands = [each["command"] for each in findings if each["command"]]
        assert [cell for cell in cells if re.match(r"(cd|fw|chmod|ssh-keygen) |\w+=", cell)] == commands

        follow_advice(machine, findings)

        left = list_findings(machine)
        assert left == [each for each in findings if not each["command"]]
        assert all(each["steps"][0].startswith("No automatic fix") for each in left)
        assert list_files(machine, left) == laptop.find_plaintext() == _MANUAL
        assert laptop.find_failed_logins(moved=True) == {}

        # The manual steps for psql, as they are printed.
        (step,) = next(each["steps"] for each in left if each["tool"] == "postgresql")
        store, use = re.findall("`(.*?)`", step)
        machine.check("bash", "-c", store, stdin=laptop.secrets[".pgpass"][0].encode())
        (machine.home / ".pgpass").unlink()
        login = laptop.logins["psql"]
        laptop.logins["psql"] = login._replace(line=use.replace("COMMAND", login.line))
        assert laptop.find_failed_logins("psql", moved=True) == {}


def test_a_command_that_would_fail_or_move_nothing_is_not_advised(machine: Isolated) -> None:
    files = {
        ".npmrc": f"//npm.test/:_authToken={_TOKEN}a\n",
        "code/a/.npmrc": f"//npm.test/:_authToken={_TOKEN}b\n",
        "code/b/.env": f"API_TOKEN={_TOKEN}c\n",
        "code/b/Makefile": "run:\n\tdocker run --env-file .env shop\n",
        "code/b/.env.bak": f"API_TOKEN={_TOKEN}d\n",
        ".aws/credentials": f"[ci]\naws_access_key_id = AKIAMADEUP\naws_secret_access_key = {_TOKEN}e\nrole_arn = x\n",
        ".cargo/credentials.toml": f'[registries.unknown]\ntoken = "{_TOKEN}f"\n',
        ".config/uv/uv.toml": f'keyring-provider = "disabled"\nindex-url = "https://ada:{_TOKEN}g@uv.test/"\n',
        ".zshrc": f'export REPOSITORY="https://ada:{_TOKEN}h@$HOST/"\n',
        ".config/fish/fish_variables": f"SETUVAR --export API_TOKEN:{_TOKEN}i\n",
    }
    write_files(machine, files)
    findings = list_findings(machine)
    assert list_files(machine, findings) == files.keys() - {"code/b/Makefile"}
    assert [each["command"] for each in findings if each["command"]] == ["fw integrate npm"]
    assert _TOKEN not in json.dumps(findings)
    follow_advice(machine, findings)
    assert [each["command"] for each in list_findings(machine)] == [None] * (len(findings) - 1)


def test_a_dotenv_file_in_the_home_gets_references_and_no_manifest(machine: Isolated) -> None:
    write_files(machine, {".env": f"API_TOKEN={_TOKEN}a\n", ".bashrc.d/work": f"export API_TOKEN={_TOKEN}b\n"})
    follow_advice(machine, list_findings(machine))
    assert list_findings(machine) == []
    assert not (machine.home / "factorywager.toml").exists()
    assert machine.check("fw", "run", "--env-file", ".env", "--", "printenv", "API_TOKEN") == f"{_TOKEN}a\n"
    assert machine.check("bash", "-c", ". .bashrc.d/work; fw run -- printenv API_TOKEN") == f"{_TOKEN}b\n"


def test_checkup_advice_keeps_each_files_value_if_several_files_set_the_same_variable(machine: Isolated) -> None:
    folders = ["one/shop", "two/shop", "two/shop/tests"]
    write_files(machine, {f"{folder}/.env": f"API_TOKEN={_TOKEN}{at}\n" for at, folder in enumerate(folders)})
    for clone in folders[:2]:
        machine.check("git", "-C", clone, "init", "-q")
        machine.check("git", "-C", clone, "remote", "add", "origin", "https://git.test/ada/shop.git")
        servers = {
            "local": {"command": "printenv", "args": ["API_TOKEN"], "env": {"API_TOKEN": _TOKEN + clone[:3]}},
            "remote": {"url": "https://mcp.test/", "headers": {"Authorization": f"Bearer {_TOKEN}r"}},
        }
        write_files(machine, {f"{clone}/.mcp.json": json.dumps({"mcpServers": servers})})
    write_files(machine, {".bashrc": f"export API_TOKEN={_TOKEN}s DATABASE_HOST=localhost\n"})
    follow_advice(machine, list_findings(machine))
    left = [(each["command"], each["names"]) for each in list_findings(machine)]
    assert left == [(None, ["Authorization (remote)"])] * 2
    assert "DATABASE_HOST=localhost" in (machine.home / ".bashrc").read_text()
    for at, folder in enumerate(folders):
        assert machine.check("bash", "-c", f"cd {folder} && fw run -- printenv API_TOKEN") == f"{_TOKEN}{at}\n"
    for clone in folders[:2]:
        server = json.loads((machine.home / clone / ".mcp.json").read_text())["mcpServers"]["local"]
        assert machine.check(server["command"], *server["args"], env=server["env"]) == f"{_TOKEN}{clone[:3]}\n"


def test_a_second_worktree_is_imported_into_the_same_service(machine: Isolated) -> None:
    write_files(machine, {"shop/.env": f"API_TOKEN={_TOKEN}a\n", "shop/.gitignore": ".env\n"})
    script = """
    cd ~/shop; git init -q; git remote add origin https://git.example.test/acme/shop.git; git add .
    git -c user.name=Ada -c user.email=ada@example.test commit -qm Start
    git worktree add -q ../fix; cp .env ../fix; fw import --yes
    """
    machine.check("bash", "-ec", script)
    findings = list_findings(machine)
    assert [each["command"] for each in findings] == ["cd ~/fix && fw import"]
    follow_advice(machine, findings)
    assert machine.check("bash", "-c", "cd ~/fix; fw run -- printenv API_TOKEN") == f"{_TOKEN}a\n"
