"""`otp` gives the codes of RFC 6238 and of oathtool, from the setup keys and URLs that services show."""

import subprocess
import time
from base64 import b32encode

import pytest

from factorywager.errors import CorruptError
from factorywager.formats.password_managers.totp import Totp
from harness.command_line import CommandLine
from harness.parts import require

SECRET = "JBSWY3DPEHPK3PXP"
URL = f"otpauth://totp/Example:alice?secret={SECRET}&issuer=Example"

# RFC 6238, appendix B: its seeds repeat these digits to the length of the hash
SEEDS = {"SHA1": 20, "SHA256": 32, "SHA512": 64}
VECTORS = {
    59: ("94287082", "46119246", "90693936"),
    1111111109: ("07081804", "68084774", "25091201"),
    1111111111: ("14050471", "67062674", "99943326"),
    1234567890: ("89005924", "91819424", "93441116"),
    2000000000: ("69279037", "90698825", "38618901"),
    20000000000: ("65353130", "77737706", "47863826"),
}


def _seeded(name: str) -> str:
    secret = b32encode((b"1234567890" * 7)[: SEEDS[name]]).decode()
    return f"otpauth://totp/x?secret={secret}&algorithm={name}&digits=8"


@pytest.mark.parametrize("moment", VECTORS)
def test_totp_matches_the_rfc_6238_test_vectors(moment: int) -> None:
    assert tuple(Totp.parse(_seeded(name)).code_at(moment) for name in SEEDS) == VECTORS[moment]


@pytest.mark.external
@pytest.mark.parametrize(
    ("query", "options"),
    [
        ("", ["--totp"]),
        ("&amp;digits=8&amp;period=60", ["--totp", "--digits=8", "--time-step-size=60s"]),
        ("&digits=7&period=60", ["--totp", "--digits=7", "--time-step-size=60s"]),
        ("&digits=8&algorithm=SHA256", ["--digits=8", "--totp=sha256"]),
        ("&algorithm=sha-512&period=15", ["--totp=sha512", "--time-step-size=15s"]),
    ],
)
def test_totp_matches_oathtool(query: str, options: list[str]) -> None:
    (oathtool,) = require("oathtool")
    moments = [0, 59, 1_700_000_000, 1_700_000_029, 1_700_000_030]
    for moment in moments:
        now = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(moment))
        argv = [oathtool, "--base32", f"--now={now}", *options, SECRET]
        done = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=True)
        assert Totp.parse(URL + query).code_at(moment) == done.stdout.strip()


@pytest.mark.parametrize(
    "value",
    [
        "jbsw y3dp ehpk 3pxp",
        "JBSW-Y3DP-EHPK-3PXP",
        f"{SECRET}======\n",
        f"a password\nuser: alice\n{URL}\n",
        f"a password\r\n  {URL}\r\nuser: alice",
        f"a password\ntotp: {SECRET}\n",
        f"a password\notpauth: {URL}\n",
        f"otpauth://totp/Shop #2?secret={SECRET}",
        f"otpauth://totp/Why?:me?issuer=Shop #2&secret={SECRET}#top",
        f"OTPAUTH://TOTP/a?SECRET={SECRET.lower()}%3D%3D",
        f"otpauth://totp/Steam:a?secret={SECRET}&issuer=Steam&digits=6",
        URL.replace("&issuer", "&image=https%3A%2F%2Fexample.com%2Fa.png&issuer"),
    ],
)
def test_totp_parse_accepts_common_setup_key_formats(value: str) -> None:
    assert Totp.parse(value) == Totp(b"Hello!\xde\xad\xbe\xef")


def test_steam_code_encodes_the_totp_number_in_steams_alphabet() -> None:
    """The same number as a code of digits, in Steam's letters."""
    number = int(Totp.parse(f"{URL}&digits=8").code_at(59))
    code = Totp.parse(f"{URL}&encoder=steam&digits=5").code_at(59)
    letters = "23456789BCDFGHJKMNPQRTVWXY"
    value = sum(letters.index(letter) * 26**place for place, letter in enumerate(code))
    assert len(code) == 5
    assert any(whole % 26**5 == value for whole in range(number, 1 << 31, 10**8))


@pytest.mark.parametrize(
    ("value", "said"),
    [
        ("hunter2!", "not an otpauth:// URL or a base32 setup key"),
        ("panda-choosy-doornail-overcrowd-magnifier", "not an otpauth:// URL or a base32 setup key"),
        ("otpauth://totp/x?issuer=y", "not an otpauth:// URL or a base32 setup key"),
        (URL.replace("totp", "hotp") + "&counter=1", "counter-based codes (HOTP)"),
        (f"{URL}&digits=11", "expected 1 to 10 digits"),
        (f"{URL}&encoder=yandex", "only TOTP and Steam"),
        (URL.replace("totp", "motp"), "only TOTP and Steam"),
        ("otpauth-migration://offline?data=made-up", "Google Authenticator"),
        (f"password\n{SECRET}", "not an otpauth:// URL or a base32 setup key"),
        (f"{URL}&algorithm=MD5", "unsupported algorithm"),
        (f"{URL}&period=0", "expected a number of seconds"),
        pytest.param(f"{URL}&period={'9' * 5000}", "expected a number of seconds", id="long period"),
        pytest.param(f"{URL}&digits={'9' * 5000}", "expected 1 to 10 digits", id="long digits"),
        ("otpauth://[made-up", "invalid otpauth:// URL"),
        ("otpauth:///x?secret=made-up", "invalid otpauth:// URL"),
    ],
)
def test_totp_parse_rejects_invalid_seeds(value: str, said: str) -> None:
    with pytest.raises(CorruptError) as raised:
        Totp.parse(value)
    assert said in raised.value.message
    assert "made-up" not in repr((raised.value.__cause__, raised.value.__context__))


def test_otp_prints_the_current_code(command: CommandLine) -> None:
    command.fw("set example", stdin=URL)
    before = time.time()
    done = command.fw("otp example")
    codes = Totp.parse(URL)
    assert done.err == ""
    assert done.text in {f"{codes.code_at(moment)}\n" for moment in (before, time.time())}
    document = command.fw("otp example --json").json()
    assert 1 <= document["valid"] <= 30


def test_otp_error_for_an_invalid_seed_names_the_secret_without_showing_its_value(command: CommandLine) -> None:
    command.fw("set example", stdin="hunter2!")
    done = command.fw("otp example", status=14)
    assert done.out == b""
    assert "com.factorywager.cli/example" in done.err
    assert "hunter2" not in done.err


@pytest.mark.parametrize(
    "value",
    [
        f"steam://{SECRET}",
        f"otpauth://steam/a?secret={SECRET}",
        f"otpauth://totp/Steam:a?secret={SECRET}&issuer=Steam",
        f"otpauth://totp/Steam:a?secret={SECRET}&digits=5",
    ],
)
def test_all_steam_notations_parse_like_keepassxcs(value: str) -> None:
    """tests/formats/password_managers/test_keepass_items.py compares that one with keepassxc-cli."""
    assert Totp.parse(value) == Totp.parse(f"{URL}&encoder=steam&digits=5")


def test_otp_warns_if_a_base32_value_is_too_short_to_be_a_setup_key(command: CommandLine) -> None:
    command.fw("set example", stdin="hunter22")
    done = command.fw("otp example")
    assert "too short for a setup key" in done.err
    assert "hunter" not in done.err
