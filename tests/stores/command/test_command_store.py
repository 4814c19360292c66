"""Stores of the user's own ``stores.toml``, over real programs: age, and the tools that list and remove its files."""

import json
import os
import re
import subprocess
import tempfile
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AccessDeniedError, ArgumentValueError, DeadlineError, FactoryWagerError, PlatformError
from factorywager.model import Secret
from harness.backups import KEY
from harness.in_process import fw
from harness.parts import require, require_from_conda
from harness.timing import GRACE, under

pytestmark = pytest.mark.external

SERVICE = "com.example.sealed"

PAGE = Path(__file__).parents[3] / "docs/stores/command.md"

# The messages are those of Bitwarden's CLI 2026.9.0. It finds every item whose name contains the text.
_BW = """\
#!/bin/sh
case "$BW_SESSION $*" in
    "unlocked get password"*) printf other; exit ;;
    "unlocked list items"*) cat items.json; exit ;;
    *--nointeraction*) printf 'Vault is locked.' >&2 ;;
    *) touch prompted ;;
esac
exit 1
"""


def _write(text: str) -> Path:
    file = Path.home() / ".config/factorywager/stores.toml"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    return file


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Files of age, one for each entry, and the table that reads and writes them."""
    age, keygen = require("age", "age-keygen")
    identity, folder = tmp_path / "identity", tmp_path / "entries"
    subprocess.run([keygen, "-o", str(identity)], check=True, capture_output=True, timeout=60)
    recipient = subprocess.run([keygen, "-y", str(identity)], check=True, capture_output=True, text=True, timeout=60)
    (folder / SERVICE).mkdir(parents=True)
    commands = {
        "get": [age, "--decrypt", "--identity", str(identity), f"{folder}/{{entry}}"],
        "set": ["age", "--recipient", recipient.stdout.strip(), "--output", f"{folder}/{{entry}}"],
        "delete": ["rm", f"{folder}/{{service}}/{{name}}.age"],
        "list": ["find", str(folder), "-name", "*.age", "-printf", "%P\\n"],
        "missing": "no such file",
        "entry": "{service}/{name}.age",
    }
    _write("[mates]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in commands.items()))
    return folder


def test_command_store_supports_set_get_list_and_delete(folder: Path) -> None:
    with Secrets("mates", timeout=60, interactive=False) as secrets:
        assert secrets.get(SERVICE, "token") is None
        for value in ("one", "two lines\n", " ", "öne\r\n\n", "a\r", "\ufeffb"):
            secrets.set(SERVICE, "token", value)
            assert secrets.get(SERVICE, "token") == value
        secrets.set(SERVICE, "bytes", Secret(b"\xff\x01"))
        with secrets.lease(SERVICE, "bytes") as view:
            assert bytes(view) == b"\xff\x01"
        secrets.set(SERVICE, "a {name} with spaces", "x")
        assert [info.name for info in secrets.list(SERVICE)] == ["a {name} with spaces", "bytes", "token"]
        assert [info.service for info in secrets.list()] == [SERVICE] * 3
        assert secrets.list("com.example.other") == []
        assert secrets.delete(SERVICE, "bytes") is True
        assert secrets.delete(SERVICE, "bytes") is False
    assert b"two lines" not in (folder / SERVICE / "token.age").read_bytes()
    assert fw("get --store mates --service", SERVICE, "a {name} with spaces").text == "x\n"


def _write_recipes() -> None:
    """Define every store of the page."""
    _write("".join(re.findall(r"^```toml\n(.*?)^```", PAGE.read_text(), re.M | re.S)))


def test_pass_recipe_supports_set_get_list_and_delete(monkeypatch: pytest.MonkeyPatch) -> None:
    """The page's example, with a key that needs no passphrase."""
    gpg, program = require("gpg", "pass")
    with tempfile.TemporaryDirectory(prefix="fw-") as keys:  # a short path: the agent has its socket there
        monkeypatch.setenv("GNUPGHOME", keys)

        def call(*argv: str) -> None:
            subprocess.run(argv, check=True, capture_output=True, timeout=60)

        try:
            plain = ["--batch", "--passphrase", ""]
            call(gpg, *plain, "--quick-gen-key", "me@example.com", "future-default", "default", "0")
            call(program, "init", "me@example.com")
            _write_recipes()
            with Secrets("pass", timeout=60, interactive=False) as secrets:
                assert secrets.get(SERVICE, "token") is None
                secrets.set(SERVICE, "token", "made-up")
                assert secrets.get(SERVICE, "token") == "made-up"
                assert [(info.service, info.name) for info in secrets.list()] == [(SERVICE, "token")]
                secrets.set(f"{SERVICE}/db", "password", "made-up")
                assert secrets.get(SERVICE, "db") is None
                assert secrets.exists(SERVICE, "db") is False
                assert secrets.delete(SERVICE, "db") is False
                secrets.set(SERVICE, "db", "db")
                assert secrets.get(SERVICE, "db") == "db"
                assert secrets.get(f"{SERVICE}/db", "password") == "made-up"
                assert secrets.delete(SERVICE, "token") is True
                assert secrets.delete(SERVICE, "token") is False
        finally:
            call("gpgconf", "--kill", "gpg-agent")


@pytest.mark.long
def test_keepass_recipe_reads_a_kdbx_file() -> None:
    program = require("keepassxc-cli")[0]
    home = Path.home()
    (home / "FILE.key").write_bytes(os.urandom(64))
    opening = ["--quiet", "--no-password", "--key-file=FILE.key"]

    def call(*argv: str, given: str = "") -> None:
        subprocess.run([program, *argv], input=given, cwd=home, check=True, capture_output=True, text=True, timeout=60)

    call("db-create", "--set-key-file=FILE.key", "--decryption-time=100", "FILE.kdbx")
    call("mkdir", *opening, "FILE.kdbx", SERVICE)
    call("add", *opening, "--password-prompt", "FILE.kdbx", f"{SERVICE}/token", given="made-up\n")
    _write_recipes()
    with Secrets("keepass", timeout=60, interactive=False) as secrets:
        assert (secrets.get(SERVICE, "token"), secrets.get(SERVICE, "none")) == ("made-up", None)
        assert secrets.get_many(SERVICE) == {"token": "made-up"}


def test_bitwarden_matches_the_whole_name_and_fails_if_locked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    require("jq")
    passwords = [("test-token", "other"), ("token", "made-up"), ("test-none", "other"), ("twice", "a"), ("twice", "b")]
    items = [{"name": name, "login": {"password": password}} for name, password in passwords]
    (Path.home() / "items.json").write_text(json.dumps([*items, {"name": "note"}]))
    (tmp_path / "bw").write_text(_BW)
    (tmp_path / "bw").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("BW_SESSION", "unlocked")
    _write_recipes()
    with Secrets("bitwarden", timeout=60, interactive=False) as secrets:
        assert secrets.get_many(SERVICE, ["token", "none"]) == {"token": "made-up"}
        for name in ("twice", "note"):
            with pytest.raises(PlatformError):
                secrets.get(SERVICE, name)
        monkeypatch.delenv("BW_SESSION")
        with pytest.raises(PlatformError, match="exited with status 1"):
            secrets.get(SERVICE, "token")
    assert not (Path.home() / "prompted").exists()


def test_the_pass_recipe_lists_without_gnu_find(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "find").symlink_to(require("busybox")[0])
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    (Path.home() / ".password-store" / SERVICE).mkdir(parents=True)
    (Path.home() / ".password-store" / SERVICE / "token.gpg").touch()
    _write_recipes()
    with Secrets("pass", timeout=60, interactive=False) as secrets:
        assert [info.name for info in secrets.list(SERVICE)] == ["token"]


def test_sops_recipe_reads_an_encrypted_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", os.path.dirname(require_from_conda("sops")), prepend=os.pathsep)
    monkeypatch.setenv("SOPS_AGE_KEY", str(KEY))
    file = Path.home() / "secrets.yaml"
    file.write_text("token: made-up\n")
    subprocess.run(["sops", "encrypt", "--in-place", "--age", str(KEY.public), file], check=True, timeout=60)
    _write_recipes()
    with Secrets("sops", timeout=60, interactive=False) as secrets:
        assert secrets.get_many(SERVICE, ["token", "none"]) == {"token": "made-up"}


@pytest.mark.parametrize("name", ["../identity", "..", "-o", "a/b", "a\nb"])
def test_names_that_could_act_as_paths_or_options_are_rejected(folder: Path, name: str) -> None:
    with Secrets("mates", timeout=60, interactive=False) as secrets:
        with pytest.raises(PlatformError, match="another secret"):
            secrets.set(SERVICE, name, "x")
        assert secrets.get(SERVICE, name) is None
        assert secrets.delete(SERVICE, name) is False
    assert [*folder.rglob("*.age")] == []


def test_read_only_store_without_services_can_be_read_but_not_written() -> None:
    _write('[flat]\nget = ["printf", "of %s", "{name}"]\nlist = ["printf", "b\\na\\n"]\nentry = "{name}"\n')
    with Secrets("flat", timeout=60, interactive=False) as secrets:
        assert secrets.get_many(SERVICE) == {"a": "of a", "b": "of b"}
        for write in (lambda: secrets.set(SERVICE, "a", "x"), lambda: secrets.delete(SERVICE, "a")):
            with pytest.raises(ArgumentValueError, match=r"has no `(set|delete)` command"):
                write()


def test_error_omits_the_output_of_a_failed_command() -> None:
    _write('[loud]\nget = ["sh", "-c", "echo hunter2; echo hunter2 >&2; exit 3"]\nmissing = "nothing"\n')
    with Secrets("loud", timeout=60, interactive=False) as secrets:
        with pytest.raises(PlatformError, match="sh exited with status 3") as caught:
            secrets.get(SERVICE, "token")
        assert "hunter2" not in f"{caught.value} {caught.value.hint} {caught.value.__dict__}"
        with pytest.raises(ArgumentValueError, match="does not support listing"):
            secrets.list(SERVICE)


def test_missing_pattern_matches_stderr_after_an_empty_line() -> None:
    """The AWS CLI prints its errors in this form."""
    _write('[amazon]\nget = ["sh", "-c", "printf \'\\\\n(NotThere) no\\\\n\' >&2; exit 254"]\nmissing = "(NotThere)"\n')
    with Secrets("amazon", timeout=60, interactive=False) as secrets:
        assert secrets.get(SERVICE, "token") is None


def test_get_returns_none_if_the_commands_not_found_message_follows_warnings_on_stderr() -> None:
    """As Bitwarden's command prints it with a newer Node."""
    said = ["(node:1) [DEP0040] DeprecationWarning: made up", "(it shows where the warning was created)", "Not found."]
    command = ["sh", "-c", 'for line; do echo "$line" >&2; done; exit 1', "-", *said]
    _write(f"[bw]\nget = {json.dumps(command)}\nmissing = 'not found'\n")
    with Secrets("bw", timeout=60, interactive=False) as secrets:
        assert secrets.get(SERVICE, "token") is None


def test_stores_toml_may_have_a_bom_and_crlf() -> None:
    _write('\ufeff[mine]\r\nget = ["printf", "x"]\r\n')
    with Secrets("mine", timeout=60, interactive=False) as secrets:
        assert secrets.get(SERVICE, "token") == "x"


@pytest.mark.parametrize(("printed", "value"), [(r"x\r\n", "x"), (r"\357\273\277x\r\n", "x"), (r"x\r\r\n", "x\r")])
def test_trailing_crlf_and_bom_are_stripped_from_command_output(printed: str, value: str) -> None:
    _write(f"[mine]\nget = ['printf', '{printed}']\n")
    with Secrets("mine", timeout=60, interactive=False) as secrets:
        assert secrets.get(SERVICE, "token") == value


def test_hanging_command_raises_deadline_error() -> None:
    _write('[slow]\nget = ["sleep", "600"]\n')
    with Secrets("slow", timeout=0.3, interactive=False) as secrets:
        with pytest.raises(DeadlineError), under(0.3 + 10 * GRACE):
            secrets.get(SERVICE, "token")


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("[x", "is not valid TOML"),
        ('[x]\nset = ["y"]', "is missing the `get` command"),
        ('[x]\nget = "pass show"', "get must be an array of non-empty strings"),
        ('[x]\nget = ["y"]\nread = ["y"]', "unknown key: read"),
        ('[x]\nget = ["y"]\nentry = "{service}"', "entry must contain {name} exactly once"),
        ('["X Y"]\nget = ["y"]', "invalid store name"),
        ('[aws]\nget = ["y"]', "defines a store with a built-in name: aws"),
    ],
)
def test_invalid_stores_toml_raises_an_error_with_its_path(text: str, says: str) -> None:
    file = _write(text)
    with pytest.raises(ArgumentValueError, match=says) as caught:
        Secrets("x")
    assert str(file) in str(caught.value)
    assert caught.value.hint


def test_documented_recipes_are_valid_store_definitions() -> None:
    _write_recipes()
    for name in ("pass", "op", "bitwarden", "gopass", "keepass", "sops"):
        assert Secrets(name).operations.name == name


def test_stores_toml_is_rejected_if_it_is_world_writable() -> None:
    file = _write('[x]\nget = ["true"]')
    Secrets("x")
    file.chmod(0o666)
    with pytest.raises(AccessDeniedError, match="writable by all users"):
        Secrets("x")
    with pytest.raises(FactoryWagerError, match="writable by all users"):
        Secrets("y")


@pytest.mark.parametrize("lines", [r"a/b/\n└── password", r"\033[01;34mb\033[0m\n|-- one\n`-- two"])
def test_tree_listing_of_a_folder_is_not_returned_as_a_value(lines: str) -> None:
    _write(f"[tree]\nget = ['printf', '{lines}']\n")
    with Secrets("tree", timeout=60, interactive=False) as secrets:
        assert secrets.get("a", "b") is None
    _write("[plain]\nget = ['echo', '{entry}']\n")
    with Secrets("plain", timeout=60, interactive=False) as secrets:
        assert secrets.get("a", "b") == "a/b"


def test_set_raises_if_its_command_fails_with_output_matching_the_missing_pattern() -> None:
    argv = json.dumps(["sh", "-c", "cat > /dev/null; echo no such folder >&2; exit 1", "{entry}"])
    _write(f'[broken]\nget = {argv}\nset = {argv}\nmissing = "no such"\n')
    with Secrets("broken") as secrets, pytest.raises(PlatformError, match="`set` command reported"):
        secrets.set(SERVICE, "token", "made-up")
