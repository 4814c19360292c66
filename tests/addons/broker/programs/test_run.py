"""A command under the broker: the variables that it gets, the requests that it can make, and the messages shown."""

import os
import sys
import zlib
from pathlib import Path

import pytest

from harness.brokered import API, DATABASE, OTHER, PACKAGES, TOKEN, BrokerProject
from harness.parts import require
from harness.servers.proxy import Proxy

pytestmark = pytest.mark.external

_PROGRAM = os.path.basename(sys.executable)
_SHOW = ("sh", "-c", 'echo "$GITHUB_TOKEN,$STRIPE_KEY,$DATABASE_URL,$LOG_LEVEL"')
_ASK = """\
import os, urllib.error, urllib.request
for path in ("user", "orgs"):
    request = urllib.request.Request(f"https://api.example.test/{path}")
    request.add_header("Authorization", "Bearer " + os.environ["GITHUB_TOKEN"])
    try:
        print(urllib.request.urlopen(request).read())
    except urllib.error.HTTPError as error:
        print(error)
"""
# A person's other terminal, which is not behind the broker.
_OUTSIDE = "env -u FACTORYWAGER_BROKER -u FACTORYWAGER_BROKER_ENV"
_ELSEWHERE = f'elsewhere() {{ {_OUTSIDE} "{sys.executable}" -m factorywager "$@" >&2; }}\n'
_GET = 'get() { curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" "https://api.example.test/$1"; echo; }\n'

_LEASE = """
[sources.lender]
kind = "lease"
command = ["sh", "lend"]
[secrets.LENT]
chain = [{ source = "lender", name = "token" }]
requests = ["api.example.test/user"]
"""
_LENDER = """\
echo "$1" >> steps
if [ "$1" = obtain ]; then echo '{"values": {"token": "VALUE"}}'; fi
"""


def test_program_authenticates_with_a_placeholder_only_where_a_rule_allows(shop: BrokerProject) -> None:
    done = shop.behind(sys.executable, "-c", _ASK)
    assert done.err.splitlines() == [
        f"{_PROGRAM} gets placeholders for GITHUB_TOKEN and STRIPE_KEY",
        f"{_PROGRAM} does not get DATABASE_URL, which has no rule; "
        "run `fw agent rule add DATABASE_URL` to add one, or use `--give DATABASE_URL` to pass the real value",
        f"{_PROGRAM} gets a dummy value for DATABASE_URL, so that your app can start",
        f"{_PROGRAM} is not sandboxed and can still read the store directly; use `fw agent run --sandbox` to prevent "
        f"that",
    ]
    assert done.text.splitlines() == [
        """b'{"login": "ada"}'""",
        "HTTP Error 403: factorywager: no rule allows GITHUB_TOKEN in this request: GET api.example.test/orgs; "
        "to allow it, run: fw agent rule add GITHUB_TOKEN 'GET api.example.test/orgs'",
    ]
    assert shop.services.seen == [("GET", API, "/user")]


@pytest.mark.long
@pytest.mark.parametrize("exceptions", [pytest.param("localhost,.example.test", marks=pytest.mark.smoke), "*"])
def test_no_proxy_does_not_bypass_the_broker_for_a_host_with_a_rule(shop: BrokerProject, exceptions: str) -> None:
    done = shop.behind("sh", "-c", f"{_GET}get user; echo $NO_PROXY", env={"NO_PROXY": exceptions})
    answer, left = done.text.split()[-2:]
    assert answer == '"ada"}'
    assert left.startswith("localhost")


@pytest.mark.long
@pytest.mark.smoke
def test_placeholders_differ_per_run_and_secrets_without_a_rule_are_withheld(shop: BrokerProject) -> None:
    first, second = (shop.behind(*_SHOW).text.strip().split(",") for _ in range(2))
    token, key, database, level = first
    assert (len(token), token[:4], level) == (len(TOKEN), "ghp_", "debug")
    assert database == "postgresql://fw:fw_withheld@fw-withheld.invalid/1"
    assert key.startswith("fw_stripe_key_")
    assert {token, key}.isdisjoint([TOKEN, *second])  # they are new for each run
    done = shop.behind(*_SHOW, options=["--give", "DATABASE_URL", "--except", "STRIPE_KEY"])
    assert done.text.strip().split(",")[1:3] == ["", DATABASE]
    assert done.err == "sh gets a placeholder for GITHUB_TOKEN\n"


@pytest.mark.long
@pytest.mark.smoke
def test_new_rule_and_new_value_take_effect_without_a_restart(shop: BrokerProject) -> None:
    require("curl")
    steps = """\
get orgs
sed -i 's|"GET api.example.test/user"|"GET api.example.test/user", "GET api.example.test/orgs"|' factorywager.toml
get orgs
elsewhere allow
get orgs
curl -sS -u "$STRIPE_KEY:" https://api.example.test/charges
printf made-up | elsewhere set STRIPE_KEY
curl -sS -u "$STRIPE_KEY:" https://api.example.test/charges
"""
    done = shop.behind("sh", "-c", _ELSEWHERE + _GET + steps)
    lines = [line for line in done.text.splitlines() if line and not line.startswith("to allow it")]
    missing = "factorywager: no rule allows GITHUB_TOKEN in this request: GET api.example.test/orgs"
    assert lines == [
        missing,
        missing,  # nobody has allowed the changed file yet
        '{"login": "ada"}',
        "factorywager: STRIPE_KEY is not stored yet; run: fw set STRIPE_KEY",
        '{"message": "Bad credentials"}',  # from the server, which has got this value
    ], done.err


@pytest.mark.long
def test_rotated_credential_is_used_after_the_server_rejects_the_old_one(shop: BrokerProject) -> None:
    require("curl")
    shop.services.value = "ghp_" + "Rotated7Q2" * 3 + "aZ93kQ"
    steps = f"printf {shop.services.value} | elsewhere set github-token\nget user\nget user\n"
    done = shop.behind("sh", "-c", _ELSEWHERE + _GET + steps)
    assert done.text.split("\n")[:2] == ['{"message": "Bad credentials"}', '{"login": "ada"}'], done.err


@pytest.mark.long
def test_audit_log_records_brokered_requests_but_not_the_secret_value(shop: BrokerProject) -> None:
    require("curl")
    shop.fw("audit on")
    shop.behind("sh", "-c", _GET + "get user; get user; get orgs")
    shown = shop.fw("audit show").text
    assert "use        shop/github-token" in shown
    assert "run sh (api.example.test, 2 requests)" in shown
    shop.fw("audit verify")
    state = [path.read_bytes() for path in Path(os.environ["HOME"]).rglob("*") if path.is_file()]
    assert not [True for each in state if TOKEN.encode() in each]


@pytest.mark.long
@pytest.mark.smoke
def test_commands_that_reveal_secrets_or_grant_access_fail_under_the_broker(shop: BrokerProject) -> None:
    script = f"""
for line in "get github-token" "export --secrets" "inject x" "allow" "agent rule add GITHUB_TOKEN api.example.test"; do
  "{sys.executable}" -m factorywager $line
  echo "$?"
done
"{sys.executable}" -m factorywager run printenv GITHUB_TOKEN
"{sys.executable}" -m factorywager run --broker true
"""
    done = shop.behind("sh", "-c", script, status=2)
    *statuses, inner = done.text.split()
    assert len(set(statuses)) == 1
    assert inner[:4] == "ghp_"
    assert (inner == TOKEN) is False
    assert "error: `fw get` is disabled under `fw agent run` because it would reveal secrets\n" in done.err
    assert "error: `fw agent rule add` is disabled under `fw agent run`\n" in done.err
    assert "error: already running under `fw agent run`\n" in done.err


@pytest.mark.long
def test_fw_run_with_broker_supports_the_env_file_give_and_mask_options_and_file_delivery(shop: BrokerProject) -> None:
    (shop.directory / ".env.more").write_text(
        "SECRET_KEY=made_up_9Tr4Ew2Qa8\nPORT=80\nOTHER=fw://shop/database-url\nMORE=fw://shop/database-url\n"
    )
    file = shop.directory / "factorywager.toml"
    file.write_text(f'{file.read_text()}[secrets.FILED]\nname = "github-token"\nas = {{}}\nrequests = ["{API}"]\n')
    shop.fw("allow")
    show = 'echo "$GITHUB_TOKEN,$SECRET_KEY,$PORT,$OTHER,$MORE,$(cat "$FILED")"'
    options = ["--env-file", ".env.more", "--give", "MORE", "--mask"]
    done = shop.behind("sh", "-c", show, options=options)
    token, *others, filed = done.text.strip().split(",")
    assert (token[:4], filed[:4], others) == ("ghp_", "ghp_", ["", "80", "", "[masked:MORE]"]), done.err
    assert TOKEN not in (token, filed)
    assert "sh does not get DATABASE_URL, OTHER and SECRET_KEY, which have no rule" in done.err
    file.write_text(file.read_text().replace(f'requests = ["{API}"]\n', ""))
    shop.fw("allow")
    assert shop.behind("sh", "-c", 'cat "$FILED"', options=["--give", "FILED"]).text == TOKEN


@pytest.mark.long
def test_watch_flag_restarts_the_command_only_if_a_secret_passed_with_give_option_changes(shop: BrokerProject) -> None:
    script = """
echo started >> starts
if [ "$DATABASE_URL" = made-up ]; then exit; fi
printf rotated | elsewhere set github-token
printf made-up | elsewhere set database-url
exec tail -f /dev/null
"""
    shop.behind("sh", "-c", _ELSEWHERE + script, options=["--watch", "--give", "DATABASE_URL"])
    assert (shop.directory / "starts").read_text() == "started\nstarted\n"


@pytest.mark.long
@pytest.mark.smoke
def test_setting_others_to_refuse_blocks_hosts_that_the_manifest_does_not_list(shop: BrokerProject) -> None:
    require("curl")
    file = shop.directory / "factorywager.toml"
    file.write_text(file.read_text() + f'[agents]\nothers = "refuse"\nhosts = ["{PACKAGES}"]\n')
    shop.fw("allow")
    script = "".join(f"curl -sS https://{name}/user; echo; " for name in (API, PACKAGES, OTHER))
    done = shop.behind("sh", "-c", script)
    reached = '{"message": "Bad credentials"}'
    assert done.text.split("\n")[:3] == [reached, reached, f"factorywager: {OTHER} is not an allowed host"]
    assert f"fw agent rule add --host {OTHER}" in shop.fw("rule list").err


@pytest.mark.long
def test_leased_credential_works_through_the_broker_and_is_revoked(shop: BrokerProject) -> None:
    (shop.directory / "lend").write_text(_LENDER.replace("VALUE", TOKEN))
    file = shop.directory / "factorywager.toml"
    file.write_text(file.read_text() + _LEASE)
    shop.fw("allow")
    done = shop.behind(sys.executable, "-c", _ASK.replace("GITHUB_TOKEN", "LENT"))
    assert done.out.startswith(b"""b'{"login": "ada"}'"""), done.err
    assert (shop.directory / "steps").read_text() == "obtain\nrevoke\n"


@pytest.mark.long
def test_expiring_lease_is_replaced_while_the_command_runs(shop: BrokerProject) -> None:
    """The issuer renews nothing, and its first value is one that the server does not know."""
    lend = """\
echo "$1" >> steps
case $1 in
obtain)
  [ -e second ] && echo '{"values": {"token": "VALUE"}}' && exit
  [ -e first ] && touch second && exit 3
  touch first && echo '{"values": {"token": "made-up-first-value"}, "seconds": 1}' ;;
renew) exit 1 ;;
esac
"""
    (shop.directory / "lend").write_text(lend.replace("VALUE", TOKEN))
    file = shop.directory / "factorywager.toml"
    file.write_text(file.read_text() + _LEASE)
    shop.fw("allow")
    wait = "until get user | tee /dev/stderr | grep ada; do sleep 0.1; done"
    done = shop.behind("sh", "-c", _GET.replace("GITHUB_TOKEN", "LENT") + wait)
    assert done.out == b'{"login": "ada"}\n', done.err
    assert "Bad credentials" in done.err
    assert "is about to expire" in done.err
    steps = (shop.directory / "steps").read_text().split()
    assert steps == ["obtain", "renew", "obtain", "revoke", "obtain", "revoke", "revoke"]  # the second one fails


@pytest.mark.long
@pytest.mark.parametrize("variable", ["https_proxy", "ALL_PROXY"])
def test_broker_connects_through_the_company_proxy(shop: BrokerProject, variable: str) -> None:
    proxy = Proxy(shop.places.pop(API))
    shop.places["proxy.example.test"] = proxy.port
    try:
        done = shop.behind(sys.executable, "-c", _ASK, env={variable: "http://ada:made-up@proxy.example.test:443"})
    finally:
        proxy.stop()
    assert done.out.startswith(b"""b'{"login": "ada"}'"""), done
    assert (proxy.asked, proxy.accounts) == ([f"{API}:443"], ["ada:made-up"])


@pytest.mark.long
@pytest.mark.smoke
def test_broker_warns_once_of_inherited_secrets_and_unreadable_ca_files(shop: BrokerProject) -> None:
    bundle = str(shop.services.authority.file)
    env = {"MADE_UP_API_KEY": "made_up_9Tr4Ew2Qa8", "CURL_CA_BUNDLE": "/nowhere.pem", "OF_A_TOOL": bundle}
    show = "import json, os; print(json.dumps(dict(os.environ)))"
    done = shop.behind(sys.executable, "-c", show, env=env)
    assert (
        f"warning: {_PROGRAM} inherits MADE_UP_API_KEY from this shell; add `--except MADE_UP_API_KEY` to hide it"
        in done.err
    )
    assert "warning: cannot read any certificate from /nowhere.pem (set in CURL_CA_BUNDLE)" in done.err
    got = done.json()
    assert got["OF_A_TOOL"] == got["CURL_CA_BUNDLE"] == got["SSL_CERT_FILE"] != bundle
    again = shop.behind(sys.executable, "-c", show, env=env)
    assert again.err == ""  # a program that starts others is told once


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (["--broker", "--give", "NOWHERE"], "error: unknown variable in --give: NOWHERE"),
        (
            ["--broker", "--give", "DB_URL"],
            "error: unknown variable in --give: DB_URL\nhint: did you mean DATABASE_URL?",
        ),
        (["--give", "DATABASE_URL"], "error: --give requires --broker"),
        (["--contain"], "error: --contain requires --broker"),
    ],
)
def test_run_rejects_invalid_broker_options(shop: BrokerProject, options: list[str], said: str) -> None:
    done = shop.fw("run", *options, "true", status=2)
    assert done.out == b""
    assert done.err.startswith(said)


def test_broker_fails_if_the_project_is_not_trusted(shop: BrokerProject) -> None:
    shop.fw("deny")
    done = shop.behind("true", status=4)
    assert "this project is not trusted yet, so its broker rules are not in effect" in done.err


@pytest.mark.long
@pytest.mark.smoke
def test_command_gets_a_real_value_only_through_the_give_option_or_a_trusted_give_setting(shop: BrokerProject) -> None:
    manifest = shop.directory / "factorywager.toml"
    text = '[project]\nname = "shop"\n[secrets.GITHUB_TOKEN]\ndeliver = "broker"\n[secrets.DATABASE_URL]\n'
    manifest.write_text(f'{text}[agents]\ngive = ["DATABASE_URL"]\n')
    assert "not in effect" in shop.behind("true", status=4).err
    shop.fw("allow")
    assert "cannot pass the real value" in shop.behind("true", options=["--give", "GITHUB_TOKEN"], status=2).err
    (shop.directory / ".env").write_text(f"OTHER_TOKEN={TOKEN}\nSECRET_KEY=made_up_9Tr4Ew2Qa8\n")
    shown = shop.behind("env", options=["--env-file", ".env", "--give", "SECRET_KEY"]).text
    assert "SECRET_KEY=made_up_9Tr4Ew2Qa8" in shown
    assert DATABASE in shown
    assert TOKEN not in shown
    packed = dict(line.partition("=")[::2] for line in shown.splitlines())["FACTORYWAGER_BROKER_ENV"]
    assert DATABASE not in zlib.decompress(bytes.fromhex(packed)).decode()


@pytest.mark.long
@pytest.mark.smoke
def test_fw_run_warns_of_a_secret_in_a_shell_variable_only_if_the_command_inherits_it(shop: BrokerProject) -> None:
    password = "madeUp7Qb2Xd93"
    url = f"http://ada:{password}@127.0.0.1:{shop.places[API]}"
    removed = dict.fromkeys(["grpc_proxy", "no_grpc_proxy", "STY"], url)
    extended = {"GIT_CONFIG_PARAMETERS": f"'http.proxy={url}'"}
    done = shop.behind("env", env=removed | extended)
    assert [line.partition("=")[0] for line in done.text.splitlines() if password in line] == [*extended]
    assert "env inherits GIT_CONFIG_PARAMETERS from this shell" in done.err
