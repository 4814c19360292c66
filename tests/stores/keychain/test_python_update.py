"""A Mac's desktop after an update of Python, without a terminal. The system is Darwin-like, and the Keychain a mock."""

import json
import re
import shlex

import pytest

pytestmark = pytest.mark.long

MOVE = "fw store init --mode sealed --move-projects --yes"
VALUES = {f"API_KEY_{number}": f"Zq{number:02}Kp2Vw9x7LmT4bN8c" for number in range(20)}
LOGIN = "protocol=https\nhost=example.com\n"
KILL = """
import os, sys
from factorywager.stores.split import SplitKeyring
from factorywager.stores.keychain.store import KeychainStore
from factorywager.stores.vault.store import VaultStore
owner, method = sys.argv.pop(1).split(".")
setattr(globals()[owner], method, lambda *args, **kwargs: os._exit(9))
import runpy; runpy.run_module("factorywager", run_name="__main__")
"""


class Mac:
    def __init__(self, darwin_like, home):
        self._darwin_like, self.home = darwin_like, home
        self.keychains = home / "Library" / "Keychains"
        self.dialogs = 0

    def run(self, line, stdin="", folder="shop", status=0, **env):
        """Run a command, and count the dialogs that it shows."""
        counter = self.keychains / "set-dialogs"
        counter.unlink(missing_ok=True)
        argv = shlex.split(line) if isinstance(line, str) else line
        done = self._darwin_like.run(
            argv, {"HOME": str(self.home), "LANG": "C.UTF-8", **env}, self.home / folder, stdin
        )
        self.dialogs = len(counter.read_text()) if counter.exists() else 0
        assert done.returncode == status, done.stdout + done.stderr
        return done

    def set(self, **settings):
        for name, value in settings.items():
            (self.keychains / f"set-{name}").write_text(value)

    def import_project(self, folder):
        (self.home / folder).mkdir()
        (self.home / folder / ".env").write_text("".join(f"{name}={value}\n" for name, value in VALUES.items()))
        self.run("fw import", folder=folder)

    def check_run(self, folder="shop", **changed):
        lines = self.run("fw run -- env", folder=folder).stdout.splitlines()
        assert {f"{name}={value}" for name, value in (VALUES | changed).items()} <= set(lines)

    def list_keychain(self, service):
        """The names that Bun would find."""
        code = (
            "from factorywager.blocking import Secrets; from factorywager.stores.keychain.store import KeychainStore\n"
            f"print(*(each.name for each in Secrets(KeychainStore()).list({service!r})))"
        )
        return self.run(["python", "-c", code]).stdout.split()


@pytest.fixture
def mac(darwin_like, tmp_path):
    mac = Mac(darwin_like, tmp_path)
    mac.import_project("shop")
    return mac


def test_cli_library_git_helper_and_mcp_server_can_show_keychain_dialogs_without_a_terminal(mac):
    mac.run("git-credential-factorywager store", f"{LOGIN}username=ada\npassword=made-up\n\n")
    mac.set(identity="updated")
    mac.check_run()
    assert mac.dialogs == 20
    code = "from factorywager.blocking import Secrets; print(Secrets().get('local.shop', 'api-key-0'))"
    assert (mac.run(["python", "-c", code]).stdout.strip(), mac.dialogs) == (VALUES["API_KEY_0"], 1)
    assert "password=made-up" in mac.run("git-credential-factorywager get", f"{LOGIN}\n").stdout
    assert mac.dialogs
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_secrets", "arguments": {}}}
    client = (
        "import subprocess, sys; server = subprocess.Popen(['fw', 'mcp'], stdin=-1, stdout=-1, text=True)\n"
        "print(sys.argv[1], file=server.stdin, flush=True); print(server.stdout.readline()); server.communicate()"
    )
    answer = mac.run(["python", "-c", client, json.dumps(call)]).stdout
    assert "API_KEY_19" in answer
    assert "not allowed" not in answer
    assert mac.dialogs


def test_fw_run_prints_the_timeout_error_once_if_keychain_dialogs_go_unanswered(mac):
    mac.set(identity="updated", answer="wait")
    error = mac.run("fw run --timeout 2 -- true", status=11).stderr
    assert error.count("did not respond") == 1, error


def test_move_projects_reduces_dialogs_to_one_per_python_update(mac):
    mac.set(identity="updated", signature="adhoc")
    error = mac.run("fw run -- true", status=8, SSH_TTY="/dev/ttys001").stderr
    (advice,) = set(re.findall("`(fw store .*?)`", error + mac.run("fw doctor --all").stdout))
    assert f"{advice} --yes" == MOVE
    assert "local.shop: 20 secrets" in mac.run(f"{advice} --dry-run").stderr
    assert mac.dialogs == 0
    assert "--yes" in mac.run(advice, status=2).stderr
    typist = (
        "import os, pty, sys\n"
        "def read(terminal):\n"
        "    text = os.read(terminal, 4096)\n"
        "    if b'[y/N]' in text: os.write(terminal, b'y\\r')\n"
        "    return text\n"
        "sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], read)))"
    )
    moved = mac.run(["python", "-c", typist, *advice.split()], folder=".")
    assert mac.dialogs == 20
    assert moved.stdout.count("delete-generic-password") == 20  # the old Python owns them
    assert "--move-projects" not in mac.run("fw doctor --all").stdout
    mac.import_project("blog")
    assert mac.list_keychain("local.blog") == []
    mac.set(identity="updated-again")
    for folder in ("shop", "blog"):
        mac.check_run(folder)
        assert mac.dialogs == 1
    mac.run("fw delete API_KEY_0")
    mac.run(MOVE)
    mac.run("fw get API_KEY_0", status=3)  # the old copy does not come back
    assert "security delete-generic-password" in mac.run(f"{MOVE} --undo", status=12).stderr


@pytest.mark.parametrize("undo", ["fw import --undo", "fw import --undo --all"])
def test_import_undo_restores_the_dotenv_file_and_lists_keychain_items_it_cannot_delete(mac, undo):
    mac.set(identity="updated")
    done = mac.run(undo)
    assert (mac.home / "shop/.env").read_text() == "".join(f"{name}={value}\n" for name, value in VALUES.items())
    assert "Undid the import" in done.stdout
    assert "Removed" not in done.stdout
    named = re.findall(r"`security delete-generic-password -s local.shop -a (\S+)`", done.stderr)
    assert sorted(named) == sorted(mac.list_keychain("local.shop")) != []
    mac.run("fw import")
    mac.check_run()


def test_move_projects_leaves_non_project_secrets_in_the_keychain(mac):
    mac.run("fw set before --service com.example.bun", "made-up-1")
    mac.run("fw set shared", "made-up-2", folder=".")
    mac.run(MOVE)
    assert mac.list_keychain("local.shop") == []
    assert mac.run("fw get shared").stdout == "made-up-2\n"
    mac.run("fw set after --service com.example.bun", "made-up-3")
    code = "from factorywager.blocking import Secrets; Secrets().set('com.example.new', 'library', 'made-up-4')"
    mac.run(["python", "-c", code])
    mac.run("fw generate-jwt")
    assert mac.list_keychain("com.example.bun") == ["after", "before"]
    assert mac.list_keychain("com.example.new") == ["library"]
    assert len(mac.list_keychain("com.factorywager.cli")) == 2
    assert "two stores" not in mac.run("fw doctor --all").stdout


@pytest.mark.parametrize("moves", [[MOVE], [MOVE, f"{MOVE} --undo"]], ids=["moved", "back"])
def test_move_projects_preserves_secret_versions_dates_and_the_ability_to_undo_an_import(mac, moves):
    mac.run("fw audit on")
    mac.run("fw set API_KEY_0 --expires 30d", "Newer9x7LmT4bN8cQ")

    def list_dates():  # on the way back, the keyring cannot take the date of creation
        return [
            (each["name"], each["modified"], each["expires"]) for each in json.loads(mac.run("fw list --json").stdout)
        ]

    before = list_dates()
    for move in moves:
        mac.run(move)
    assert list_dates() == before
    mac.check_run(API_KEY_0="Newer9x7LmT4bN8cQ")
    mac.run("fw secret restore API_KEY_0 1")
    code = "import factorywager, os; factorywager.load(); print(os.environ['API_KEY_0'])"
    assert mac.run(["python", "-c", code]).stdout.strip() == VALUES["API_KEY_0"]
    assert "20 secrets" in mac.run("fw store backup ../backup.age --sheet").stderr
    mac.run("fw audit verify")
    mac.run("fw import --undo")
    assert VALUES["API_KEY_19"] in (mac.home / "shop" / ".env").read_text()


@pytest.mark.parametrize("method", ["VaultStore.merge_entries", "SplitKeyring.switch", "KeychainStore.delete"])
def test_move_projects_succeeds_when_rerun_after_being_killed(mac, method):
    mac.run(["python", "-c", KILL, method, *MOVE.split()[1:]], status=9)
    mac.check_run()
    mac.run(MOVE)
    mac.check_run()
    assert mac.list_keychain("local.shop") == []


def test_move_projects_exits_with_7_if_a_keychain_dialog_is_denied_and_can_be_rerun(mac):
    mac.set(identity="updated", answer="refuse")
    mac.run(MOVE, status=7)
    mac.set(answer="allow")
    mac.check_run()
    mac.run(MOVE)
    mac.check_run()
    assert mac.dialogs == 0


def test_move_projects_exits_with_12_instead_of_overwriting_an_existing_vault(mac):
    mac.run("fw set api-key-0 --store vault --service local.shop", "Other9x7LmT4bN8cQ")
    for expected in ("key-file", "own value of local.shop/api-key-0"):
        error = mac.run(MOVE, status=12).stderr
        assert expected in error
        mac.check_run()
        mac.run(re.findall("`(fw .*?)`", error)[-1])
    mac.run(MOVE)
    mac.check_run()
