"""`rotate --exposed` with a user who mistypes, enters an unfit value, or undoes a step."""

from pathlib import Path

import pytest

from addons.rotation.offboarding import EXPOSED, PRODUCTION, Offboarding, answer, read_steps, read_value
from harness.colleagues import LIVE

pytestmark = [pytest.mark.long, pytest.mark.external]

NEW = "next3Bv7Xc1Zq9Wd"
REPLACE = f"{EXPOSED} API_KEY {PRODUCTION} --yes"
MENU = "[q]uit? [s]"


def test_rotate_exposed_stores_a_much_shorter_value_only_after_confirmation(manual: Offboarding) -> None:
    assert "much shorter than the old one" in manual.alice.fw(REPLACE, stdin="null", status=22).err
    assert (read_value(manual.alice), manual.deployed) == (LIVE, LIVE)
    dialogue = [(MENU, "e"), ("value for", "s"), ("anyway?", ""), ("value for", "4821"), ("anyway?", "y")]
    _, screen = answer(manual.alice, f"{EXPOSED} {PRODUCTION}", *dialogue, ("Make 1 change", "n"))
    assert read_value(manual.alice) == "4821"
    assert "Replaced API_KEY (production)." in screen


def test_noninteractive_rotate_exposed_rejects_a_value_without_the_old_token_format(tmp_path: Path) -> None:
    team = Offboarding(tmp_path)
    old = "SK" + "3f9a1c7e5b2d8046" * 2
    team.alice.push_value(old)
    team.remove_bob()
    assert "the format of the old one (Twilio API key)" in team.alice.fw(REPLACE, stdin=NEW, status=22).err
    assert read_value(team.alice) == old
    new = "SK" + "70c4e2a9d6b1f853" * 2
    team.alice.fw(REPLACE, stdin=new, status=22)
    assert read_value(team.alice) == new


def test_rotate_exposed_menu_asks_again_if_the_answer_is_not_a_listed_choice(manual: Offboarding) -> None:
    dialogue = [(MENU, "SK015b"), (MENU, "g7Hq"), (MENU, "Skip")]
    status, screen = answer(manual.alice, f"{EXPOSED} {PRODUCTION}", *dialogue)
    assert (status, screen.count("SK015b"), read_value(manual.alice)) == (22, 1, LIVE), screen


def test_shared_development_value_is_rejected_for_a_restricted_profile(manual: Offboarding) -> None:
    manual.alice.fw("team restrict production")
    manual.alice.fw("set API_KEY --store team", stdin=NEW)
    assert "that value is exposed too" in manual.alice.fw(REPLACE, stdin=NEW, status=22).err
    assert read_value(manual.alice) == LIVE


@pytest.mark.parametrize("is_pushed", [True, False])
def test_rotate_undo_warns_about_the_host_only_if_the_new_value_was_pushed(
    manual: Offboarding, is_pushed: bool
) -> None:
    if is_pushed:
        manual.alice.fw(REPLACE, stdin=NEW, status=22)
    else:
        answer(manual.alice, f"{EXPOSED} {PRODUCTION}", (MENU, "e"), ("value for", NEW), ("Make 1 change", "n"))
    done = manual.alice.fw(f"rotate API_KEY --undo {PRODUCTION}")
    assert read_value(manual.alice) == LIVE
    assert manual.deployed == (NEW if is_pushed else LIVE)
    assert ("(profile production) may still have the value of API_KEY" in done.err) == is_pushed, done


def test_secret_redeclared_as_public_is_removed_from_the_checklist(manual: Offboarding) -> None:
    alice = manual.alice
    for options in (f"{PRODUCTION} --store team", PRODUCTION, "--store team", "--undeclare"):
        alice.fw(f"delete API_KEY {options}")
    alice.fw(f"project add API_KEY --public --default {LIVE}")
    alice.fw(f"push --forget --only API_KEY {PRODUCTION}")
    assert read_steps(alice) == {}
    alice.fw(EXPOSED)
    assert manual.deployed == LIVE
    done = alice.fw("status")
    assert "API_KEY" not in done.output, done
    alice.share()
    manual.carol.git("pull -q")
    for user in (alice, manual.carol):
        assert user.fw(f"run {PRODUCTION} -- printenv API_KEY").text.strip() == LIVE


@pytest.mark.smoke
def test_rotate_exposed_rejects_a_path_for_a_secret_that_is_delivered_as_a_file(manual: Offboarding) -> None:
    folder = manual.alice.directory
    manifest = folder / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("API_KEY = {}", 'API_KEY = { as = { file = "key.json" } }'))
    (folder / "downloaded-key.json").write_text(NEW)
    assert "not its path" in manual.alice.fw(REPLACE, stdin="downloaded-key.json", status=22).err
    assert read_value(manual.alice) == LIVE
