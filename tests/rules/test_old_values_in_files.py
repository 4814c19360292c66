"""A dotenv file that is imported or restored has a value that has been replaced since."""

import re

import pytest

from addons.rotation.offboarding import PRODUCTION, Offboarding, answer, read_value
from harness.colleagues import DEVELOPMENT, LIVE, found_team, import_project

pytestmark = [pytest.mark.long, pytest.mark.external]

NEW = {"default": "next3Bv7Xc1Zq9Wd", "production": "last8Kd2Pw6Ym4Hr"}
IMPORT = "import .env .env.production"


@pytest.mark.parametrize("is_exposed", [False, True])
def test_import_warns_of_values_the_team_replaced_before_prompting_and_undo_reverts_it(tmp_path, is_exposed):
    alice, _, _ = found_team(tmp_path)
    if is_exposed:
        alice.fw("team remove bob")
    for profile, value in NEW.items():
        alice.push_value(value, profile)
    alice.git("commit -qam change")
    alice.git("worktree add -q ../second")
    alice.directory = alice.home / "second"
    (alice.directory / ".env").write_text(f"API_KEY={DEVELOPMENT}\n")
    (alice.directory / ".env.production").write_text(f"API_KEY={LIVE}\n")
    status, screen = answer(alice, IMPORT, ("[Y/n/choose]", "y"), ("[y/N]", "y"))
    before = " ".join(screen.split()).partition("Overwrite ")[0]
    names = "API_KEY, API_KEY (production)"
    assert status == 0
    assert f"the team has replaced the imported value of {names}" in before, screen
    assert ("a removed member or an outsider knows" in before) == is_exposed
    assert f"already stored for {names}." in before
    assert "to replace it, run" not in " ".join(screen.split())
    alice.fw("import --undo")
    alice.directory = alice.home / "shop"
    assert [read_value(alice, ""), read_value(alice)] == list(NEW.values())


def test_undoing_says_which_lines_have_old_values(tmp_path):
    alice, _, _ = found_team(tmp_path)
    (alice.directory / ".env.local").write_text("MAIL_TOKEN=mail4Fg7Tq2Ns8Lb\n")
    alice.fw("import --yes .env.local")
    alice.fw("team push MAIL_TOKEN")
    alice.fw("team remove bob")
    alice.fw("set MAIL_TOKEN --yes", stdin=NEW["default"])
    alice.fw("team push MAIL_TOKEN")
    alice.push_value(NEW["production"])
    first = alice.fw("import --undo")
    assert b"(the OLD values stay): fw import --undo --all" in first.out
    assert "the team has replaced the value of MAIL_TOKEN in .env.local" in first.err
    assert "an outsider knows the value of MAIL_TOKEN in .env.local" in first.err
    assert "API_KEY" not in first.err
    second = alice.fw("import --undo --all")
    assert "an outsider knows the value of API_KEY in .env\n" in second.err
    assert ".env.production" not in second.err
    pattern = "No dotenv file has the stored value of mail-token.*: fw (.*)"
    found = re.search(pattern, second.text)
    assert found, second.text
    assert alice.fw(found[1]).text.strip() == NEW["default"]
    third = alice.fw("import --undo --all", status=3)
    assert "does not replace a line" in third.err
    assert "knows the value" in third.err


def test_undo_all_after_a_reimport_reports_that_it_kept_the_manifest(tmp_path):
    alice, _, _ = found_team(tmp_path)
    alice.fw("import --undo --all")
    alice.fw("import --yes .env")
    assert "Kept factorywager.toml, for" in alice.fw("import --undo --all").text


@pytest.mark.parametrize("is_declared", [True, False])
@pytest.mark.parametrize(("profile", "name"), [("default", ".env"), ("production", ".env.production")])
def test_a_rejected_import_says_how_to_use_the_stored_value(tmp_path, profile, name, is_declared):
    alice = found_team(tmp_path)[0] if is_declared else import_project(tmp_path)
    alice.fw(f"set API_KEY --profile {profile} --yes", stdin=NEW[profile])
    alice.fw("import --undo")
    done = alice.fw(f"{IMPORT} --yes", status=12)
    assert ("empty its line" in done.err) == is_declared
    command = re.search("stored value instead.*`fw (.*)`", done.err)[1]
    file = alice.directory / name
    if is_declared:
        file.write_text("API_KEY=\n")
        alice.fw(command.replace("NAME", "API_KEY"))
    else:
        file.write_text(f"API_KEY={alice.fw(command.replace('NAME', 'api-key')).text}")
    alice.fw(f"{IMPORT} --yes")
    assert read_value(alice, f"--profile {profile}") == NEW[profile]


def test_push_check_advises_removing_an_outdated_dotenv_line_to_use_the_stored_value(tmp_path):
    team = Offboarding(tmp_path)
    alice = team.alice
    team.push(alice)
    alice.fw("import --undo --all")
    alice.push_value(NEW["production"])
    done = alice.fw("push --check", status=20)
    assert "(remove that line to use the stored value;" in done.unwrapped
    (alice.directory / ".env.production").write_text("")
    team.push(alice)
    assert team.deployed == NEW["production"]


def test_commands_never_suggest_team_push_for_an_imported_value_that_the_team_replaced(tmp_path):
    alice, bob, _ = found_team(tmp_path)
    for line in re.findall("fw (delete .*)", alice.fw("import --undo --all").text):
        alice.fw(f"{line} --yes")
    for profile, value in NEW.items():
        bob.fw(f"set API_KEY --profile {profile} --store team --yes", stdin=value)
    bob.share()
    alice.git("pull -q")
    for line in (f"{IMPORT} --yes", "check", f"check {PRODUCTION}", "status"):
        done = alice.fw(line)
        said = done.unwrapped
        assert "newer" not in said
        assert "fw team push" not in said, said
        assert ("the team has replaced" in said) == line.startswith("import")
        assert ("is outdated" in said) == (line == "status")
    assert "is outdated" not in alice.fw("setup").err
    for command in re.findall("`fw (team pull [^`]*)`", said):
        alice.fw(command)
    assert "is outdated" not in alice.fw("status").text
    assert [read_value(alice, ""), read_value(alice)] == list(NEW.values())
