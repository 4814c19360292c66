"""Every call of the library gives what `fw run` gives, and what python-dotenv gave before the import."""

import io
import json
import subprocess
import sys
import venv
from pathlib import Path

import pytest
from dotenv import dotenv_values

from factorywager.model.settings import BROKER
from harness.parts import require_package

from .user import User, parse_environment

pytestmark = [pytest.mark.long, pytest.mark.smoke]

TOKEN, PASSWORD, HOST = NAMES = ("TIER_API_TOKEN", "DATABASE_PASSWORD", "DATABASE_HOST")
LOGIN = "DATABASE_PORT=5432\nDATABASE_USER=me\nDATABASE_NAME=shop\n"
DEV = f"{TOKEN}=dev7Qx2Lm9Rt4Kp\n{PASSWORD}=dev3Hd8Wn5Zc1Ty\n{HOST}=dev.test\n{LOGIN}"
LIVE = f"{TOKEN}=live5Nw8Hs3Jc6Vb\n{PASSWORD}=live9Gk2Pa4Ry7Md\n{HOST}=live.test\n"
MINE = {TOKEN: "mine4Hd6Bv7Xc1Zq", PASSWORD: "mine8Tk1Pz4Mh2Ge", HOST: "mine.test"}
NEW = "next3Bv7Xc1Zq9Wd"
PRODUCTION = {"FACTORYWAGER_PROFILE": "production"}


class Library:
    """Runs code in library_calls.py, as a program that a user has started with some variables."""

    def __init__(self, process):
        self._process = process

    def run(self, user, code, variables=None):
        request = [str(user.directory), user.env | (variables or {}), code]
        print(json.dumps(request), file=self._process.stdin, flush=True)
        return json.loads(self._process.stdout.readline())

    def try_calls(self, user, variables, table):
        calls = self.run(user, f"result = list({table})")
        return {call: self.run(user, f"result = ({table})[{call!r}]()", variables) for call in calls}

    def check_calls(self, user, expected, variables=None, table="CALLS | OVERRIDING_CALLS"):
        results = self.try_calls(user, variables, table)
        wrong = {
            call: values
            for call, values in results.items()
            if isinstance(values, str) or values.items() - expected.items()
        }
        assert wrong == {}

    def check_masking(self, user, expected, variables=None):
        assert self.run(user, f"result = log_guarded({expected[TOKEN]!r})", variables) == f"[masked:{TOKEN}]"


@pytest.fixture(scope="module")
def library():
    require_package("pydantic_settings")
    program = [sys.executable, "-P", Path(__file__).with_name("library_calls.py")]
    with subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield Library(process)


def import_project(home, files):
    user = User(home)
    user.shell("git init -q -b main shop; echo '.env*' > shop/.gitignore")
    user.directory = home / "shop"
    for name, text in files.items():
        (user.directory / name).parent.mkdir(exist_ok=True)
        (user.directory / name).write_text(text)
    user.fw("import --yes", *files)
    return user


@pytest.fixture
def ada(tmp_path):
    return import_project(tmp_path / "ada", {".env": DEV, ".env.production": LIVE})


def capture_run(user, options="", **variables):
    return parse_environment(user.fw(f"run {options} -- printenv -0", env=variables).text)


def find_expected(user, plaintext, options="", **variables):
    """Return what python-dotenv gives for the plaintext, which must be what `fw run` passes."""
    expected = dotenv_values(stream=io.StringIO(plaintext)) | variables
    delivered = capture_run(user, options, **variables)
    assert [delivered.get(name) for name in NAMES] == [expected[name] for name in NAMES]
    return expected


def test_library_calls_prefer_an_environment_variable_unless_they_override(library, ada):
    expected = find_expected(ada, DEV, **MINE)
    library.check_calls(ada, expected, MINE, "CALLS")
    library.check_calls(ada, expected, capture_run(ada, **MINE), "CALLS")
    library.check_calls(ada, find_expected(ada, DEV), MINE, "OVERRIDING_CALLS")
    library.check_masking(ada, expected, MINE)
    library.check_masking(ada, find_expected(ada, DEV), MINE)


def test_library_calls_prefer_a_hand_written_dotenv_value_to_the_stored_one(library, ada):
    ada.shell(f"sed -i '/{TOKEN}=/c {TOKEN}={NEW}' .env")
    expected = find_expected(ada, f"{DEV}{TOKEN}={NEW}")
    library.check_calls(ada, expected)
    library.check_masking(ada, expected)


def test_library_calls_use_the_profile_from_the_environment_fw_run_or_an_argument(library, ada):
    expected = find_expected(ada, DEV + LIVE, **PRODUCTION)
    overridden = capture_run(ada, "--profile production", FACTORYWAGER_PROFILE="default")
    for variables in (PRODUCTION, capture_run(ada, "--profile production"), overridden):
        library.check_calls(ada, expected, variables)
        library.check_masking(ada, expected, variables)
    for call in ("blocking.resolve_all({})", "read_fields(Plain.load({}))", "read_environment(blocking.load({}))"):
        values = library.run(ada, "result = " + call.format("profile='production'"), capture_run(ada))
        assert values.items() <= expected.items()
    code = f"blocking.load(); result = blocking.resolve({TOKEN!r})"
    assert library.run(ada, code, overridden) == expected[TOKEN]


def read_token(plaintext):
    return dotenv_values(stream=io.StringIO(plaintext))[TOKEN]


def export_token(*calls):
    """Return code that exports the token once for each list of arguments."""
    export = f"os.environ[{TOKEN!r}] = value = blocking.resolve({TOKEN!r}, {{}}); result.append(value)"
    return "\n".join(["result = []", *map(export.format, calls)])


def test_a_result_put_in_os_environ_does_not_override_later_calls(library, ada):
    dev, live = read_token(DEV), read_token(LIVE)
    code = export_token("", "profile='production'", "", "profile='default'")
    assert library.run(ada, code) == library.run(ada, code, capture_run(ada)) == [dev, live, live, dev]
    assert library.run(ada, code, {TOKEN: dev}) == [dev] * 4
    for change, expected in (
        (f"os.environ.update({PRODUCTION})", live),
        (f"blocking.Secrets().set('local.shop', 'tier-api-token', {NEW!r})", NEW),
        ("blocking.Secrets().delete('local.shop', 'tier-api-token')", NEW),
    ):
        assert library.run(ada, "\n".join([export_token(""), change, export_token("")])) == [expected]


def test_resolve_prefers_a_setting_in_os_environ_unless_it_was_exported_with_a_secret(library, ada):
    read = f"result = blocking.resolve({HOST!r}, profile='production')"
    code = f"os.environ[{HOST!r}] = blocking.resolve({HOST!r}); warnings.simplefilter('ignore'); {read}"
    assert library.run(ada, f"import warnings; {code}") == "dev.test"
    assert library.run(ada, f"import warnings; {export_token('')}; {code}") == library.run(ada, read) != "dev.test"


def test_another_project_s_result_in_os_environ_is_only_a_fallback(library, tmp_path):
    user = import_project(tmp_path / "ada", {"web/.env": DEV, "api/.env": LIVE})
    code = export_token("directory='web'", "directory='api'")
    assert library.run(user, code) == [read_token(DEV), read_token(LIVE)]
    borrowing = "\n".join([export_token("directory='web'"), "os.chdir('api')", export_token("")])
    assert library.run(user, borrowing) == [read_token(DEV)]
    user.shell(f"cd api; FACTORYWAGER_READY=0 fw delete {TOKEN} --yes")
    assert library.run(user, code) == [read_token(DEV)] * 2


def test_library_under_the_broker_does_not_reread_a_secret_already_put_in_os_environ(library, ada):
    change = f"blocking.Secrets().set('local.shop', 'tier-api-token', {NEW!r}); os.environ[{BROKER!r}] = 'broker'"
    assert library.run(ada, "\n".join([export_token(""), change, export_token("")])) == [read_token(DEV)]


def test_a_reference_expanded_by_a_loader_does_not_override_a_profile(library, ada):
    ada.fw("import --undo")
    ada.shell(f"echo python-dotenv > requirements.txt; echo {TOKEN}=x > .env.test")
    (ada.directory / "app.py").write_text("from dotenv import load_dotenv\nload_dotenv('.env.test')\nload_dotenv()")
    ada.fw("import --yes .env .env.production")
    delivered = capture_run(ada)
    assert TOKEN not in delivered
    code = "dotenv.main.load_dotenv('.env')\n" + export_token("profile='production'")
    assert library.run(ada, code, delivered) == [read_token(LIVE)]
    assert library.run(ada, code, capture_run(ada, **MINE)) == [MINE[TOKEN]]
    code = "dotenv.main.load_dotenv('.env'); result = blocking.load(profile='production')"
    code += f" and os.environ[{TOKEN!r}]"
    assert library.run(ada, code, delivered) == read_token(LIVE)
    assert library.run(ada, code, capture_run(ada, "--profile production")) == read_token(LIVE)


def test_library_calls_with_a_profile_replace_what_python_dotenv_has_loaded(library, ada):
    for call in ("load", "load_dotenv", "resolve", "Settings"):
        code = f"dotenv.main.load_dotenv('.env'); result = CALLS[{call!r}]()[{HOST!r}]"
        assert library.run(ada, code, PRODUCTION) == "live.test"
        assert library.run(ada, code, PRODUCTION | {HOST: "mine.test"}) == "mine.test"
        assert library.run(ada, code) == "dev.test"


def test_retrieve_securely_returns_none_on_a_server_without_a_team_key(library, ada, tmp_path):
    ada.fw("team init ada")
    ada.fw(f"team push {TOKEN}")
    server = User(tmp_path / "server")
    code = "result = blocking.SecretsManager().retrieve_securely('tier-api-token')"
    for file in ("factorywager.toml", "factorywager.team"):
        server.shell(f"cp {ada.directory}/{file} .")
        assert library.run(server, code) is None
    assert library.run(server, code, {"FACTORYWAGER_TEAM_IDENTITY_FILE": "mistyped"}) == "NotFoundError"
    server.fw("team key")
    assert library.run(server, code) == "AccessDeniedError"


def test_hybrid_config_prefers_a_secret_in_the_shared_service_to_an_environment_variable(library, tmp_path):
    user = User(tmp_path / "ada")
    (user.directory / "factorywager.toml").write_text(f'[project]\nname = "local.shop"\n[secrets.{TOKEN}]\n')
    user.fw("set tier-api-token --service com.factorywager.cli", stdin=NEW)
    assert library.run(user, "result = blocking.HybridConfig().get_api_token()", MINE) == NEW


def test_library_calls_prefer_the_profiles_secret_to_a_plaintext_line_in_dotenv(library, tmp_path):
    plain = f"{HOST}=dev.test\n{TOKEN}=dev7Qx2Lm9Rt4Kp\n{LOGIN}"
    user = import_project(tmp_path / "ada", {".env": plain, ".env.production": LIVE})
    (user.directory / ".env").write_text(plain)
    library.check_calls(user, find_expected(user, plain + LIVE, **PRODUCTION), PRODUCTION)


def test_library_calls_use_the_profile_that_the_start_hook_loaded(library, ada):
    venv.create(ada.directory / ".venv", symlinks=True)
    ada.fw("integrate python")
    (ada.directory / "app.py").write_text("import json, os; print(json.dumps(dict(os.environ)))")
    hooked = json.loads(ada.shell("FACTORYWAGER_READY=0 FACTORYWAGER_PROFILE=production .venv/bin/python app.py"))
    expected = find_expected(ada, DEV + LIVE, **PRODUCTION)
    assert hooked[TOKEN] == expected[TOKEN]
    library.check_calls(ada, expected, hooked)
    (ada.directory / "defaults").write_text(f"{HOST}=other.test")
    assert library.run(ada, "result = read_environment(dotenv.load_dotenv('defaults'))", hooked)[HOST] == expected[HOST]


def test_library_calls_read_the_team_file_and_reject_a_restricted_profile(library, ada, tmp_path):
    bob = User(tmp_path / "bob")
    ada.fw("team init ada")
    ada.fw(f"team add bob {bob.fw('team key').text}")
    ada.fw(f"team push {TOKEN} {PASSWORD}")
    ada.fw("team restrict production")
    ada.fw(f"team push {TOKEN} {PASSWORD} --profile production")
    bob.directory = ada.directory
    library.check_calls(bob, find_expected(bob, DEV))

    bob.fw(f"team pull {TOKEN} {PASSWORD}")
    ada.fw(f"set {TOKEN}", stdin=NEW)
    ada.fw(f"team push {TOKEN}")
    library.check_calls(bob, find_expected(bob, f"{DEV}{TOKEN}={NEW}"))

    bob.fw("run -- printenv", env=PRODUCTION, status=4)
    results = library.try_calls(bob, PRODUCTION, "CALLS | OVERRIDING_CALLS")
    assert results == dict.fromkeys(results, "OutsiderError") | {"%secrets": "UsageError"}


def test_library_calls_in_a_monorepo_return_the_current_app_s_values(library, tmp_path):
    user = import_project(tmp_path / "ada", {".env": f"ROOT_TOKEN={NEW}\n", "web/.env": DEV, "api/.env": LIVE})
    user.directory /= "api"
    other_app = capture_run(user)
    user.directory = user.directory.with_name("web")
    library.check_calls(user, find_expected(user, DEV))
    library.check_calls(user, find_expected(user, DEV), other_app)


@pytest.mark.parametrize("has_manifest", [True, False])
def test_library_calls_work_from_environment_variables_alone(library, ada, tmp_path, has_manifest):
    server = User(tmp_path / "server")
    if has_manifest:
        server.shell(f"cp {ada.directory}/factorywager.toml .")
    variables = dotenv_values(stream=io.StringIO(DEV + LIVE))
    library.check_calls(server, find_expected(server, "", **variables), variables, "CALLS")
    error = "ArgumentValueError" if has_manifest else "NotFoundError"
    assert library.run(server, "blocking.resolve('NEVER_SET')") == error
    assert library.run(server, "Plain.load()", variables | {"NEVER_SET": "fw://local.shop/other"}) == error


def test_library_calls_prefer_a_test_stores_value_to_the_one_passed_by_fw_run(library, ada):
    code = f"""
given = blocking.Secrets(factorywager.MemoryStore())
given.set('local.shop', 'tier-api-token', 'fake')
result = [blocking.resolve({TOKEN!r}, secrets=given), blocking.HybridConfig(given).get_api_token()]
with isolated() as test:
    for secrets in (test.secrets, test.children()):
        secrets.set('local.shop', 'tier-api-token', 'fake')
    result += [blocking.resolve({TOKEN!r}), blocking.HybridConfig().get_api_token()]
    if os.fork() == 0:
        os._exit(blocking.resolve({TOKEN!r}) != 'fake')
    assert os.wait()[1] == 0
os.environ['FACTORYWAGER_STORE'] = 'memory'
blocking.SecretsManager().store_securely('tier-api-token', 'fake')
result.append(blocking.HybridConfig().get_api_token())
"""
    assert library.run(ada, code, capture_run(ada) | {TOKEN: NEW}) == ["fake"] * 5


def test_the_database_host_comes_from_the_same_place_as_the_password(library, ada):
    ada.fw(f"store-db shared.test 5432 me {NEW} shop --service com.factorywager.cli")
    code = "result = [blocking.HybridConfig().resolve('db-host'), CALLS['Config.get_database_url']()[NAMES[2]]]"
    assert library.run(ada, code) == ["dev.test"] * 2
    ada.fw(f"delete {PASSWORD} --yes")
    assert library.run(ada, code) == ["shared.test"] * 2


def test_hybrid_config_raises_not_found_for_a_secret_whose_dotenv_line_is_blank(library, ada):
    ada.shell(f"sed -i '/{PASSWORD}=/c {PASSWORD}=' .env")
    assert not capture_run(ada).get(PASSWORD)
    for call in ("resolve('db-password')", "get_database_url()"):
        assert library.run(ada, f"result = blocking.HybridConfig().{call}") == "NotFoundError"


def test_hybrid_config_does_not_follow_a_dotenv_reference_to_another_service(library, ada):
    ada.fw("set pin --service com.example.bank", stdin=NEW)
    ada.shell("printf '%s\\n' A=fw: 'OTHER=${A}//com.example.bank/pin' >> .env")
    assert library.run(ada, "result = blocking.HybridConfig().resolve('other')") == "NotFoundError"


def test_dotenv_values_returns_the_file_s_own_values_in_test_mode(library, tmp_path):
    user = import_project(tmp_path / "ada", {".env": DEV, ".env.test": LIVE})
    user.shell("printf '#!/bin/sh\\nprintenv -0' > pytest; chmod +x pytest")
    in_tests = parse_environment(user.fw("run -- ./pytest").text)
    assert library.run(user, "result = CALLS['resolve']()", in_tests)[TOKEN] == in_tests[TOKEN]
    assert library.run(user, "result = dotenv.dotenv_values('.env')", in_tests) == find_expected(user, DEV)


def test_load_keeps_the_value_passed_by_fw_run_even_if_the_stored_one_changed(library, ada):
    delivered = capture_run(ada, "--profile production")
    ada.fw(f"set {TOKEN} --profile production", stdin=NEW)
    for call in ("load", "load_dotenv", "Config.resolve"):
        assert library.run(ada, f"result = CALLS[{call!r}]()", delivered)[TOKEN] == delivered[TOKEN]


def test_store_selected_inside_the_program_overrides_the_store_option_of_fw_run(library, ada):
    code = "result = blocking.SecretsManager().retrieve_securely('tier-api-token')"
    memory = {"FACTORYWAGER_STORE": "memory"}
    delivered = capture_run(ada, "--store vault", **memory)
    assert library.run(ada, code, delivered) == delivered[TOKEN]
    assert library.run(ada, code, capture_run(ada, "--store vault") | memory) is None


def test_a_call_loads_the_project_once(library, ada):
    code = """
from factorywager.project import project
project._read_cache = counter = Mock(wraps=project._read_cache)
CALLS[{!r}]()
result = counter.call_count
"""
    delivered = capture_run(ada, "--profile production")
    calls = ["load", "load_dotenv", "Settings", "Config.resolve_many", "Config.get_database_url"]
    assert {call: library.run(ada, code.format(call), delivered) for call in calls} == dict.fromkeys(calls, 1)


def test_guard_still_masks_a_value_from_an_earlier_call(library, ada):
    code = f"guard({{'K': {NEW!r}}}); guard({{'K': 'other-value'}}); result = log_guarded({NEW!r})"
    assert library.run(ada, code) == "[masked:K]"


def test_guard_masks_the_value_behind_a_reference(library, tmp_path):
    user = import_project(tmp_path / "ada", {".env": DEV})
    user.shell(f"sed -i '/{TOKEN}=/c {TOKEN}=${{FW_{TOKEN}_7B5BFCDA}}' .env")
    library.check_masking(user, {TOKEN: NEW}, {f"FW_{TOKEN}_7B5BFCDA": NEW})


def test_credentials_from_store_db_are_not_mixed_with_other_sources(library, ada):
    ada.fw(f"store-db shared.test 5432 me {MINE[PASSWORD]} shop --service com.factorywager.cli")
    ada.fw(f"store-db stored.test 5432 me {NEW} shop")
    code = "result = blocking.HybridConfig().resolve_many(['db-host', 'db-password'])"
    delivered = capture_run(ada)
    for variables in ({}, delivered):
        assert library.run(ada, code, variables) == {"db-host": "stored.test", "db-password": NEW}
    assert library.run(ada, "result = CALLS['Config.get_database_url']()", delivered).items() <= delivered.items()


def test_the_reason_given_to_run_also_applies_to_library_calls(library, ada):
    ada.shell("""sed -i '/^.profiles.production/a reason = "required"' factorywager.toml""")
    assert library.run(ada, "blocking.load()", PRODUCTION) == "ArgumentValueError"
    delivered = capture_run(ada, "--profile production --reason deploy")
    library.check_calls(ada, delivered, delivered)


def test_settings_load_raises_corrupt_error_for_an_invalid_environment_variable(library, ada):
    ada.shell(f"""sed -i '/^{TOKEN} =/c {TOKEN} = {{ type = "json" }}' factorywager.toml""")
    code = "dataclasses.make_dataclass('C', [('tier_api_token', dict)], bases=(factorywager.Settings,)).load()"
    assert library.run(ada, code, MINE) == "CorruptError"


def test_hybrid_config_prefers_the_environments_placeholder_only_under_the_broker(library, tmp_path):
    user = User(tmp_path / "ada")
    (user.directory / "factorywager.toml").write_text(f'[project]\nname = "local.shop"\n[secrets.{TOKEN}]\n')
    user.fw(f"set {TOKEN}", stdin=NEW)
    code = "result = blocking.HybridConfig().get_api_token()"
    variables = {TOKEN: "placeholder"}
    assert library.run(user, code, variables) == capture_run(user, **variables)[TOKEN] == NEW
    assert library.run(user, code, variables | {BROKER: str(tmp_path / "broker")}) == "placeholder"
