"""References, seeds, notes and attachments of a database that KeePassXC wrote, compared with `keepassxc-cli`."""

import subprocess
import time
from base64 import b32encode, b64encode
from html import escape
from pathlib import Path
from uuid import UUID

import pytest

from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue
from factorywager.formats.password_managers import keepass
from factorywager.formats.password_managers.totp import Totp
from harness.command_line import CommandLine
from harness.parts import require

pytestmark = [pytest.mark.external, pytest.mark.xdist_group("keepass_items")]

RAW = b"made-up seed 0123456"
SEED = b32encode(RAW).decode()
KEY = "-----BEGIN MADE UP KEY-----\nbWFkZSB1cA==\n-----END MADE UP KEY-----\n"
FIRST = UUID(int=0xABC001).hex

RESOLVED = {
    "by-uuid": f"{{REF:P@I:{FIRST.upper()}}}",
    "by-title": "a{REF:U@T:main}b{REF:p@t:main}",
    "by-others": "{REF:T@U:alice} {REF:I@P:Vx8Rm2Kq9TzLw4} {REF:A@O:custom} {REF:N@T:main}",
    "chain": "{REF:P@T:by-uuid}",
    "own": "x{TITLE}y{username}z{S:extra}",
    "url": "{URL} {URL:HOST} {URL:PORT} {URL:SCM} {URL:PATH} {URL:QUERY} {URL:RMVSCM} {URL:USERINFO} {URL:PASSWORD}",
    "text": "p{a}ss{}{REF:X@Y:z}{s:none}{TITLE",
}
UNRESOLVED = {
    "dangling": ("{REF:P@T:Main}", "entry that does not exist"),
    "no-field": ("a{S:none}", "field that does not exist"),
    "circle": ("x{PASSWORD}", "circular"),
    "changing": ("pin{TOTP}", "changes"),
    "converted": ("{T-CONV:/{USERNAME}/Upper/}", "not supported"),
}
SEEDS = {
    "otp-url": {"otp": f"otpauth://totp/a?secret={SEED}&digits=9&period=60&algorithm=SHA512"},
    "otp-steam": {"otp": f"otpauth://totp/a?secret={SEED}&digits=5&encoder=steam"},
    "otp-typos": {"otp": "otpauth://totp/a?secret=J8SWY3DPEHPK3P01"},
    "keeotp": {"otp": f"key={SEED}&size=8&step=45&otpHashMode=SHA256"},
    "legacy": {"TOTP Seed": SEED.lower(), "TOTP Settings": "60;8"},
    "legacy-steam": {"TOTP Seed": SEED, "TOTP Settings": "30;S"},
}
# KeePassXC 2.7.4 does not read KeePass 2's fields, so their codes come from oathtool.
NATIVE = {"": RAW.decode(), "-Hex": RAW.hex(" "), "-Base32": SEED, "-Base64": b64encode(RAW).decode()}
SETTINGS = {"TimeOtp-Length": "8", "TimeOtp-Period": "60", "TimeOtp-Algorithm": "HMAC-SHA-256"}


def _run_cli(*arguments: str | Path) -> str:
    argv = [*require("keepassxc-cli"), *map(str, arguments)]
    return subprocess.run(argv, input="pw\npw\n", capture_output=True, text=True, check=True, timeout=60).stdout


@pytest.fixture(scope="module")
def database(tmp_path_factory: pytest.TempPathFactory) -> Path:
    common = {"UserName": "bob", "URL": "https://u:p@Example.com:8443/a/b?c=d#e", "extra": "{TITLE}!"}
    entries = {
        "main": {"UserName": "alice", "Password": "Vx8Rm2Kq9TzLw4", "URL": "u", "Notes": "1111 2222", 'a"b': "custom"},
        **{title: {**common, "Password": text} for title, text in RESOLVED.items()},
        **{title: {"Password": text} for title, (text, _) in UNRESOLVED.items()},
        **SEEDS,
        **{f"native{suffix}": {f"TimeOtp-Secret{suffix}": text, **SETTINGS} for suffix, text in NATIVE.items()},
        "counted": {"HmacOtp-Secret-Base32": SEED},
    }
    xml = "".join(
        f"<Entry><UUID>{b64encode(UUID(int=0xABC000 + number).bytes).decode()}</UUID>"
        + "".join(
            f"<String><Key>{escape(key)}</Key><Value>{escape(value)}</Value></String>"
            for key, value in {"Title": title, **fields}.items()
        )
        + "</Entry>"
        for number, (title, fields) in enumerate(entries.items(), 1)
    )
    folder = tmp_path_factory.mktemp("keepass")
    source, path = folder / "all.xml", folder / "all.kdbx"
    source.write_text(f"<KeePassFile><Root><Group><Name>r</Name><Notes>n</Notes>{xml}</Group></Root></KeePassFile>")
    _run_cli("import", "--set-password", "--decryption-time", "100", source, path)
    for name, content in {"id_ed25519": KEY.encode(), "photo": b"\xff\xd8\0"}.items():
        (folder / name).write_bytes(content)
        _run_cli("attachment-import", path, "main", name, folder / name)
    return path


@pytest.fixture(scope="module")
def found_values(database: Path) -> dict[str, FoundValue]:
    return {found.key: found for found in keepass.unlock(database.read_bytes(), database.name, "pw")}


@pytest.mark.long
@pytest.mark.parametrize("title", RESOLVED)
def test_a_password_is_what_keepassxc_shows(title: str, database: Path, found_values: dict[str, FoundValue]) -> None:
    found = found_values[f"{title}.Password"]
    assert (found.value + "\n", found.origin) == (_run_cli("show", "-q", "-a", "Password", database, title), None)


@pytest.mark.parametrize("title", UNRESOLVED)
def test_keepass_password_with_an_unresolvable_placeholder_is_excluded_with_a_reason(
    title: str, found_values: dict[str, FoundValue]
) -> None:
    judgement = judge_found_value(found_values[f"{title}.Password"])
    assert judgement.must_stay
    assert UNRESOLVED[title][1] in judgement.exclusion_reason


@pytest.mark.parametrize("key", ['main."a\\"b"', "groups.r.Notes"])
def test_unprotected_field_and_group_note_are_secrets(key: str, found_values: dict[str, FoundValue]) -> None:
    judgement = judge_found_value(found_values[key])
    assert judgement.suspicion
    assert not judgement.must_stay


@pytest.mark.parametrize("key", ["main.UserName", "main.URL", 'legacy."TOTP Settings"'])
def test_metadata_of_an_entry_is_not_a_secret(key: str, found_values: dict[str, FoundValue]) -> None:
    assert not judge_found_value(found_values[key]).suspicion


@pytest.mark.parametrize("title", SEEDS)
def test_totp_seed_from_a_keepassxc_database_gives_the_same_code_as_keepassxc_cli(
    title: str, database: Path, found_values: dict[str, FoundValue]
) -> None:
    codes = Totp.parse((found_values.get(f"{title}.otp") or found_values[f'{title}."TOTP Seed"']).value)
    before = time.time()
    shown = _run_cli("show", "-q", "--totp", database, title).strip()
    assert shown in {codes.code_at(moment) for moment in range(int(before), int(time.time()) + 1)}


@pytest.mark.parametrize("suffix", NATIVE)
def test_totp_seed_in_keepass_2_fields_gives_the_same_code_as_oathtool(
    suffix: str, found_values: dict[str, FoundValue]
) -> None:
    argv = [*require("oathtool"), "--totp=sha256", "-d8", "-s60", "--now=@1700000000", RAW.hex()]
    code = subprocess.run(argv, capture_output=True, text=True, check=True, timeout=60).stdout.strip()
    assert Totp.parse(found_values[f"native{suffix}.TimeOtp-Secret{suffix}"].value).code_at(1_700_000_000) == code


@pytest.mark.long
def test_migrate_stores_supported_items_and_reports_the_rest(command: CommandLine, database: Path) -> None:
    done = command.fw("migrate --secrets", str(database), "--json", stdin="pw\n", status=20)
    assert "HOTP" in done.err
    left = {each["variable"]: each["why"] for each in done.json()["left"]}
    assert "binary attachment" in left["main.attachments.photo"]
    assert "dangling.Password" in left
    for name, value in {"main.attachments.id-ed25519": KEY, "main.notes": "1111 2222"}.items():
        assert command.fw("get -n", name).out == value.encode()
    assert len(command.fw("otp", "legacy.totp seed").out.strip()) == 8
