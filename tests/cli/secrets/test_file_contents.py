"""A variable that is delivered as a file takes the file's contents, and not its path."""

import pytest

from factorywager.cli.secrets.mistyped_paths import is_mistyped_path
from harness.terminal import at_terminal

_CONTENTS = '{"key": "made-up-7Qb2"}'
_PROBLEM = "ACCOUNT needs a file's contents, not its path"


@pytest.fixture
def shop(command):
    (command.directory / "factorywager.toml").write_text(
        '[project]\nname = "shop"\n[secrets.ACCOUNT]\nas = { file = "sa.json" }\n'
        '[secrets.GCP]\nrequired = false\nas = { file = "gcp.json", variable = "GCP_CREDENTIALS" }\n'
        "[secrets.KEY_PATH]\nrequired = false\n[profiles.staging]\n"
    )
    (command.directory / "my key.json").write_text(_CONTENTS)
    return command


@pytest.mark.parametrize("path", ["my key.json", "@my key.json", "'my key.json' ", "my\\ key.json"])
def test_set_rejects_the_path_of_a_file(shop, path):
    done = shop.fw("set ACCOUNT", "--", path, status=2)
    assert _PROBLEM in done.unwrapped
    assert "key.json" not in done.err
    assert shop.fw("get ACCOUNT", status=None).text == ""  # any failure


@pytest.mark.parametrize("path", ["my kye.json", "~/Downloads/key", "./key", "keys/account", "my key.jsn"])
def test_set_rejects_a_mistyped_path_and_keeps_the_value(shop, path):
    (shop.directory / "keys").mkdir()
    shop.fw("set ACCOUNT", stdin=_CONTENTS)
    assert "there is no such file" in shop.fw("set ACCOUNT", stdin=path, status=2).unwrapped
    assert shop.fw("get -n ACCOUNT").text == _CONTENTS


@pytest.mark.parametrize(
    "text", ["/9j/4AAQ+b3/Zx==", "/Zx7", "eyJhbGc.eyJzdWI.c2ln", "https://a.test/k.json", "ca=a.pem"]
)
def test_contents_that_resemble_a_path_are_not_taken_for_one(text):
    assert not is_mistyped_path(text)


def test_set_rejects_a_path_for_the_variable_that_names_another_secrets_file(shop):
    assert "run `fw set GCP < FILE`" in shop.fw("set GCP_CREDENTIALS", "my key.json", status=2).unwrapped


@pytest.mark.posix("a shell's redirection")
def test_the_hint_stores_the_contents_for_the_same_profile(shop):
    done = shop.fw("set ACCOUNT --profile staging", stdin="my key.json\n", status=2)
    assert "run `fw set ACCOUNT --profile staging < FILE`" in done.unwrapped
    shop.shell("fw set ACCOUNT --profile staging < 'my key.json'")
    assert shop.fw("get -n ACCOUNT --profile staging").text == _CONTENTS


@pytest.mark.posix("a shell's redirection")
def test_a_redirected_file_may_contain_a_path(shop):
    (shop.directory / "pointer").write_text("pointer")
    shop.shell("fw set ACCOUNT < pointer")
    assert shop.fw("get -n ACCOUNT").text == "pointer"


@pytest.mark.parametrize(("name", "value"), [("KEY_PATH", "my key.json"), ("ACCOUNT", _CONTENTS), ("ACCOUNT", ".")])
def test_other_variables_and_other_values_are_stored(shop, name, value):
    shop.fw("set", name, "--", value)
    assert shop.fw("get -n", name).text == value


@pytest.mark.posix("pseudo-terminals")
def test_setup_asks_again_after_a_path(shop):
    terminal = at_terminal(shop, "setup", "ACCOUNT")
    for answer in ("my key.json", _CONTENTS):
        terminal.expect("Value for ACCOUNT: ")
        terminal.type(f"{answer}\r")
    assert terminal.end() == 0
    assert _PROBLEM in terminal.screen
    assert shop.fw("get -n ACCOUNT").text == _CONTENTS


def test_setup_and_rotate_reject_a_piped_path(shop):
    assert _PROBLEM in shop.fw("setup ACCOUNT", stdin="my key.json", status=14).unwrapped
    shop.fw("set ACCOUNT", stdin=_CONTENTS)
    assert _PROBLEM in shop.fw("rotate ACCOUNT --driver by-hand --yes", stdin="my key.json", status=2).unwrapped
    assert shop.fw("get -n ACCOUNT").text == _CONTENTS


@pytest.mark.parametrize("option", ["--file x", "--from-file=x"])
def test_a_file_option_points_to_redirection(command, option):
    done = command.fw(f"set KEY {option}", status=2)
    assert "fw set NAME < FILE" in done.unwrapped
    assert "--profile" not in done.err


def test_a_mistyped_profile_option_is_still_corrected(command):
    assert "did you mean --profile?" in command.fw("set KEY --profle x", status=2).err


def test_the_hint_for_binary_data_names_the_encoding_key(command):
    assert '`encoding = "base64"`' in command.fw("set KEYSTORE", stdin=b"\x30\x82\xff", status=2).unwrapped
