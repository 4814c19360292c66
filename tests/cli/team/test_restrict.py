"""`fw team restrict`, as the team guide describes it."""

import re
import tomllib

import pytest

from harness.colleagues import DEVELOPMENT, LIVE, Colleague
from harness.team import SOMEBODY

pytestmark = pytest.mark.external

RUN = "run --profile production -- printenv API_KEY"
MANIFEST = """[project]
name = "{name}"
{project}
[profiles]
production = {{ inherits = ["default"] }}
{profiles}
[sources.team]
kind = "team"
{source}
[defaults]
chain = ["store", "team"]

[secrets.API_KEY]
{secrets}"""


def format_manifest(name="shop", project="", profiles="", source="", secrets=""):
    return MANIFEST.format(name=name, project=project, profiles=profiles, source=source, secrets=secrets)


def create_team(root, files):
    """Alice alone, in a repository with these files."""
    alice = Colleague(root, "alice")
    alice.git("init -q")
    for name, text in files.items():
        (alice.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (alice.directory / name).write_bytes(text.encode())
    alice.fw("team init alice")
    return alice


@pytest.mark.smoke
@pytest.mark.long
def test_team_restrict_makes_a_profile_readable_only_by_the_caller_and_the_listed_members(team):
    alice, bob, carol = team
    alice.fw("allow")
    assert alice.fw("team restrict production bob").err.splitlines() == [
        "Only alice and bob can read production.",
        "Commit the team files and factorywager.toml.",
        "Other members can still read the old values in git history, so then run `fw rotate --exposed`.",
    ]
    alice.fw("team push --yes")  # the manifest is still trusted
    alice.share()
    bob.git("pull -q")
    carol.git("pull -q")
    assert bob.fw(RUN).text == f"{LIVE}\n"
    assert carol.fw("run -- printenv API_KEY").text == f"{DEVELOPMENT}\n"
    done = carol.fw(RUN, status=4)
    assert done.out == b""
    assert "you are not a member of the profile production" in done.err
    assert re.search(r"profile +production .*alice and bob", carol.fw("team list").text)
    assert "API_KEY" in bob.fw("team list").text
    assert "API_KEY" not in carol.fw("team list").text


@pytest.mark.long
def test_team_restrict_dry_run_reports_the_same_result_as_a_real_run_and_writes_nothing(team):
    alice, _, _ = team
    before = alice.read_files()
    planned = alice.fw("team restrict production bob alice bob --dry-run --json").json()
    assert alice.read_files() == before
    assert alice.fw("team restrict production bob --json").json() == planned | {"dry_run": False}
    assert (planned["members"], len(planned["moved"])) == (["alice", "bob"], 1)


@pytest.mark.long
def test_team_restrict_with_an_invalid_profile_or_member_fails_and_changes_no_file(team):
    alice, _, _ = team
    before = alice.read_files()
    for words, status, message in (
        ("default bob", 2, "the default profile cannot be restricted"),
        ("prodution bob", 2, "did you mean"),
        ("../production", 2, "unknown profile"),
        ("production bob dave", 3, "dave is not a member"),
    ):
        done = alice.fw(f"team restrict {words}", status=status)
        assert alice.read_files() == before
        assert message in done.err


@pytest.mark.long
def test_team_restrict_fails_with_a_working_hint_if_git_would_ignore_the_profiles_team_file(team):
    alice, _, _ = team
    ignored = alice.directory / ".gitignore"
    ignored.write_text(".env*\n*.production.*\n")
    before = alice.read_files()
    done = alice.fw("team restrict production", status=12)
    assert alice.read_files() == before
    ignored.write_text(ignored.read_text() + re.search(r"`(!.*?)`", done.err)[1])
    alice.fw("team restrict production")


@pytest.mark.long
def test_repeated_restrict_does_not_change_the_members(restricted):
    alice, _, carol = restricted
    before = alice.read_files()
    alice.fw("team restrict production bob")
    for person, words, status in ((alice, "carol", 12), (alice, "", 12), (carol, "carol", 4), (carol, "alice bob", 4)):
        person.fw(f"team restrict production {words}", status=status)
        assert person.read_files().items() <= before.items()


@pytest.mark.parametrize(
    ("before", "after"), [("", ">=1.6"), ("requires = '>=1.4'  # old", ">=1.6"), ('requires = ">= 1.6.0"', ">= 1.6.0")]
)
def test_team_restrict_raises_the_manifests_minimum_fw_version_only_if_it_is_too_low(tmp_path, before, after):
    text = re.sub(r"(?m)^\[", "[tool.factorywager.", format_manifest(project=before))
    text = f'[project]\nname = "app"\n\n{text}'.replace("\n", "\r\n")
    alice = create_team(tmp_path, {"pyproject.toml": text})
    assert "rotate" not in alice.fw("team restrict production").err
    document = tomllib.loads((alice.directory / "pyproject.toml").read_text())
    assert document["project"] == {"name": "app"}
    assert document["tool"]["factorywager"]["project"]["requires"] == after


@pytest.mark.long
def test_team_commands_at_a_monorepo_root_manage_a_profile_declared_only_by_an_app(tmp_path):
    alice = create_team(tmp_path, {"web/factorywager.toml": format_manifest("web")})
    alice.fw("team restrict production")
    (alice.directory / "factorywager.toml").write_text('[project]\nname = "root"\n')
    alice.fw(f"team add bob {SOMEBODY}")
    alice.fw("team add bob --profile production")
    assert alice.read_team()["profiles"][0]["members"] == ["alice", "bob"]
    alice.directory /= "web"
    alice.fw("set API_KEY --profile production --store team", stdin=LIVE)
    alice.directory = alice.directory.parent
    for line in ("team remove bob --profile production", "team remove bob"):
        command = re.search(r"`fw (rotate .*?)`", alice.fw(line).err)[1]
        assert b"to replace" in alice.fw(command, status=22).out


def test_restrict_sets_the_required_version_in_every_project_of_the_team(tmp_path):
    files = {f"{name}/factorywager.toml": format_manifest(name) for name in ("api", "web", "other")}
    files["api/worker/factorywager.toml"] = '[project]\nname = "worker"\n'  # it is read together with api's
    files["api/apart/factorywager.toml"] = format_manifest("apart", "root = true")
    files["plain/factorywager.toml"] = '[project]\nname = "plain"\n'
    alice = create_team(tmp_path, files)
    top = alice.directory
    alice.fw(f"team init alice --store team://{top / 'other'}")
    alice.directory = top / "api/worker"
    alice.fw("team restrict production")
    changed = {name.rpartition("/")[0] for name in files if "requires" in (top / name).read_text()}
    assert changed == {"api", "web", "api/apart"}


@pytest.mark.parametrize(
    "text",
    [
        format_manifest(source='service = "company"'),
        format_manifest(project='service = "shop/production"'),
        format_manifest(
            secrets='[secrets.LIVE.profile.production]\nchain = ["live"]\n'
            '[sources.live]\nkind = "team"\nservice = "live"\n'
        ),
    ],
    ids=["one service", "the project's service", "a service for production"],
)
def test_team_restrict_fails_if_the_profiles_secrets_would_stay_in_the_main_team_file(tmp_path, text):
    alice = create_team(tmp_path, {"factorywager.toml": text})
    before = alice.read_files()
    done = alice.fw("team restrict production", status=2)
    assert alice.read_files() == before
    assert "in /production" in done.err


def test_restrict_reports_inheriting_profiles_and_shared_values(tmp_path):
    shared = '[secrets.SENTRY]\nchain = ["company"]\n[sources.company]\nkind = "team"\nservice = "company"\n'
    text = format_manifest(profiles='europe = { inherits = ["production"] }', secrets=shared)
    said = create_team(tmp_path, {"factorywager.toml": text}).fw("team restrict production").err
    assert "The profile europe inherits from production" in said
    assert "team's value of SENTRY, so every member can still read it" in said
