"""A rotation asks the push records before a value stops working. The host and the target are folders."""

import re
from pathlib import Path

import pytest

from addons.rotation.offboarding import PRODUCTION, Offboarding, answer, read_value
from harness.colleagues import LIVE, Colleague
from harness.runner import Result

pytestmark = [pytest.mark.external, pytest.mark.long]

ROTATE = f"rotate API_KEY {PRODUCTION}"
TIMER = f"rotate --due --quiet {PRODUCTION}"  # as `--install-timer` has always written it
HOST = "(profile production)"


@pytest.fixture
def shop(tmp_path: Path) -> Offboarding:
    shop = Offboarding(tmp_path)
    shop.declare_drivers()
    shop.alice.fw(f"allow {PRODUCTION}")
    shop.push(shop.alice)
    return shop


def follow(user: Colleague, text: str, word: str) -> None:
    """Run the first command of a message that has a word."""
    user.shell(next(each for each in re.findall("`([^`]+)`", text) if word in each))


def follow_push(user: Colleague, text: str) -> None:
    follow(user, re.sub("(fw push[^`]*)`", r"\1 --yes`", text), "fw push")


def make_due(shop: Offboarding) -> None:
    with (shop.alice.directory / "factorywager.production.toml").open("a") as file:
        file.write("expires = 2020-01-01\n")
    shop.alice.fw(f"allow {PRODUCTION}")


def rotate_by_timer(shop: Offboarding) -> Result:
    """Start a rotation that waits for the host."""
    make_due(shop)
    done = shop.alice.fw(TIMER, status=22)
    assert LIVE in shop.valid, done
    return done


def read_records(user: Colleague) -> list[Path]:
    return [path for path in user.home.rglob("*.json") if "pushes" in path.parts]


def test_rotate_due_revokes_the_old_value_only_after_the_new_value_is_pushed(shop: Offboarding) -> None:
    alice = shop.alice
    done = alice.fw(f"{ROTATE} --dry-run")
    assert HOST in done.err, done
    assert answer(alice, ROTATE, ("anyway?", "n"))[0] == 22
    assert HOST in alice.fw(f"rotate --due --dry-run {PRODUCTION}").err
    assert HOST in alice.fw(f"rotate --resume --dry-run {PRODUCTION}").err
    shown = alice.fw(f"rotate --due --json {PRODUCTION}", status=22).json()
    assert shown["rotations"][0]["state"] == "draining"
    assert HOST in shown["problems"][0]
    done = alice.fw(TIMER, status=22)
    assert shop.valid == {LIVE, read_value(alice)}, done
    assert "API_KEY is waiting" in alice.fw("status").err
    follow_push(alice, done.err)
    alice.fw(TIMER)
    assert shop.valid == {shop.deployed}
    assert "is waiting" not in alice.fw("status").err


@pytest.mark.parametrize("way", ["hint", "forget", "terminal", "leaked", "script"])
def test_rotation_waiting_for_a_host_finishes_after_push_or_push_forget_or_an_override(
    shop: Offboarding, way: str
) -> None:
    alice = shop.alice
    done = rotate_by_timer(shop)
    resume = f"{ROTATE} --resume --no-wait"
    if way == "hint":
        follow(alice, done.err, "--yes")
    elif way == "forget":
        alice.fw(f"push command --forget {PRODUCTION}")
        alice.fw(TIMER)
    elif way == "terminal":
        assert answer(alice, resume, ("anyway?", "n"))[0] == 22
        assert LIVE in shop.valid
        assert answer(alice, resume, ("anyway?", "y"))[0] == 0
    elif way == "leaked":
        alice.fw(f"{ROTATE} --leaked")
    else:
        alice.fw(resume)
    assert shop.valid == {read_value(alice)}


def test_rotate_due_skips_a_deployed_secret_if_old_and_new_values_cannot_both_be_valid(shop: Offboarding) -> None:
    alice = shop.alice
    (shop.root / "single").touch()
    make_due(shop)
    done = alice.fw(TIMER, status=22)
    assert shop.valid == {LIVE}, done
    assert read_value(alice) == LIVE, done
    assert HOST in done.err, done
    assert alice.fw(f"{ROTATE} --status --json").json()["rotations"] == []
    follow(alice, done.err, "--yes")
    assert shop.valid == {read_value(alice)} != {LIVE}


def test_rotate_due_does_not_resume_a_rotation_that_would_invalidate_the_deployed_value(shop: Offboarding) -> None:
    alice = shop.alice
    (shop.root / "single").touch()
    door = shop.root / "open"
    script = door.read_text().replace('["install"', '["mint", "install"') + 'elif verb == "mint":\n    MINT\n'
    door.write_text(script.replace("MINT", "sys.exit(3)"))
    alice.fw(f"{ROTATE} --yes", status=17)
    door.write_text(script.replace("MINT", 'print("other8Zt3Wq5Ly1Mc")'))
    done = alice.fw(TIMER, status=22)
    assert shop.valid == {LIVE}, done
    follow(alice, done.err, "--yes")
    assert shop.valid == {read_value(alice)} != {LIVE}


def test_rotation_in_the_monorepo_root_waits_for_a_push_to_the_host_of_a_member_app(shop: Offboarding) -> None:
    alice, root = shop.alice, shop.alice.directory
    alice.fw(f"push command --forget {PRODUCTION}")
    manifest = root / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("[project]", '[project]\nmembers = ["web"]'))
    alice.directory = root / "web"
    alice.directory.mkdir()
    (alice.directory / "factorywager.toml").write_text("[secrets]\nAPI_KEY = {}\n")
    shop.push(alice)
    alice.directory = root
    follow_push(alice, rotate_by_timer(shop).err)
    alice.fw(TIMER)
    assert shop.valid == {shop.deployed}


def test_rotate_undo_asks_for_confirmation_only_if_the_new_value_may_be_deployed(shop: Offboarding) -> None:
    alice = shop.alice
    for line in (f"{ROTATE} --overlap 1h", f"{ROTATE} --undo", f"{ROTATE} --overlap 1h", "push --yes"):
        alice.fw(line)
    assert answer(alice, f"{ROTATE} --undo", ("anyway?", "n"))[0] == 22
    assert shop.valid == {LIVE, shop.deployed}
    alice.fw(f"{ROTATE} --undo")
    alice.fw("push --yes")
    assert (shop.valid, shop.deployed) == ({LIVE}, LIVE)


def test_rotate_due_keeps_the_old_value_valid_after_a_failed_push_or_a_damaged_push_record(shop: Offboarding) -> None:
    alice = shop.alice
    rotate_by_timer(shop)
    (shop.root / "down").touch()
    alice.fw("push --yes", status=17)
    alice.fw(TIMER, status=22)
    for path in read_records(alice):
        path.write_text("{")
    done = alice.fw(TIMER, status=22)
    assert "is damaged" in done.err, done
    assert LIVE in shop.valid, done


def test_rotation_waits_for_the_host_even_outside_the_project(shop: Offboarding) -> None:
    alice = shop.alice
    rotate_by_timer(shop)
    (row,) = alice.fw(f"{ROTATE} --status --json").json()["rotations"]
    alice.directory = alice.home
    timer = f"rotate --due --service {row['service']}"
    done = alice.fw(timer, status=22)
    assert LIVE in shop.valid, done
    follow_push(alice, done.err)
    alice.fw(timer)
    assert shop.valid == {shop.deployed}


@pytest.mark.parametrize("store", ["", "--store team"], ids=["own", "team"])
def test_rotation_of_a_team_only_secret_waits_for_hosts_pushed_from_the_personal_or_team_store(
    shop: Offboarding, store: str
) -> None:
    carol = shop.carol
    shop.alice.share()
    carol.git("pull -q")
    carol.fw(f"allow {PRODUCTION}")
    carol.fw(f"push command {PRODUCTION} {store} --yes -- {shop.root}/deploy {{name}}")
    for line in (ROTATE, f"rotate --resume {PRODUCTION}"):
        exit_status, output = answer(carol, line, ("anyway?", "n"))
        assert exit_status == 22, output
        assert LIVE in shop.valid, output
    status = carol.fw(f"status {store}").err
    assert "API_KEY is waiting" in status
    follow_push(carol, output)
    follow(carol, status, "--resume")
    assert shop.valid == {shop.deployed}


def test_rotate_warns_of_the_host_of_a_protected_value(shop: Offboarding) -> None:
    alice = shop.alice
    alice.prepare_protection()
    alice.fw(f"protect API_KEY {PRODUCTION}")
    alice.fw("push --yes")
    assert "in use on" in alice.fw(ROTATE).err
    alice.fw("push --yes")
    assert shop.valid == {shop.deployed}


def test_rotate_warns_of_the_host_of_an_inherited_composed_value(shop: Offboarding) -> None:
    alice = shop.alice
    alice.fw(f"push command --forget {PRODUCTION}")
    with (alice.directory / "factorywager.toml").open("a") as file:
        file.write('[secrets.TOKEN]\n[secrets.URL]\ncompose = "https://app:${TOKEN}@example.com"\n')
    alice.fw("set TOKEN", stdin=LIVE)
    alice.fw(f"push command {PRODUCTION} --only URL --yes -- {shop.root}/deploy {{name}}")
    done = alice.fw(f"rotate TOKEN --driver command --with command={shop.root}/open")
    assert "in use on" in done.err, done
    follow_push(alice, done.err)
    (new,) = shop.valid
    assert new in (shop.root / "host/URL").read_text()


def test_rotation_waits_for_the_push_of_a_dotenv_variable_that_interpolates_the_secret(shop: Offboarding) -> None:
    alice = shop.alice
    with (alice.directory / ".env.production").open("a") as file:
        file.write("URL=https://app:${API_KEY}@example.com\n")
    alice.fw("push --yes")
    rotate_by_timer(shop)
    alice.fw("push --only API_KEY --yes")
    alice.fw(TIMER, status=22)
    assert LIVE in shop.valid
    alice.fw("push --yes")
    alice.fw(TIMER)
    assert shop.valid == {shop.deployed}


def test_rotate_does_not_warn_if_no_deployed_value_is_revoked(shop: Offboarding) -> None:
    alice = shop.alice
    alice.fw("set API_KEY --yes", stdin="other8Zt3Wq5Ly1Mc")
    (shop.root / "door/other8Zt3Wq5Ly1Mc").touch()
    for line in (f"rotate API_KEY --driver command --with command={shop.root}/open", f"{ROTATE} --driver generated"):
        done = alice.fw(line)
        assert "in use on" not in done.err, done
