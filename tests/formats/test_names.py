"""A secret is never a name: what a key, a remark or an error shows comes from where the format defines a name."""

import subprocess
from pathlib import Path

import pytest

from factorywager.errors import CorruptError
from factorywager.formats.document import DUPLICATES_STAY_REMARK
from factorywager.formats.found import FoundValue, rewrite_values
from factorywager.formats.names import REDACTED_NAME_REMARK, make_display_keys, may_be_secret
from factorywager.formats.registry import by_name
from harness.parts import require

PAT = "ghp_" + "mAdEuP0123" * 4
HEX = "d41d8cd98f00b204e9800998ecf8427e"
AWS = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
PASSWORD = "Tr0ub4dor&3"
REFERENCE = "fw://com.factorywager.cli/db-password"
SECRETS = (PAT, HEX, AWS, PASSWORD, "hunter2")


def read(form: str, text: str) -> list[FoundValue]:
    return by_name(form).read(text.encode(), "the file", {})


# where a file has a secret in the place of a name
MISPLACED = {
    "a key that is the value": ("csv", f"service,key\ngithub,{PASSWORD}\nnpm,{PAT}\n"),
    "a secret that is the value": ("csv", "service,secret\ngithub,hunter2\n"),
    "a title": ("csv", f"title,password\n{PAT},x\n"),
    "a column": ("csv", f"name,password,{HEX}\na,b,c\n"),
    "a member": ("json", f'{{"tokens": {{"{PAT}": "ci"}}}}'),
    "a member of two words": ("json", f'{{"{PASSWORD}": {{"{HEX}": 1}}}}'),
    "a name": ("yaml", f"tokens:\n  {PAT}: ci\n  '{AWS}': ci\n"),
    "a table": ("toml", f'[tokens."{PASSWORD}"]\na = 1\n'),
    "a user of git": ("git-credentials", f"https://{PAT}:x-oauth-basic@github.com\n"),
    "a user of git without a password": ("git-credentials", "https://hunter2:@github.com\n"),
    "a user of git beside a password": ("git-credentials", f"https://{PAT}:x-oauth@github.com\n"),
    "a path of git": ("git-credentials", f"https://a:b@github.com/{PAT}/x\n"),
    "a login": ("netrc", f"machine github.com login {PAT} password x-oauth-basic\n"),
    "one of two logins": (
        "netrc",
        f"machine h login {PAT} password x-oauth-basic\nmachine h login a password b\n",
    ),
    "a registry": ("npmrc", f"//somebody:{PASSWORD}@npm.example.com/:_authToken=x\n"),
    "a user of kubectl": ("kube", f"kind: Config\nusers:\n- name: {HEX}\n  user: {{token: a}}\n"),
    "a section": ("ini", f"[{PAT}]\na = b\n"),
    "a variable": ("dotenv", f"{PAT}=1\n"),
    "base64 that ends with =": ("dotenv", "c2VjcmV0cGFzc3dvcmQ2NA==\n"),
    "an item": ("bitwarden", f'{{"items": [{{"name": "{PAT}", "login": {{"password": "x"}}}}]}}'),
}


@pytest.mark.parametrize(("form", "text"), MISPLACED.values(), ids=MISPLACED)
def test_secret_in_the_position_of_a_key_is_hidden_in_the_parsed_key_name(form: str, text: str) -> None:
    found_values = read(form, text)
    assert found_values
    for found in found_values:
        assert not [secret for secret in SECRETS if secret in found.key.replace("%26", "&")]
        assert ("hidden" in found.key) == (REDACTED_NAME_REMARK in found.remarks)
    assert len({found.key for found in found_values}) == len(found_values)


@pytest.mark.parametrize(("form", "text"), MISPLACED.values(), ids=MISPLACED)
def test_keys_are_unchanged_after_values_are_replaced(form: str, text: str) -> None:
    found_values = [found for found in read(form, text) if found.slots]
    after = rewrite_values(text.encode(), [(found, REFERENCE) for found in found_values])
    values = by_name(form).read_values(after, "the file", {})
    assert {found.key: values.get(found.key) for found in found_values} == dict.fromkeys(
        (f.key for f in found_values), REFERENCE
    )


# a line that has no name for what stands in it
NAMELESS = {
    "a list without names of columns": ("csv", f"github,hunter2\nnpm,{PAT}\n"),
    "one that begins like one": ("csv", "password,hunter2\nx,y\n"),
    "a line of a key": ("dotenv", "KEY=-----BEGIN\nMIIEpAIBAAKCAQEA7vx0\n"),
    "a token alone": ("dotenv", f"{PAT}\n"),
    "a password alone": ("dotenv", f"{PASSWORD}\n"),
    "an option twice": ("ini", f"[a]\n{PAT}=1\n{PAT}=2\n"),
    "a section twice": ("ini", f"[{PAT}]\n[{PAT}]\n"),
    "half a pair": ("json", f'{{"{PAT}": "\\ud800"}}'),
}


@pytest.mark.parametrize(("form", "text"), NAMELESS.values(), ids=NAMELESS)
def test_value_without_a_name_is_rejected_without_being_shown(form: str, text: str) -> None:
    with pytest.raises(CorruptError) as caught:
        read(form, text)
    message = f"{caught.value.message} {caught.value.hint}"
    assert not [secret for secret in (*SECRETS, "MIIE") if secret.lower() in message.lower()]


@pytest.mark.parametrize(
    ("form", "text"),
    [
        ("dotenv", "A=x${hunter2}y\n"),
        ("dotenv", f"hunter2=1\nA=${{hunter2}}${{{PAT}}}\n"),
        ("npmrc", "a=x${hunter2}y\n"),
        ("yaml", "a: &hunter2 x\nb: *hunter2\n"),
    ],
)
def test_parser_warnings_contain_no_part_of_a_secret_value(form: str, text: str) -> None:
    for found in read(form, text):
        assert not [remark for remark in found.remarks if "hunter2" in remark or PAT in remark]


def test_undefined_variables_are_listed_in_one_warning() -> None:
    (found,) = read("dotenv", "A=${B}${C}${D}\n")
    assert [remark for remark in found.remarks if "no value for" in remark] == [
        "no value for ${B}, ${C}, ${D}, so an empty string is used"
    ]


@pytest.mark.parametrize(
    "key",
    [
        "AWS_ACCESS_KEY_ID_2024_PROD",
        '"//registry.npmjs.org/:_authToken"',
        '"//127.0.0.1:4873/:_authToken"',
        '"gke_project-123456_us-central1-a_cluster".token',
        '"arn:aws:eks:us-east-1:123456789012:cluster/foo"',
        'auths."https://index.docker.io/v1/".auth',
        "https://some%40body@git.example.com/path",
        "OAUTH2_CLIENT_SECRET",
        '"ip-10-0-0-1.eu-west-1.compute.internal".x',
        '"01234567-89ab-cdef-0123-456789abcdef".x',
        '"/api/v1/users/byName/{id}/privateKeys/settings2".x',
        "NEXT_PUBLIC_FIREBASE_MESSAGING_SENDER_ID_V2",
    ],
)
def test_ordinary_keys_are_not_mistaken_for_secrets(key: str) -> None:
    assert not may_be_secret(key)


def test_make_display_keys_numbers_redacted_keys_independently_of_input_order() -> None:
    keys = [f"a.{HEX}.b", f"{PAT}", "hidden-1"]
    assert make_display_keys(keys) == dict(zip(keys, ["a.hidden-2.b", "hidden-3", "hidden-1"], strict=True))
    assert make_display_keys(reversed(keys)) == make_display_keys(keys)


def test_duplicate_json_key_gets_a_warning_with_its_line_numbers() -> None:
    (found,) = read("json", '{"a": "1", "a": "2"}')
    assert found.remarks[0] == "set 2 times on line 1; the last one is used"
    (found,) = read("json", '{"a": "1",\n"a": "2"}')
    assert found.remarks[0] == "set on lines 1, 2; the last one is used"


@pytest.mark.parametrize(
    ("form", "text"),
    [
        ("dotenv", "A=1\nA=2\n"),
        ("git-credentials", "https://a:1@h\nhttps://a:2@h\n"),
        ("netrc", "machine h password a\nmachine h password b\n"),
        ("json", '{"a": "1", "a": "2"}'),
        ("yaml", "a: 1\na: 2\n"),
        ("npmrc", "a=x\na=y\n"),
    ],
)
def test_duplicate_key_gets_a_warning_only_if_its_values_differ(form: str, text: str) -> None:
    (found,) = read(form, text)
    assert DUPLICATES_STAY_REMARK in found.remarks
    (found,) = read(form, text.replace("2", "1").replace("y", "x").replace("password b", "password a"))
    assert DUPLICATES_STAY_REMARK not in found.remarks


@pytest.mark.external
def test_token_used_as_a_git_username_is_read_and_replaceable(tmp_path: Path) -> None:
    """As a value it can go; git then reads the reference as the user, and the other lines as before."""
    (git,) = require("git")
    text = f"https://{PAT}:x-oauth-basic@github.com\nhttps://a:b@git.example.com\n"
    user, other = read("git-credentials", text)
    assert (user.value, other.value) == (PAT, "b")
    for new, expected in ((REFERENCE, REFERENCE), ("", "")):
        file = tmp_path / "credentials"
        file.write_bytes(rewrite_values(text.encode(), [(user, new)]))
        assert _filled(git, file, "github.com").get("username", "") == expected
        assert _filled(git, file, "git.example.com")["password"] == "b"


def _filled(git: str, file: Path, host: str) -> dict[str, str]:
    store = ("-c", "credential.helper=", "-c", f"credential.helper=store --file={file}")
    done = subprocess.run(
        [git, *store, "credential", "fill"],
        input=f"protocol=https\nhost={host}\n\n",
        env={"PATH": "/usr/bin:/bin", "GIT_TERMINAL_PROMPT": "0", "HOME": str(file.parent)},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    return dict(line.split("=", 1) for line in done.stdout.splitlines())
