"""A rotation waits for what a push has recorded: skipped secrets, built values, and copies of a password."""

import json
import re
import shlex
import sys
from pathlib import Path

import pytest

from addons.push.project import LIVE, MAIL, VERCEL, PushProject
from addons.rotation.offboarding import DOOR, PRODUCTION, answer

pytestmark = pytest.mark.external

RESUME = f"rotate --due {PRODUCTION}"  # unlike --resume, it waits without a terminal
URL = "smtp://app:{}@mail.example.com"


@pytest.fixture
def shop(command) -> PushProject:
    shop = PushProject(command.directory)
    shop.import_files()
    door = shop.root.parent / "door"
    door.mkdir()
    (door / MAIL).touch()
    (shop.bin / "open").write_text(DOOR.format(python=sys.executable, door=str(door)))
    (shop.bin / "open").chmod(0o755)
    return shop


def rotate(shop: PushProject) -> str:
    """Store a new value, and decline to revoke the old one."""
    line = f"rotate MAIL_PASSWORD {PRODUCTION} --driver command --with command={shop.bin}/open"
    status, screen = answer(shop, line, ("anyway?", "n"))
    assert status == 22, screen
    return " ".join(screen.split())


def list_valid(shop: PushProject) -> set[str]:
    return {path.name for path in (shop.root.parent / "door").iterdir()}


def follow(shop: PushProject, text: str, word: str) -> None:
    hint = next(each for each in re.findall("`fw ([^`]+)`", text) if word in each)
    shop.fw("", *shlex.split(hint), "--yes")


def add_url(shop: PushProject) -> Path:
    path = shop.root / ".env.production"
    path.write_text(f"{path.read_text()}MAIL_URL={URL.format('${MAIL_PASSWORD}')}\n")
    return path


@pytest.mark.parametrize("change", ["no file", "renamed", "rewritten by 1.5.0"])
@pytest.mark.long
def test_rotation_waits_for_a_composed_value_whose_dotenv_line_is_gone(shop: PushProject, change: str) -> None:
    path = add_url(shop)
    text = path.read_text()
    shop.fw(f"push {VERCEL}")
    if change == "renamed":
        path.write_text(text.replace("MAIL_URL", "SMTP_URL"))
    else:
        path.unlink()
    if change == "rewritten by 1.5.0":
        document = json.loads(shop.record.read_text())
        del document["targets"][0]["entries"]
        shop.record.write_text(json.dumps(document))
    rotate(shop)
    shop.fw("push --yes", status=22)
    assert "cannot update MAIL_URL" in shop.fw(RESUME, status=22).output
    assert MAIL in list_valid(shop)
    if change != "renamed":
        path.write_text(text)
    shop.fw("push --prune --yes")
    shop.fw(RESUME)
    assert list_valid(shop) == {shop.values["MAIL_PASSWORD"]}
    assert MAIL not in str(shop.values)


@pytest.mark.long
def test_rotation_does_not_wait_for_an_unrelated_composed_value(shop: PushProject) -> None:
    path = shop.root / ".env.production"
    path.write_text("PAY_URL=https://app:${STRIPE_SECRET_KEY}@example.com\n")
    shop.fw(f"push {VERCEL}")
    path.unlink()
    rotate(shop)
    shop.fw("push --only MAIL_PASSWORD --yes")
    shop.fw(RESUME)


@pytest.mark.parametrize("way", ["--force", "--forget"])
@pytest.mark.long
def test_rotation_waits_for_a_host_where_every_secret_was_skipped(shop: PushProject, way: str) -> None:
    shop.set_on_host("MAIL_PASSWORD", MAIL)
    shop.set_on_host("STRIPE_SECRET_KEY", LIVE)
    shop.fw(f"push {VERCEL} --dry-run", status=22)
    assert not list(Path(shop.env["FACTORYWAGER_HOME"]).glob("pushes/*/*.json"))
    shop.fw(f"push {VERCEL}", status=22)
    assert json.loads(shop.record.read_text())["targets"] == []  # all that 1.5.0 reads
    assert "has not been pushed" in shop.fw("push --check", status=3).err
    said = rotate(shop)
    assert MAIL in list_valid(shop)
    follow(shop, said, way)
    shop.fw(RESUME)
    assert MAIL not in list_valid(shop)
    assert (shop.values["MAIL_PASSWORD"] == MAIL) == (way == "--forget")


@pytest.mark.long
def test_rotation_waits_if_the_secret_was_changed_on_the_host(shop: PushProject) -> None:
    shop.fw(f"push {VERCEL}")
    rotate(shop)
    shop.fw("push --yes")
    shop.set_on_host("MAIL_PASSWORD", MAIL)
    shop.fw("push --yes", status=22)
    follow(shop, shop.fw(RESUME, status=22).output, "--force")
    shop.fw(RESUME)
    assert list_valid(shop) == {shop.values["MAIL_PASSWORD"]}


@pytest.mark.long
def test_rotation_waits_for_another_secret_that_contains_the_password(shop: PushProject) -> None:
    with (shop.root / ".env.production").open("a") as file:
        file.write(f"QUEUE_URL={URL.format(MAIL)}\n")
    shop.fw("import .env.production")
    shop.fw(f"push {VERCEL}")
    assert "QUEUE_URL (production) also contains the old value" in rotate(shop)
    shop.fw("push --yes")
    assert "QUEUE_URL contains the same password" in shop.fw(RESUME, status=22).output
    shop.fw(f"set QUEUE_URL {PRODUCTION} --yes", stdin=URL.format(shop.values["MAIL_PASSWORD"]))
    shop.fw(RESUME, status=22)
    shop.fw("push --yes")
    shop.fw(RESUME)
    assert MAIL not in list_valid(shop)


@pytest.mark.long
def test_rotate_due_suggests_the_commands_for_other_profiles(shop: PushProject) -> None:
    (shop.root / "factorywager.production.toml").write_text(
        "[secrets.MAIL_PASSWORD]\nexpires = 2020-01-01\n"
        f'rotate = {{ driver = "command", command = "{shop.bin}/open" }}\n'
    )
    assert f"MAIL_PASSWORD is due; run `fw rotate --due {PRODUCTION}`" in shop.fw("rotate --due").output
    said = shop.fw(f"rotate --due {PRODUCTION}", status=22).output
    assert f"`fw allow {PRODUCTION}`" in said
    assert "No secrets are due" not in said
    shop.fw(f"push {VERCEL}")
    rotate(shop)
    assert "a rotation is not finished" in shop.fw("rotate --due").output


def test_install_timer_uses_a_different_timer_name_for_each_profile(shop: PushProject) -> None:
    outputs = [shop.fw(f"rotate --install-timer launchd {option}").output for option in ("", PRODUCTION)]
    assert len(set(re.findall("factorywager-rotate-[0-9a-f]{8}", "".join(outputs)))) == 2
