"""The guides on checking, protecting, scanning, rotating, backing up and auditing show what the terminal shows."""

import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import pytest

from harness.default_store import remember_vault
from harness.pages.journey import follow
from harness.parts import require
from harness.shell import Shell

pytestmark = pytest.mark.long

GUIDES: Final = Path(__file__).parents[2] / "docs" / "guides"
SESSION_KEY: Final = "kq83Jd92mZx7Lp04Vw6Ty1Bn"
STRIPE_KEY: Final = "sk_test_Zr5u8Qw1Xc7Vb3Nm9Kl2Hj6G"
PASSPHRASE: Final = "a passphrase of several words"


def read_sections(page: str) -> dict[str, str]:
    """The text of a guide by its headings; the introduction has the heading ``""``."""
    first, *others = re.split(r"^## ", (GUIDES / page).read_text(), flags=re.M)
    return {"": first} | {section.partition("\n")[0]: section for section in others}


def run_line(shell: Shell, line: str) -> str:
    shown = shell.type(line)
    assert shown.status == 0, f"$ {line}\n{shown.text}"
    return shown.text.strip()


@pytest.fixture
def home() -> Iterator[Path]:
    """A home directory with a project. Its path is short, because the output must fit 80 columns."""
    with TemporaryDirectory(prefix="fw") as directory:
        home = Path(directory)
        home.chmod(0o755)
        (home / ".gitconfig").write_text("[user]\nname = Made Up\nemail = made-up@example.com\n")
        (home / "shop").mkdir()
        (home / "shop/.env").write_text(f"SESSION_KEY={SESSION_KEY}\nSTRIPE_KEY={STRIPE_KEY}\nPORT=3000\n")
        (home / "shop/deploy.sh").write_text('#!/bin/sh\ntest -n "$STRIPE_KEY"\n')
        (home / "shop/deploy.sh").chmod(0o755)
        remember_vault(home / ".local/share/factorywager")
        yield home


@pytest.fixture
def shell(home: Path) -> Iterator[Shell]:
    """A shell in the project, before its import."""
    require("git")
    environment = {
        "HOME": str(home),
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        "LANG": "C.UTF-8",
        **{name: value for name, value in os.environ.items() if name.startswith(("PYTHONPATH", "COVERAGE_"))},
    }
    shell = Shell(environment, home / "shop")
    run_line(shell, "git init -q")
    yield shell
    shell.close()


@pytest.fixture
def imported(shell: Shell) -> Shell:
    run_line(shell, "fw import --yes")
    return shell


def test_checkup_finds_credentials_and_its_fixes_remove_them(shell: Shell, home: Path) -> None:
    (home / ".aws").mkdir()
    (home / ".aws/credentials").write_text(
        "[default]\naws_access_key_id = AKIAQ3MADEUP7XK2M4ZB\n"
        "aws_secret_access_key = q8Zr5u8Qw1Xc7Vb3Nm9Kl2Hj6GmadeUp0Tt4Yy1A\n"
    )
    section = read_sections("scan.md")["Check your computer for plaintext credentials"]
    follow(section, shell, statuses={"fw checkup": 20})
    run_line(shell, "fw import --yes && fw integrate aws")
    assert "unprotected secrets" in run_line(shell, "fw checkup")


def test_a_secret_is_protected_used_and_unprotected(imported: Shell, home: Path) -> None:
    page = read_sections("protect.md")
    (home / "phrase").touch(0o600)
    (home / "phrase").write_text(PASSPHRASE)
    # the page describes the first use in words
    run_line(imported, "fw set other --generate --service other")
    run_line(imported, "fw protect other --service other --yes --passphrase-file ~/phrase")
    run_line(imported, "fw delete other --service other --yes")
    follow(page["Protect a secret"], imported)
    assert imported.type("fw get STRIPE_KEY --no-input").status == 5
    follow(page["Use a protected secret"] + page["Remove the protection"], imported, secret=PASSPHRASE)
    assert run_line(imported, "fw get STRIPE_KEY --no-input") == STRIPE_KEY


def test_scan_guide_finds_a_leaked_secret_and_its_pre_commit_hook_blocks_a_new_leak(imported: Shell) -> None:
    page = read_sections("scan.md")
    run_line(imported, f"echo {SESSION_KEY} > notes.txt && chmod 644 notes.txt")
    run_line(imported, "git add notes.txt && git commit -qm Notes && chmod -R go+rX .")
    follow(page["Find copies of your secrets"], imported, statuses={"fw scan .": 20})
    run_line(imported, f"echo {STRIPE_KEY} >> deploy.sh && git add deploy.sh")
    follow(page["Block secrets before you commit"], imported, statuses={'git commit -m "Add the deploy script"': 1})
    assert run_line(imported, "git rev-list --count HEAD") == "1"


def test_a_scan_is_incomplete_until_a_short_value_is_excluded(imported: Shell) -> None:
    run_line(imported, "echo 4711 | fw set door-pin")
    follow(read_sections("../reference/scanning.md")["Incomplete scans"], imported, statuses={"fw scan .": 21})


def test_rotate_guide_examples_rotate_undo_and_schedule_a_secret(imported: Shell, home: Path) -> None:
    page, manifest = read_sections("rotate.md"), home / "shop/factorywager.toml"
    follow(page["Rotate a secret"], imported)
    assert run_line(imported, "fw get SESSION_KEY") != SESSION_KEY
    follow(page["Undo or resume a rotation"], imported)
    assert run_line(imported, "fw get SESSION_KEY") == SESSION_KEY

    def declare_schedule(_language: str, block: str) -> None:
        manifest.write_text(manifest.read_text().replace("SESSION_KEY = {}\n", "") + block)

    follow(page["Rotate on a schedule"], imported, edit=declare_schedule)
    follow(read_sections("../reference/rotation.md")[""], imported)
    assert len(run_line(imported, "fw get SESSION_KEY")) == 64


def test_a_backup_is_made_restored_and_scheduled(imported: Shell, home: Path) -> None:
    page = read_sections("backup.md")
    run_line(imported, "cd ~")
    follow(page["Make a backup"], imported)
    run_line(imported, "(cd shop && fw delete STRIPE_KEY --yes)")
    (backup,) = (home / "backups").glob("*.age")
    follow(re.sub(r"laptop-\S+\.age", backup.name, page["Restore a backup"]), imported)
    assert run_line(imported, "(cd shop && fw get STRIPE_KEY)") == STRIPE_KEY
    (key,) = re.findall(r"^age1\w+", (home / "sheet.txt").read_text(), re.M)
    # systemd need not be running if it is named
    follow(page["Schedule daily backups"].replace("age1… --install-timer", f"{key} --install-timer systemd"), imported)
    (unit,) = home.glob(".config/systemd/user/factorywager-backup-*.service")
    assert key in unit.read_text()


def test_the_audit_log_shows_who_read_a_secret(imported: Shell) -> None:
    page = read_sections("audit.md")
    follow(page["See who used a secret"] + page["Detect tampering"], imported)
