"""Which Worker a push to Cloudflare goes to, and when it stops. No wrangler runs here."""

import pytest

from factorywager.errors import ArgumentValueError, ConflictError, CorruptError, TooLongError

from .project import LIVE, MAIL, PRODUCTION, TEST
from .wrangler_cases import CASES, TOML, Case, find_destination

WITH_PRODUCTION = {"wrangler.toml": f"{TOML}[env.prod]\n"}


@pytest.mark.parametrize("case", CASES.values(), ids=list(CASES))
def test_the_destination_is_the_worker_that_wrangler_uses(tmp_path, case):
    _, address = find_destination(case, case.write_files(tmp_path), "default", profiles=())
    assert f"{address['account']}/{address['worker']}" == case.expected


@pytest.mark.parametrize(
    ("profile", "case"),
    [
        ("default", Case("shop", files=WITH_PRODUCTION)),
        ("prod", Case("shop")),
        ("staging", Case("shop", "--env ''")),
        ("staging", Case("shop", files={"wrangler.toml": 'name = "shop"'})),
        ("staging", Case("shop-staging", "--name shop-staging")),
        ("staging", Case("shop-staging", variables={"CLOUDFLARE_ENV": "staging"})),
        ("production", Case("shop-staging", "--env staging")),
        ("staging", Case("shop-qa", "--env qa", {"wrangler.toml": 'name = "shop"'})),
        ("production", Case("europe", variables={"CLOUDFLARE_ENV": "eu"})),
    ],
)
def test_find_destination_picks_the_worker_if_wrangler_config_and_options_are_unambiguous(tmp_path, profile, case):
    assert find_destination(case, case.write_files(tmp_path), profile)[1]["worker"] == case.expected


@pytest.mark.parametrize(
    ("profile", "case"),
    [
        ("staging", Case('`-- --env staging`, or with `-- --env ""`')),
        ("preview", Case('`-- --env NAME`, or with `-- --env ""`')),
        ("production", Case("`-- --env prod`", files=WITH_PRODUCTION)),
        ("production", Case("CLOUDFLARE_ENV selects", variables={"CLOUDFLARE_ENV": "staging"})),
        ("production", Case("CLOUDFLARE_ENV selects", files={".env": "CLOUDFLARE_ENV=staging"})),
        ("staging", Case("`-- --env staging`", variables={"CLOUDFLARE_ENV": "eu"})),
        ("staging", Case("no environment stagign; it has staging, eu", "--env stagign")),
        ("staging", Case("Pages", files={"wrangler.toml": 'name = "shop"\npages_build_output_dir = "dist"'})),
        ("staging", Case("service environments", "-e staging", {"wrangler.toml": f"legacy_env = false\n{TOML}"})),
        ("staging", Case("found no Worker's name", files={"wrangler.toml": ""})),
        ("staging", Case("not a TOML or JSON file", "--config missing.toml")),
        ("staging", Case("what --legacy-env means", "--legacy-env=false")),
        ("staging", Case("exactly one value", "--env eu -e staging")),
        ("staging", Case("exactly one value", "--env")),
        ("staging", Case("cannot read", files={"wrangler.json": '{"name": 1}'})),
        ("staging", Case("cannot read", files={"wrangler.json": '{"name": "shop", "env": {"staging": null}}'})),
        ("staging", Case("cannot read", files={"wrangler.toml": "name = "})),
    ],
)
def test_an_unclear_or_unsupported_target_is_rejected(tmp_path, profile, case):
    with pytest.raises((ArgumentValueError, CorruptError)) as caught:
        find_destination(case, case.write_files(tmp_path), profile)
    assert case.expected in f"{caught.value.message} {caught.value.hint}"


def test_push_raises_conflict_if_wrangler_toml_changes_the_account_before_the_write(tmp_path):
    folder = Case("").write_files(tmp_path)
    host, _ = find_destination(Case(""), folder, "production")
    (folder / "wrangler.toml").write_text(TOML.replace("top", "new"))
    with pytest.raises(ConflictError):
        list(host.build_calls({"API_KEY": b"example"}))


@pytest.mark.parametrize(("arguments", "skipped"), [("", ["TOP"]), ("-e staging", ["OWN"]), ("--name other", [])])
def test_push_skips_a_secret_whose_name_is_a_plain_var_in_wrangler_toml(tmp_path, arguments, skipped):
    config = 'name = "shop"\nvars = {TOP = "1", SECRET = "1"}\nenv.staging.vars = {OWN = "1"}'
    case = Case("", arguments, {"wrangler.toml": config})
    host, _ = find_destination(case, case.write_files(tmp_path), "production")
    host.parse_listing([{"name": "SECRET"}])
    assert [name for name in ("TOP", "OWN", "SECRET") if host.find_change_problem(name)] == skipped


@pytest.mark.parametrize(
    ("words", "variables", "expected"),
    [("", {}, ""), ("-e staging", {}, "-e staging"), ("", {"CLOUDFLARE_ENV": "staging"}, "--env staging")],
)
def test_wrangler_3_gets_no_options_beyond_the_environment_that_the_user_selected(tmp_path, words, variables, expected):
    """Wrangler 3.114 rejects --envFile, and takes `--env ""` for the Worker "shop-"."""
    case = Case("", words, variables=variables)
    host, _ = find_destination(case, case.write_files(tmp_path), "staging" if expected else "production", is_old=True)
    assert list(host.arguments) == expected.split()


def test_wrangler_environment_may_use_the_top_level_workers_name(tmp_path):
    case = Case("", files={"wrangler.toml": 'name = "shop"\n[env.production]\nname = "shop"\n[env.staging]\n'})
    folder = case.write_files(tmp_path)
    assert find_destination(case, folder, "production")[1] == {"worker": "shop"}
    with pytest.raises(ArgumentValueError):
        find_destination(case, folder, "staging")


@pytest.mark.parametrize("name", ["wrangler.toml", ".env"])
def test_find_destination_raises_too_long_for_a_huge_wrangler_toml_or_dotenv_file(tmp_path, name):
    folder = Case("").write_files(tmp_path)
    with (folder / name).open("ab") as file:
        file.truncate(3 << 30)
    with pytest.raises(TooLongError):
        find_destination(Case(""), folder, "production")


@pytest.mark.external
def test_push_rejects_an_empty_option_value_except_for_wranglers_env_option(shop):
    assert "is empty" in shop.fw("push github --profile production --yes -- --env", "", status=2).output
    assert "exactly one value" in shop.fw("push cloudflare --profile production --yes -- --name", "", status=2).output
    shop.fw("push cloudflare --profile production --yes -- --env", "")
    assert shop.values == PRODUCTION


@pytest.mark.long
@pytest.mark.external
def test_push_sends_the_values_of_the_profiles_dev_vars_file(empty):
    (empty.root / "wrangler.toml").write_text('name = "shop"\n')
    (empty.root / ".dev.vars").write_text(f"STRIPE_SECRET_KEY={TEST}\n")
    (empty.root / ".dev.vars.production").write_text(f"STRIPE_SECRET_KEY={LIVE}\nMAIL_PASSWORD={MAIL}\n")
    empty.fw("import .dev.vars .dev.vars.production")
    empty.fw("push cloudflare --profile production --yes")
    assert empty.values == PRODUCTION
