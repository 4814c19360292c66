"""`fw push fly` against a stand-in. The expected results come from the source of flyctl 0.3.178 and 0.4.87."""

import os
from types import SimpleNamespace

import pytest

from factorywager.addons.push.hosts.fly import Fly
from factorywager.errors import ArgumentValueError, ConflictError

from .project import LIVE, NEW, PRODUCTION

FLY = "push fly --profile production --yes"
TOML = {"fly.toml": "app = 'toml'\n[env]\napp = 'other'\n"}
JSON = {"fly.json": '{"app": "json"}'}
YAML = {"fly.yaml": "env:\n  app: other\napp: yaml  # ours\n"}


def pin_arguments(folder, files, words, **environment):
    for name, text in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    host = Fly(SimpleNamespace(arguments=words.split()))
    list(host.find_destination(SimpleNamespace(directory=str(folder), environment=environment), None))
    return " ".join(host.arguments)


def list_writes(shop):
    return [call["argv"] for call in shop.calls if "--stage" in call["argv"]]


@pytest.mark.parametrize("words", ["--app a", "--app=a", "-a a", "-aa", "-a=a", "-a b --app a"])
def test_app_option_overrides_fly_app_and_fly_toml(tmp_path, words):
    assert pin_arguments(tmp_path, TOML, words, FLY_APP="variable") == "--app a"


@pytest.mark.parametrize(
    ("files", "words", "variable", "pinned"),
    [
        (TOML | JSON | YAML, "", "", "--app toml"),
        (JSON | YAML, "", "", "--app json"),
        (YAML, "--verbose --debug=false", "", "--app yaml --verbose --debug=false"),
        (TOML, "--app=", "variable", "--app variable"),
        (TOML | JSON, "-c fly.json", "variable", "--app variable --config fly.json"),
        (TOML | JSON, "-cfly.json", "", "--app json --config fly.json"),
        (TOML | {"staging": "app = 'b'"}, "--config=staging", "", "--app b --config staging"),
        (TOML | {"api/fly.toml": "app = 'b'"}, "--config api", "", "--app b --config api/fly.toml"),
    ],
)
def test_the_app_is_found_in_flyctls_order(tmp_path, files, words, variable, pinned):
    assert pin_arguments(tmp_path, files, words, FLY_APP=variable).replace(os.sep, "/") == pinned


@pytest.mark.parametrize(
    ("files", "words", "message"),
    [
        ({"fly.yml": "app: a"}, "", "there is no .*fly.toml"),
        (TOML, "-c typo.toml", "there is no .*typo.toml"),
        (JSON | {"fly.toml": "[env]"}, "", "names no Fly.io app"),
        ({"fly.json": "[]"}, "", "names no Fly.io app"),
        ({"fly.json": '{"app": 1}'}, "", "names no Fly.io app"),
        ({"fly.yaml": ""}, "", "names no Fly.io app"),
        ({"fly.toml": f"app = {LIVE}"}, "", "cannot read"),
        ({"fly.yaml": f"app: [{LIVE}"}, "", "cannot read"),
        (TOML, "--app", "needs a value"),
        (TOML, "--app --verbose", "not valid"),
        (TOML, "--apple", "only --app"),
        (TOML, "--stage=false", "only --app"),
        (TOML, f"-t{LIVE}", "only --app"),
        (TOML, f"-a shop KEY={LIVE}", "only --app"),
    ],
)
def test_an_unclear_app_is_rejected(tmp_path, files, words, message):
    with pytest.raises(ArgumentValueError, match=message) as caught:
        pin_arguments(tmp_path, files, words)
    assert LIVE not in str(caught.value)


@pytest.mark.external
@pytest.mark.parametrize("change", ["fly.toml", "FLY_APP"])
def test_a_push_stops_if_it_would_go_to_another_app(shop, change):
    assert "Fly.io app shop (profile production)" in shop.fw(FLY).output
    shop.fw("set STRIPE_SECRET_KEY --profile production", stdin=NEW)
    if change == "fly.toml":
        (shop.root / "fly.toml").write_text("app = 'blog'\n")
    env = {"FLY_APP": "blog"} if change == "FLY_APP" else None
    for line in ("push --yes", f"{FLY} --force"):
        assert "now leads to Fly.io app blog" in shop.fw(line, env=env, status=ConflictError.exit_status).output
    assert shop.values == PRODUCTION
    shop.fw("push --yes", env={"FLY_APP": "shop"})
    assert list_writes(shop)[-1] == ["fly", "secrets", "set", "--stage", "STRIPE_SECRET_KEY=-", "--app", "shop"]
    assert all(call["argv"][-2:] == ["--app", "shop"] for call in shop.calls if "secrets" in call["argv"])


@pytest.mark.external
def test_two_profiles_cannot_share_an_app(shop):
    shop.fw(FLY)
    for options in ("", "--force -- -ashop"):
        output = shop.fw(f"push fly --profile default --yes {options}", status=ConflictError.exit_status).output
        assert "Fly.io app shop gets STRIPE_SECRET_KEY from profile production" in output
    assert shop.values == PRODUCTION


@pytest.mark.external
def test_a_flyctl_before_the_minimum_is_reported(shop):
    shop.set_faults(version="fly v0.3.177 linux/amd64 Commit: 0a1b2c3 BuildDate: 2025-09-08T10:00:00Z")
    assert "fly 0.3.178 or later" in shop.fw(FLY).output
    shop.set_faults(version="fly v0.3.178 linux/amd64 Commit: 0a1b2c3 BuildDate: 2025-09-10T10:00:00Z")
    assert "or later" not in shop.fw(FLY).output


@pytest.mark.external
def test_push_shows_each_flyctl_warning_once_even_if_log_level_is_set_to_error(shop):
    warnings = ["WARN WARNING the config file at 'fly.toml' is not valid", "! WARNING: There are active incidents."]
    shop.set_faults(fly_warnings=warnings)
    output = shop.fw(FLY, env={"LOG_LEVEL": "error"}).output
    assert [output.count(warning) for warning in warnings] == [1, 1]


@pytest.mark.external
def test_push_without_fly_toml_sends_nothing_until_the_app_option_is_given(shop):
    (shop.root / "fly.toml").unlink()
    assert "-- --app NAME" in shop.fw(FLY, status=2).output
    assert list_writes(shop) == []
    shop.fw(f"{FLY} -- --app shop")
    assert shop.values == PRODUCTION
