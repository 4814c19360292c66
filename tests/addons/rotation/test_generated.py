"""`--driver generated` replaces all of a random key, whatever its symbols, and only the password of a longer text."""

import base64
import json
import random
import re
import string
from urllib.parse import quote

import pytest
from cryptography.fernet import Fernet

from addons.rotation.campaign import SERVICE, rotations, store, stored
from factorywager.addons.rotation.embedded_secret import extract_secret, replace_secret
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import ArgumentValueError
from factorywager.flow.blocking import run
from factorywager.model import Secret
from harness.in_process import fw

ALPHANUMERIC = string.ascii_letters + string.digits
GENERATORS = {
    "Rails": lambda chance: chance.randbytes(64).hex(),
    "Flask": lambda chance: chance.randbytes(32).hex(),
    "Flask, from os.urandom": lambda chance: repr(chance.randbytes(24)),
    "Laravel": lambda chance: "base64:" + base64.b64encode(chance.randbytes(32)).decode(),
    "openssl rand -base64": lambda chance: base64.b64encode(chance.randbytes(chance.choice([16, 32]))).decode(),
    "password": lambda chance: "".join(chance.choices(ALPHANUMERIC + "=;:@{", k=24)),
    "password with all symbols": lambda chance: "".join(chance.choices(ALPHANUMERIC + string.punctuation, k=32)),
}
KEYS = (
    "django-insecure-vfs+n=0+5=a1jlw-l#sp@d3p&vwa9z$_b4i*fr-2)0yma8521-",
    "tt!3pw8=9ogs1crpl!6&92tb@wp)dlm@61e2(gq3sg!4yd*(l2",
    "&bvm5427pw=*@b)yq1!%xyl3bw8vqxe@$qgo1b_8(n6#vv4ds-",
    "k3=Zq81xKp2Vw9x7LmQ4&b=Hd72nRt5Yw1c8JsE",
    "Zq8=1xKp;Vw9=x7LmQ4Hd72nRt5Yw1c8JsE",
    "Zq81xKp,Vw9=x7LmQ4Hd72nRt5Yw1c8JsE",
    "{Zq8:1xKp@Vw9=x7;LmQ4",
    "123456:Zq81xKp2Vw9x7LmQ4Hd72nRt5Yw1c8JsE",
    "correct horse, battery: staple",
)
HOLDERS = {
    "JSON": lambda password: json.dumps({"user": "app", "password": password}),
    "URL": lambda password: f"postgresql://app:{quote(password, safe='')}@db.example.com/shop",
}


@pytest.fixture(autouse=True)
def _use_vault(monkeypatch):
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")


def rotate(text, *options, status=0):
    ref = store("key", text)
    fw("rotate key --service", SERVICE, "--driver", "generated", *options, status=status)
    return stored(ref)


def find_misread(keys):
    return [key for key in keys if extract_secret(Secret(key)).reveal() != key]


@pytest.mark.external
def test_django_secret_keys_are_parsed_as_a_single_secret(monkeypatch):
    utils = pytest.importorskip("django.core.management.utils")
    monkeypatch.setattr("secrets.choice", random.Random(1).choice)
    keys = [prefix + utils.get_random_secret_key() for prefix in ("", "django-insecure-") for _ in range(150)]
    assert find_misread(keys) == []


@pytest.mark.parametrize("generator", GENERATORS)
def test_keys_of_other_generators_are_parsed_as_a_single_secret(generator):
    chance = random.Random(1)
    assert find_misread(GENERATORS[generator](chance) for _ in range(150)) == []


@pytest.mark.parametrize("options", [[], ["--leaked"]], ids=["planned", "leaked"])
@pytest.mark.parametrize("key", KEYS[:4])
def test_rotate_replaces_the_whole_key_whatever_its_symbols(key, options):
    assert re.fullmatch("[A-Za-z0-9]{32}", rotate(key, *options))


@pytest.mark.parametrize("holder", HOLDERS)
@pytest.mark.parametrize("key", KEYS)
def test_key_embedded_in_a_longer_text_is_replaced_as_a_whole(key, holder):
    write = HOLDERS[holder]
    assert find_misread([key]) == []
    assert replace_secret(Secret(write(key)), Secret("made-up-4711")).reveal() == write("made-up-4711")
    assert replace_secret(Secret(write("made-up-4711")), Secret(key)).reveal() == write(key)


@pytest.mark.parametrize(
    "template",
    [
        "Server=db;Database=shop;Uid=app;Pwd={}",
        "DefaultEndpointsProtocol=https;AccountName=shop;AccountKey={}",
        "host=db user=app password={}",
        "cache.example.com:6380,password={},ssl=True",
        "sv=2024-11-04&sp=r&sig={}",
        "API_TOKEN={}",
        "db_pw={}",
        "--user=app --password={}",
        "<login><password>{}</password></login>",
        "primary=postgresql://app:{}@db/shop;pool=5",
        '{{"basic_auth": "app:{}"}}',
    ],
)
def test_replace_secret_changes_only_the_password_in_a_connection_string(template):
    new = replace_secret(Secret(template.format("Zq81xKp2Vw9x7Lm")), Secret("Hd72nRt5Yw1c8Js"))
    assert new.reveal() == template.format("Hd72nRt5Yw1c8Js")


@pytest.mark.parametrize(
    "text", ["Server=db;Database=shop", "host=db dbname=shop", "cache.example.com:6380,ssl=True", "a=1\nb=2\n"]
)
def test_rotate_exits_with_2_and_keeps_a_connection_string_that_has_no_password(text):
    assert rotate(text, status=2) == text


def test_rotated_base64_key_keeps_its_format_and_length():
    laravel = "base64:" + base64.b64encode(bytes(range(200, 216))).decode()
    prefix, _, key = rotate(laravel).partition(":")
    assert (prefix, len(base64.b64decode(key, validate=True))) == ("base64", 16)
    assert key not in laravel
    fernet = Fernet.generate_key().decode()
    new = rotate(fernet)
    assert new != fernet
    assert re.fullmatch("[A-Za-z0-9]{43}=", new)
    Fernet(new)


@pytest.mark.parametrize("options", [{"kind": "hex", "characters": "abc"}, {"kind": "uuid", "length": 64}], ids=str)
def test_option_that_the_kind_cannot_follow_is_rejected(options: dict) -> None:
    ref = store("key", "made-up")
    mine = rotations()
    with pytest.raises(ArgumentValueError, match="does not apply to the kind"):
        run(mine.rotate(RotationTask(ref, "generated", options)))
    assert stored(ref) == "made-up"

    run(mine.rotate(RotationTask(ref, "generated", {"kind": options["kind"]})))
    assert stored(ref) != "made-up"
