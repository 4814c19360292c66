"""What `fw setup` asks, and what it writes for each answer."""

import pytest

from factorywager.errors import CanceledError
from rules.local_team import NEW, load_team

pytestmark = pytest.mark.external

PROJECT = '[project]\nname = "shop"\nservice = "local.shop"\n'
DOTENV = '[dotenv]\nfiles = [".env"]\n'


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory)


def skip_question():
    raise CanceledError("end of input")


@pytest.mark.parametrize(("name", "gets_line"), [("API_KEY", False), ("UNSHARED_KEY", True)])
def test_setup_adds_a_blank_dotenv_line_for_a_skipped_secret_only_if_the_team_file_lacks_it(team, name, gets_line):
    team.manifest.write_text(f"{PROJECT}{DOTENV}[secrets.{name}]\n")
    file = team.directory / ".env"
    file.write_text("PORT=3000\n")

    team.carol.answer("setup", skip_question)
    assert (f"{name}=" in file.read_text()) == gets_line


@pytest.mark.parametrize(
    ("expand", "value", "is_offered"), [("true", f"{NEW}$", False), ("true", NEW, True), ("false", f"{NEW}$", True)]
)
def test_setup_does_not_offer_to_store_a_value_with_a_dollar_sign_if_expand_is_true(team, expand, value, is_offered):
    team.declare(f"expand = {expand}\n{DOTENV}")
    (team.directory / "package.json").write_text('{"dependencies": {"dotenv": "16"}}')
    (team.directory / ".env").write_text(f"API_KEY='{value}'\n")

    assert ("[y/n/mine]" in team.carol.answer("setup", "n").err) == is_offered


@pytest.mark.parametrize(
    ("rule", "stored", "answers", "is_satisfied"),
    [
        ("at_least_one", "", [NEW], True),
        ("exactly_one", "", [skip_question, NEW], True),
        ("all_or_none", "A", [NEW, NEW], True),
        ("exactly_one", "AB", [], False),
        ("at_most_one", "AB", [], False),
    ],
)
def test_setup_prompts_only_for_variables_that_can_satisfy_a_manifest_group_rule(
    team, rule, stored, answers, is_satisfied
):
    secrets = "".join(f"[secrets.{name}]\nrequired = false\n" for name in "ABC")
    team.manifest.write_text(f'{PROJECT}{secrets}[groups.login]\n{rule} = ["A", "B", "C"]\n')
    for name in stored:
        team.alice.fw(f"set {name}", stdin=NEW)

    done = team.alice.answer("setup", *answers)
    assert (done.status == 0) == is_satisfied, done
