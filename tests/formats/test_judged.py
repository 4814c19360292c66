"""What a format knows of a value besides the value: that it is a secret, the name beside it, and what makes it."""

import base64
import json
import tomllib

import pytest
import yaml

from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue, rewrite_values
from factorywager.formats.registry import by_name

AUTH = base64.b64encode(b"me:made-up").decode()


def _read(form: str, text: str, **environment: str) -> dict[str, FoundValue]:
    return {found.key: found for found in by_name(form).read(text.encode(), "any", environment)}


@pytest.mark.parametrize(
    ("form", "text", "secrets"),
    [
        ("git-credentials", "https://me:changeme@git.example.com\n", ["https://me@git.example.com"]),
        ("netrc", "machine h login me account a password changeme\n", ["h.password"]),
        ("pypirc", "[pypi]\nusername = me\npassword = changeme\n", ["pypi.password"]),
        ("docker", json.dumps({"auths": {"ghcr.io": {"auth": AUTH}}}), ['auths."ghcr.io".auth']),
        ("npmrc", "//r/:_authToken=changeme\nregistry=https://r/\n", ['"//r/:_authToken"']),
        ("npmrc", "//r/:_password=Y2hhbmdlbWU=\n//r/:username=me\n", ['"//r/:_password"']),
        ("aws", "[default]\naws_secret_access_key = changeme\nregion = x\n", ["default.aws_secret_access_key"]),
        ("cargo", '[registry]\ntoken = "changeme"\n', ["registry.token"]),
        ("gh", "github.com:\n  oauth_token: changeme\n  user: me\n", ['"github.com".oauth_token']),
        (
            "bundler",
            '---\nBUNDLE_GEMS__CONTRIBSYS__COM: "made:up"\nBUNDLE_GITHUB__COM: "made:up"\nBUNDLE_GEM__TEST: "rspec"\n'
            'BUNDLE_BUILD__MYSQL2: "--with-x"\nBUNDLE_MIRROR__HTTPS://RUBYGEMS__ORG/: "http://x"\n',
            ["BUNDLE_GEMS__CONTRIBSYS__COM", "BUNDLE_GITHUB__COM"],
        ),
        (
            "kube",
            "users:\n- name: me\n  user:\n    token: changeme\n    client-certificate-data: bWFkZQ==\n",
            ["users.me.user.token"],
        ),
    ],
)
def test_credential_file_passwords_are_secrets_whatever_their_value(form: str, text: str, secrets: list[str]) -> None:
    judgements = [found.key for found in _read(form, text).values() if judge_found_value(found).suspicion]
    assert judgements == secrets


@pytest.mark.parametrize(
    ("text", "secrets"),
    [
        ('command: ["redis-server", "--requirepass", "made-up", "--port", "1"]', ["made-up"]),
        ("S3_KEY: Kq9vT2xLw8ZrHn7wQz4L\nKEY_1: arrow-left\n", ["Kq9vT2xLw8ZrHn7wQz4L"]),
    ],
)
def test_secret_is_detected_from_its_key_or_option_name(text: str, secrets: list[str]) -> None:
    assert [found.value for found in _read("yaml", text).values() if judge_found_value(found).suspicion] == secrets


COMPOSE = """\
services:
  web:
    environment:
      - DB_PASSWORD=made-up
      - LOG=debug
      - "API_TOKEN=a=b"
    secrets:
      - db_password
"""


def test_yaml_name_equals_value_item_is_detected_and_keeps_its_name() -> None:
    found_values = _read("yaml", COMPOSE)
    assert {found.value for found in found_values.values() if judge_found_value(found).suspicion} == {"made-up", "a=b"}
    changed = rewrite_values(
        COMPOSE.encode(), [(one, "fw://s/n") for one in found_values.values() if judge_found_value(one).suspicion]
    )
    assert yaml.safe_load(changed)["services"]["web"] == {
        "environment": ["DB_PASSWORD=fw://s/n", "LOG=debug", "API_TOKEN=fw://s/n"],
        "secrets": ["db_password"],
    }


def test_json_and_toml_name_equals_value_items_keep_their_names() -> None:
    text = json.dumps({"Env": ["DB_PASSWORD=made-up", "LOG=debug", "bWFkZS11cA=="]})
    found_values = _read("json", text)
    changed = rewrite_values(
        text.encode(), [(one, 'x"y') for one in found_values.values() if judge_found_value(one).suspicion]
    )
    assert json.loads(changed) == {"Env": ['DB_PASSWORD=x"y', "LOG=debug", "bWFkZS11cA=="]}
    text = 'env = ["DB_PASSWORD=made-up", "LOG=debug"]\n'
    found_values = _read("toml", text)
    changed = rewrite_values(
        text.encode(), [(one, 'x"y') for one in found_values.values() if judge_found_value(one).suspicion]
    )
    assert tomllib.loads(changed.decode()) == {"env": ['DB_PASSWORD=x"y', "LOG=debug"]}


@pytest.mark.parametrize(
    ("form", "text"),
    [
        ("yaml", "env:\n- name: DB_PASSWORD\n  value: made-up\n- name: LOG\n  value: debug\n"),
        ("json", '{"env": [{"name": "DB_PASSWORD", "value": "made-up"}, {"value": "debug", "name": "LOG"}]}'),
        ("toml", '[[env]]\nname = "DB_PASSWORD"\nvalue = "made-up"\n[[env]]\nname = "LOG"\nvalue = "debug"\n'),
        ("json", '[{"ParameterKey": "DbPassword", "ParameterValue": "made-up"}]'),
        ("yaml", "command: [serve, --token, made-up, --port, '80', --password, --verbose]\n"),
        ("json", '{"args": ["--db-password", "made-up", "serve"]}'),
        ("toml", 'command = ["serve", "-token", "made-up"]\n'),
    ],
)
def test_secret_is_detected_from_a_sibling_name_field(form: str, text: str) -> None:
    assert [found.value for found in _read(form, text).values() if judge_found_value(found).suspicion] == ["made-up"]


@pytest.mark.parametrize(
    "text",
    [
        "password: !secret db_password\n",
        "password: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  6638643965\n",
        "password: !Sub 'made-up-${Name}'\n",
        "password: !Join ['', [made, up-0123456789abcdef]]\n",
        "password: !ENV DB_PASSWORD\n",
    ],
)
def test_tagged_yaml_values_are_not_secrets_and_stay_in_the_file(text: str) -> None:
    found_values = _read("yaml", text).values()
    assert found_values
    for found in found_values:
        assert judge_found_value(found).must_stay
        assert judge_found_value(found).suspicion is None


def test_value_interpolated_from_the_environment_stays_in_the_file() -> None:
    found_values = _read(
        "dotenv", "A_TOKEN=${OUTER}\nB_TOKEN=x${A_TOKEN}\nC_TOKEN=${OUTER:-d}\nD_TOKEN=${D_TOKEN}\n", OUTER="o"
    )
    assert [key for key, found in found_values.items() if judge_found_value(found).must_stay] == [
        "A_TOKEN",
        "C_TOKEN",
        "D_TOKEN",
    ]
    found_values = _read(
        "npmrc", "//r/:_authToken=${NPM_TOKEN}\n//s/:_authToken=a\\${NPM_TOKEN}\n", NPM_TOKEN="made-up"
    )
    assert found_values['"//r/:_authToken"'].origin is not None
    assert found_values['"//s/:_authToken"'].origin is None


def test_secret_in_an_interpolation_default_is_flagged_but_not_moved() -> None:
    (found,) = _read("dotenv", "DB_PASSWORD=${OTHER:-made-up}\n").values()
    assert judge_found_value(found).must_stay
    assert judge_found_value(found).suspicion is not None


MANIFESTS = """\
apiVersion: v1
kind: Secret
metadata: {name: a}
data: {password: aHVudGVyMg==, bytes: /////w==, refused: a word}
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Secret, type: kubernetes.io/dockerconfigjson, data: {.dockerconfigjson: e30=}}
- {apiVersion: v1, kind: ConfigMap, data: {password: aHVudGVyMg==}}
---
apiVersion: bitnami.com/v1alpha1
kind: SealedSecret
spec: {encryptedData: {password: AgBghj7K2mJb8s7dh3kf9GHJKShjkj2h3jkhjKHJ}}
---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
spec: {data: [{secretKey: password, remoteRef: {key: prod/db}}]}
"""


def test_kubernetes_secret_data_is_migratable_unless_binary_or_sealed() -> None:
    found_values = {found.key: found for found in by_name("yaml").read(MANIFESTS.encode(), "all.yaml", {})}
    taken = {
        key: found.value
        for key, found in found_values.items()
        if judge_found_value(found).suspicion and not judge_found_value(found).must_stay
    }
    assert taken == {"[0].data.password": "hunter2", "[1].items[1].data.password": "aHVudGVyMg=="}
    stays = {
        key
        for key, found in found_values.items()
        if judge_found_value(found).must_stay and not key.endswith(("kind", "apiVersion"))
    }
    assert stays == {
        "[0].data.bytes",
        "[0].data.refused",
        '[1].items[0].data.".dockerconfigjson"',
        "[2].spec.encryptedData.password",
    }
    assert all(
        judge_found_value(found_values[f"[{number}].{each}"]).must_stay
        for number in range(4)
        for each in ("kind", "apiVersion")
    )
