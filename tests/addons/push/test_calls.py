"""The calls that each host's CLI gets, and the names and values that it must not get. No CLI runs here."""

import json
import os
import shlex
from types import SimpleNamespace

import pytest

from factorywager.addons.push.client import HostClient
from factorywager.addons.push.hosts import HOSTS
from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.flow.blocking import run
from factorywager.records.pushes import PushTarget

from .memory_host import answer
from .wrangler_cases import CASES, Case, find_destination

PEM = b"-----BEGIN KEY-----\nQUJD\n-----END KEY-----\n"
PROJECT = {"id": "prj", "accountId": "team", "customEnvironments": [{"id": "env_qa", "slug": "qa"}]}
VIEW = {"id": "R1", "url": "https://www.GitHub.com/Acme/Shop"}


def make_host(name, arguments="", environment=""):
    return HOSTS[name](PushTarget(name, ".", ("default",), environment, tuple(shlex.split(arguments))))


class Client:
    """Answers each call for JSON with ``document``, or fails without one. ``calls`` have the host's variables."""

    directory = "."

    def __init__(self, host, document, errors="", **environment):
        self.environment, self.calls = environment, []
        self._host, self._document, self._errors = host, document, errors

    def read_json(self, arguments, action, parse):
        self.calls.append((" ".join(arguments), dict(self._host.environment)))
        if self._document is None:
            raise PlatformError("denied")
        return answer(parse(self._document))

    def run_process(self, arguments, action, hint):
        self.calls.append((" ".join(arguments), {}))
        return answer(SimpleNamespace(errors=self._errors))

    def list_secrets(self):
        return self.run_process(["list"], "", "")


def open_vercel(environment="production", arguments="", errors="Environment Variables found for acme/shop", **row):
    """Return the host, after it has listed one variable, and its client and address."""
    host = make_host("vercel", arguments, environment)
    client = Client(host, PROJECT, errors)
    address = run(host.find_destination(client, None)).address
    listing = host.parse_listing(
        {"envs": [{"id": "v1", "key": "KEY", "updatedAt": 1, "target": ["production"], **row}]}
    )
    return SimpleNamespace(host=host, calls=client.calls, address=address, listing=listing)


def list_calls(host, **changes):
    return [(" ".join(call.arguments), call.stdin) for call in host.build_calls(changes)]


@pytest.mark.parametrize(
    ("host", "value", "is_rejected"),
    [
        ("github", b"x" * 49_152, False),
        ("github", b"x" * 49_153, True),
        ("cloudflare", b"x" * 5121, True),
        ("github", b"a\0b", True),
        ("github", b"\xff", True),
        ("vercel", b"", False),
        ("vercel", b"a\n", False),
        ("vercel", b"a\nb", False),
        ("vercel", PEM, False),
        ("vercel", b"x" * 65_536, False),
        ("vercel", b"x" * 65_537, True),
        ("fly", b"", True),
        ("fly", b" a", True),
        ("fly", b"a-----\n", True),
        ("fly", PEM[:-1] + b" ", True),
        ("fly", PEM, False),
        ("fly", b"x" * 65_537, True),
        ("command", b"\0\xff", False),
    ],
    ids=lambda each: f"{len(each)} bytes" if isinstance(each, bytes) else None,
)
def test_find_value_problem_rejects_a_value_that_the_host_would_alter_or_not_accept(host, value, is_rejected):
    assert bool(make_host(host).find_value_problem(value)) == is_rejected


@pytest.mark.parametrize(("name", "is_rejected"), [("KEY", False), ("Key", True), ("GITHUB_KEY", True)])
def test_a_name_that_github_would_change_is_rejected(name, is_rejected):
    assert bool(make_host("github").find_name_problem(name)) == is_rejected


@pytest.mark.parametrize("arguments", ["--repos a/b", "-v all", "--body x", "KEY", "--env"])
def test_gh_gets_only_options_that_select_a_destination(arguments):
    with pytest.raises(ArgumentValueError):
        run(make_host("github", arguments).find_destination(None, None))


@pytest.mark.parametrize(
    ("arguments", "owner", "sharing"),
    [
        ("--org acme --visibility all", "--org=acme", "--visibility=all"),
        ("-oacme -r a,b -a dependabot", "--org=acme --app=dependabot", "--repos=a,b"),
        ("-u --repos acme/shop", "--user=true", "--repos=acme/shop"),
    ],
)
def test_gh_gets_visibility_options_only_when_setting_a_secret(arguments, owner, sharing):
    host = make_host("github", arguments)
    destination = run(host.find_destination(Client(host, None), None))
    write, removal = (" ".join(call.arguments) for call in host.build_calls({"KEY": b"v", "OLD": None}))
    assert (write, removal) == (f"secret set KEY {owner} {sharing}", f"secret delete OLD {owner}")
    assert " ".join(host.build_list_call()).endswith(f"visibility {owner}")
    for other in (
        make_host("github", "--repo acme/shop"),
        make_host("github", "--org other"),
        make_host("github", owner),
    ):
        assert not destination.is_same(run(other.find_destination(Client(other, None), None)))


@pytest.mark.parametrize(("arguments", "skipped"), [("--org acme", ["all", "selected"]), ("--org acme -v all", [])])
def test_github_org_secret_is_skipped_if_writing_it_would_reset_its_visibility(arguments, skipped):
    host = make_host("github", arguments)
    run(host.find_destination(Client(host, None), None))
    kinds = ["all", "selected", "private"]
    host.parse_listing([{"name": kind, "updatedAt": 1, "visibility": kind} for kind in kinds])
    assert [name for name in (*kinds, "new") if host.find_change_problem(name)] == skipped


@pytest.mark.parametrize(
    ("arguments", "variable", "calls", "pinned", "address"),
    [
        ("", "", ["list", ""], "", {}),
        ("-R a/b -e Live", "c/d", [" -- a/b"], " --env Live", {"environment": "live"}),
        ("--repo= --app Dependabot", "c/d", [" -- c/d"], " --app dependabot", {"app": "dependabot"}),
    ],
)
def test_gh_is_pinned_to_the_repository_that_it_reports(arguments, variable, calls, pinned, address):
    host = make_host("github", arguments)
    client = Client(host, VIEW, GH_REPO=variable)
    known = {"server": "github.com", "repository": "acme/shop", "repository_id": "R1"}
    assert run(host.find_destination(client, None)).address == known | {"environment": "", "app": "actions"} | address
    assert [call.removeprefix("repo view --json id,url") for call, _ in client.calls] == calls
    assert (client.calls[-1][1], host.environment) == ({} if variable else {"GIT_CONFIG": os.devnull}, {})
    lines = [" ".join(host.build_list_call()), *(line for line, _ in list_calls(host, A=b"a", B=b"b\n", C=None))]
    assert {line.partition(" --repo ")[2] for line in lines} == {f"github.com/Acme/Shop{pinned}"}


@pytest.mark.parametrize(
    ("arguments", "server", "address"),
    [
        ("-R a/b", "", {}),
        ("-R a/b", "git.example", {"server": "git.example"}),
        ("-R git@own.example:a/b.git", "git.example", {"server": "own.example"}),
        ("", "", PlatformError),
        ("-R a/b/c/d", "", ArgumentValueError),
    ],
)
def test_only_an_explicit_repository_is_used_if_gh_cannot_resolve_one(arguments, server, address):
    host = make_host("github", arguments)
    flow = host.find_destination(Client(host, None, GH_HOST=server), None)
    if isinstance(address, dict):
        assert run(flow).address == {"repository": "a/b", "environment": "", "app": "actions", **address}
    else:
        with pytest.raises(address):
            run(flow)


@pytest.mark.parametrize(
    ("value", "call"),
    [
        (b'a"$', ("secret set KEY", b'a"$')),
        (b'"$\\\n', ("secret set --env-file -", b'KEY="\\"\\$\\\\\\n"\n')),
        (b"a\r", ("secret set --env-file -", b'KEY="a\\r"\n')),
        (None, ("secret delete KEY", None)),
    ],
)
def test_value_ending_in_a_newline_is_passed_to_gh_quoted_in_env_file_format(value, call):
    assert list_calls(make_host("github"), KEY=value) == [call]


def test_vercel_is_pinned_to_the_project_that_it_reports():
    vercel = open_vercel("qa", "--project blog -d --cwd=web")
    assert vercel.address == {"team": "team", "project": "prj", "environment": "env_qa"}
    assert open_vercel("env_qa").address == vercel.address
    assert [call for call, _ in vercel.calls] == [
        "env ls --project blog -d --cwd=web",
        "api /v9/projects/shop -d --cwd=web --scope acme",
    ]
    pinned = {"VERCEL_ORG_ID": "team", "VERCEL_PROJECT_ID": "prj", "NOW_ORG_ID": None, "NOW_PROJECT_ID": None}
    assert vercel.host.environment == pinned
    assert " ".join(vercel.host.build_list_call()) == "api /v10/projects/prj/env -d --cwd=web --scope team"


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"errors": ""}, PlatformError),
        ({"environment": "staging"}, ArgumentValueError),
        ({"arguments": "--git-branch=feature"}, ArgumentValueError),
    ],
)
def test_an_unclear_vercel_target_is_rejected(options, error):
    with pytest.raises(error):
        open_vercel(**options)


@pytest.mark.parametrize(
    ("row", "is_listed", "is_protected"),
    [
        ({}, True, False),
        ({"target": "production"}, True, False),
        ({"target": ["preview"]}, False, False),
        ({"gitBranch": "feature"}, False, False),
        ({"target": ["production", "preview"]}, True, True),
        ({"customEnvironmentIds": ["env_qa"]}, True, True),
        ({"configurationId": "integration"}, True, True),
    ],
)
def test_vercel_push_changes_only_a_variable_that_belongs_to_the_target_environment_alone(row, is_listed, is_protected):
    vercel = open_vercel(**row)
    assert bool(vercel.listing) == is_listed
    assert bool(vercel.host.find_change_problem("KEY")) == is_protected


@pytest.mark.parametrize(
    ("environment", "fields"),
    [
        ("production", {"type": "sensitive", "target": ["production"]}),
        ("preview", {"type": "sensitive", "target": ["preview"]}),
        ("development", {"type": "encrypted", "target": ["development"]}),
        ("qa", {"type": "sensitive", "target": [], "customEnvironmentIds": ["env_qa"]}),
    ],
)
def test_vercel_push_adds_a_secret_as_sensitive_except_in_the_development_environment(environment, fields):
    host = open_vercel(environment, "--cwd=web").host
    ((line, stdin),) = list_calls(host, NEW=b"a\n")
    assert line == "api /v10/projects/prj/env?upsert=true --cwd=web --scope team --method POST --input -"
    assert json.loads(stdin) == {"key": "NEW", "value": "a\n", **fields}


@pytest.mark.parametrize(
    ("environment", "name", "is_rejected"),
    [
        ("production", "NEXT_PUBLIC_NEW", True),
        ("qa", "VITE_NEW", True),
        ("development", "VITE_NEW", False),
        ("production", "VITE_KEY", False),
        ("production", "INVITE_NEW", False),
    ],
)
def test_vercel_push_adds_no_sensitive_variable_that_browsers_would_get(environment, name, is_rejected):
    host = open_vercel(environment, key="VITE_KEY").host
    assert bool(host.find_change_problem(name)) == is_rejected


@pytest.mark.parametrize(("kind", "fields"), [("plain", {"type": "encrypted"}), ("sensitive", {}), ("encrypted", {})])
def test_vercel_update_turns_a_plain_variable_into_an_encrypted_one(kind, fields):
    host = open_vercel(type=kind).host
    ((line, stdin),) = list_calls(host, KEY=b"a")
    assert "/env/v1 " in line
    assert json.loads(stdin) == {"value": "a", **fields}
    assert "/env/v1 --scope team --method DELETE" in list_calls(host, KEY=None)[0][0]


@pytest.mark.parametrize("name", CASES)
def test_wrangler_is_pinned_to_the_worker_and_its_account(tmp_path, name):
    case = CASES[name]
    folder = case.write_files(tmp_path)
    host, address = find_destination(case, folder, "default", profiles=())
    (call,) = host.build_calls({"KEY": b"a"})
    assert call.arguments[2:] == host.build_list_call()[4:] == host.arguments
    variables = {"CLOUDFLARE_ENV": "other", "CLOUDFLARE_ACCOUNT_ID": "other", **host.environment}
    pinned = Case("", shlex.join(each for each in host.arguments if "--envFile" not in each), variables=variables)
    assert find_destination(pinned, folder, "default", profiles=())[1] == address


def test_wrangler_is_called_with_explicit_config_file_env_file_and_login_profile(tmp_path):
    case = Case("", "--env-file a --profile work", {"wrangler.toml": 'name = "shop"', "a": "CF_ACCOUNT_ID=$OTHER"})
    folder = case.write_files(tmp_path)
    host, address = find_destination(case, folder, "production")
    assert {"--profile=work", "--envFile=a", f"--config={folder.resolve() / 'wrangler.toml'}"} < set(host.arguments)
    assert (address, host.environment) == ({"worker": "shop"}, {})


def test_wrangler_gets_every_change_in_batches(tmp_path):
    host, _ = find_destination(Case(""), Case("").write_files(tmp_path), "production")
    changes = {f"KEY_{number}": b"a " for number in range(100)} | {"GONE": None}
    first, second = (json.loads(call.stdin) for call in host.build_calls(changes))
    assert (len(first), first["KEY_0"], second) == (100, "a ", {"GONE": None})


def test_fly_is_pinned_to_its_app_and_logs_no_request():
    host = make_host("fly")
    assert run(host.find_destination(Client(host, None, FLY_APP="Shop"), None)).address == {"app": "shop"}
    assert (host.environment, host.build_list_call()[-2:]) == ({"LOG_LEVEL": None}, ["--app", "Shop"])
    assert list_calls(host, KEY=b"a", GONE=None) == [
        ("secrets set --stage KEY=- --app Shop", b"a"),
        ("secrets unset --stage GONE --app Shop", None),
    ]


@pytest.mark.parametrize(
    ("host", "warning"),
    [("fly", "WARN a"), ("github", "! a"), ("vercel", "! a"), ("cloudflare", "▲ [WARNING] a\n\n  b")],
)
def test_list_warnings_extracts_the_warning_lines_from_each_host_clis_output(host, warning):
    assert list(make_host(host).list_warnings(f"Done\n{warning}\nBye")) == [warning]


@pytest.mark.parametrize("name", ["WRANGLER_LOG", "FACTORYWAGER_VAULT_PASSPHRASE"])
def test_host_cli_inherits_neither_wrangler_log_nor_the_vault_passphrase(monkeypatch, name):
    monkeypatch.setenv(name, "made up")
    assert name not in HostClient(make_host("command", "./deploy {name}"), ".", {}, 1, print).environment


def test_command_destination_is_identified_by_its_arguments_and_folder():
    target = make_host("command", "deploy {name}").target
    targets = (target, target._replace(folder="api"), target._replace(arguments=("other", "{name}")))
    first, *others = (run(HOSTS["command"](each).find_destination(None, None)) for each in targets)
    assert not any(map(first.is_same, others))
