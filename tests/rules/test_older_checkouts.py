"""An older checkout reads, but it never deploys an old value, prunes, or advises either."""

import pytest

from .colleagues import NEW, OLD, OTHER, PRODUCTION, start_team

pytestmark = [pytest.mark.external, pytest.mark.long]

OUT_OF_DATE, SKIPPED, DENIED, CONFLICT = 20, 22, 4, 12
OLDER = "this checkout is older than one that you have used or fetched; run `git merge "
RUN = f"run {PRODUCTION} -- printenv API_KEY"


def require_only_merge_advice(text):
    assert OLDER in text, text
    for advice in (
        "fw push",
        "secret copy",
        "team push",
        "team pull",
        "team resolve",
        "--prune",
        "has a newer",
        "is newer",
    ):
        assert advice not in text, text


@pytest.mark.parametrize("copy", [pytest.param("none", marks=pytest.mark.smoke), "outdated", "protected"])
def test_an_older_branch_does_not_deploy_a_replaced_value(tmp_path, copy):
    alice, bob = start_team(tmp_path, "alice", "bob")
    if copy != "none":
        bob.fw(f"team pull API_KEY {PRODUCTION}")
    if copy == "protected":
        bob.prepare_protection()
        bob.fw(f"protect API_KEY {PRODUCTION}")
    bob.shell("git branch old")
    alice.change(NEW)
    alice.share()
    bob.pull()
    bob.deploy()

    bob.shell("git switch -q old")
    assert bob.fw(RUN).text == f"{NEW}\n"
    require_only_merge_advice(status := bob.fw("status").unwrapped)
    assert bob.plan("--check", OUT_OF_DATE) == {"API_KEY": "older"}
    for options in ("", "--force", "--only API_KEY"):
        assert bob.plan(f"--yes {options}", SKIPPED) == {"API_KEY": "older"}
    assert bob.read_host() == NEW
    bob.fw("push --yes --only API_KEY --force")
    assert bob.read_host() == OLD
    assert bob.plan("--check", OUT_OF_DATE) == {"API_KEY": "older"}  # although the host has this checkout's value

    bob.follow(status, "git merge")
    bob.fw("push --yes")
    assert bob.read_host() == NEW
    assert "is up to date" in bob.fw("push --check").unwrapped


def test_an_older_team_value_does_not_replace_a_newer_copy(tmp_path):
    _, bob = start_team(tmp_path, "alice", "bob")
    bob.shell("git branch old")
    bob.change(NEW)
    bob.fw("allow")
    bob.fw(f"allow {PRODUCTION}")
    bob.shell("git switch -q old")

    for line in ("team push", "team pull", "team pull API_KEY", "team push API_KEY", "store sync --yes"):
        require_only_merge_advice(bob.fw(f"{line} {PRODUCTION}", status=SKIPPED).unwrapped)
    require_only_merge_advice(bob.fw("status").unwrapped)
    assert bob.fw(RUN).output == f"{NEW}\n"
    assert bob.shell("git status --porcelain") == ""
    bob.deploy()  # his own value is the newest
    assert bob.read_host() == NEW

    bob.fw(f"team pull API_KEY --force {PRODUCTION}")
    assert bob.fw(RUN).text == f"{NEW}\n"
    assert bob.plan("--yes", SKIPPED) == {"API_KEY": "older"}


@pytest.mark.smoke
def test_fw_run_uses_the_winning_value_of_a_team_conflict_even_on_the_losing_branch(tmp_path):
    alice, bob = start_team(tmp_path, "alice", "bob")
    alice.change(NEW)
    alice.share()
    bob.change(OTHER)
    bob.shell("git push -q origin HEAD:lost")
    bob.pull()
    bob.shell("git push -q origin HEAD:conflict")
    bob.fw(f"team resolve API_KEY alice {PRODUCTION}")
    bob.share()
    alice.pull()
    alice.shell("git fetch -q")
    assert alice.fw(RUN).text == f"{NEW}\n"

    alice.shell("git switch -q lost")
    assert alice.fw(RUN).text == f"{NEW}\n"
    explained = alice.fw(f"project explain API_KEY --json {PRODUCTION}").json()
    assert "vault" in explained["source"]
    assert not any("vault" in str(each) and "production" in str(each) for each in explained["others"])
    alice.shell("git switch -q conflict")
    require_only_merge_advice(alice.fw("status").unwrapped)
    bob.fw(f"delete API_KEY {PRODUCTION}")
    bob.shell("git switch -q conflict")
    assert bob.fw(RUN).output == f"{NEW}\n"


def test_a_secret_that_only_a_newer_branch_has_is_not_pruned(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.shell("git branch undeclared")
    alice.fw("set MAIL_KEY", stdin="dev-mail-8Jw2Qs")
    alice.shell("git commit -qam declare; git branch unshared")
    alice.change(OTHER, "MAIL_KEY")
    alice.deploy()
    for branch in ("undeclared", "unshared"):
        alice.shell(f"git switch -q {branch}")
        alice.fw(f"allow {PRODUCTION}")
        for line in ("team pull MAIL_KEY --prune", "store sync --yes --prune"):
            require_only_merge_advice(alice.fw(f"{line} {PRODUCTION}", status=SKIPPED).unwrapped)
        assert alice.shell("git status --porcelain") == ""
    assert alice.fw(f"get MAIL_KEY {PRODUCTION}").text.strip() == OTHER
    alice.fw(f"delete MAIL_KEY {PRODUCTION}")  # now the profile only inherits a value here
    assert alice.plan("--prune --yes", SKIPPED)["MAIL_KEY"] == "older"
    assert "--prune" not in alice.fw("status").unwrapped


def test_a_replaced_value_is_not_deployed_from_any_source(tmp_path):
    alice, bob = start_team(tmp_path, "alice", "bob")
    bob.fw("team list")
    alice.change(NEW)
    alice.share()
    bob.pull()
    bob.deploy()
    assert "ignores API_KEY in your shell" in bob.fw("push --yes --only API_KEY", env={"API_KEY": OLD}).unwrapped

    advice = bob.fw(f"set API_KEY {PRODUCTION} --yes", stdin=OLD).unwrapped
    report = bob.fw("push --yes", status=SKIPPED).unwrapped
    assert OLDER not in report
    assert "--to-store team" not in report
    assert "team push" not in report
    assert bob.read_host() == NEW
    bob.follow(advice, "fw team push")  # going back writes a new line
    bob.fw("push --yes")
    assert bob.read_host() == OLD


def test_push_from_an_old_branch_skips_a_url_composed_from_an_outdated_secret(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.shell("""echo '[secrets.URL]\ncompose = "https://${API_KEY}@example.com"' >> factorywager.toml""")
    alice.shell("git commit -qam compose; git branch old")
    alice.fw(f"set API_KEY {PRODUCTION} --store team --yes", stdin=NEW)
    alice.share()
    alice.deploy()
    alice.shell("git switch -q old")
    assert alice.plan("--yes", SKIPPED) == {"API_KEY": "older", "URL": "older"}
    assert NEW in alice.read_host("URL")


def test_a_branch_from_before_the_team_does_not_deploy_an_old_copy(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.fw(f"set API_KEY {PRODUCTION} --store team --yes", stdin=NEW)
    alice.share()
    alice.deploy()
    alice.shell("git switch -q --detach main~2")
    require_only_merge_advice(alice.fw("status").unwrapped)
    assert alice.plan("--yes", SKIPPED) == {"API_KEY": "older"}


@pytest.mark.parametrize(
    ("line", "status"),
    [
        pytest.param(
            "rotate API_KEY --store team --driver generated --leaked --yes", CONFLICT, marks=pytest.mark.smoke
        ),
        ("team pull API_KEY", SKIPPED),
        ("store sync --yes", SKIPPED),
    ],
)
def test_the_first_command_after_a_fetch_notices_that_the_checkout_is_older(tmp_path, line, status):
    alice, bob = start_team(tmp_path, "alice", "bob")
    bob.fw("team list")
    bob.fw(f"allow {PRODUCTION}")
    alice.change(NEW)
    alice.share()
    bob.shell("git fetch -q")

    refusal = bob.fw(f"{line} {PRODUCTION}", status=status).unwrapped
    assert "this checkout is older" in refusal
    assert bob.shell("git status --porcelain") == ""
    bob.follow(refusal, "git merge")
    bob.fw(f"{line} {PRODUCTION}")


def test_a_removal_on_an_unmerged_branch_does_not_stop_a_pull_on_main(tmp_path):
    alice, bob, _ = start_team(tmp_path, "alice", "bob", "carol")
    bob.fw("team list")
    alice.shell("git switch -qc develop")
    alice.fw("team remove carol")
    alice.shell("git commit -qam remove && git push -q origin develop")
    bob.shell("git fetch -q")
    assert "Pulled 1 change" in bob.fw(f"team pull API_KEY {PRODUCTION}").unwrapped


def test_push_deploys_the_previous_value_after_rotate_undo(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.fw(f"rotate API_KEY --driver generated {PRODUCTION}")
    alice.deploy()
    assert alice.read_host() != OLD
    alice.fw(f"rotate --undo {PRODUCTION}")
    alice.fw("push --yes")
    assert alice.read_host() == OLD


def test_team_push_lists_who_can_read_and_rejects_a_profile_s_non_member(tmp_path):
    alice, bob = start_team(tmp_path, "alice", "bob")
    for options in ("", PRODUCTION):
        bob.fw(f"allow {options}")
        bob.fw(f"store sync --yes {options}")
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW)
    report = alice.fw(f"team push API_KEY {PRODUCTION}").unwrapped
    assert "All members and CI keys can read factorywager.team: alice, bob." in report
    assert "`fw team restrict production MEMBER...`" in report

    alice.fw("team restrict production alice")
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=OTHER)
    report = alice.fw(f"team push API_KEY {PRODUCTION}").unwrapped
    assert "Pushed 1 change. Commit factorywager.production.team and" in report
    assert "Only the members of production can read factorywager.production.team: alice." in report
    assert "restrict" not in report
    alice.share()

    bob.pull()
    for options in ("", PRODUCTION):
        bob.fw(f"allow {options}")
    for line in ("team push --yes", "team pull", "team pull API_KEY --prune", "store sync --yes --prune"):
        assert "not a member of the profile production" in bob.fw(f"{line} {PRODUCTION}", status=DENIED).unwrapped
    for line in ("team push --yes", "team pull", "store sync --yes --prune"):
        assert "--profile" not in bob.fw(line).unwrapped
    assert "may differ from the team's value" in bob.fw("status").unwrapped
    assert bob.fw(RUN).text == f"{OLD}\n"  # his own copy
    assert bob.shell("git status --porcelain") == ""


def test_branch_from_before_a_members_removal_can_read_secrets_but_cannot_team_push(tmp_path):
    alice, _ = start_team(tmp_path, "alice", "bob")
    alice.shell("git branch old")
    alice.fw("team remove bob")
    alice.share()
    alice.shell("git switch -q old")
    require_only_merge_advice(alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW).unwrapped)
    for line, status in ((f"team push API_KEY {PRODUCTION}", SKIPPED), (RUN, 0)):
        require_only_merge_advice(alice.fw(line, status=status).unwrapped)
    alice.fw(f"team push API_KEY --force {PRODUCTION}", status=12)
    assert alice.shell("git status --porcelain") == ""


def test_a_sync_deletes_nothing_that_only_another_branch_declares(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.shell("""printf '[sync.copy]\nstore = "vault"\nservice = "local.copy"\n' >> factorywager.toml""")
    alice.shell("git commit -qam remote; git branch old")
    alice.fw("set MAIL_KEY", stdin=OTHER)
    alice.shell("git commit -qam declare")
    for line in ("allow", "store sync copy --yes", "delete mail-key --service local.copy"):
        alice.fw(line)
    alice.shell("git switch -q old")
    alice.fw("allow")
    require_only_merge_advice(alice.fw("store sync copy --yes --prune", status=SKIPPED).unwrapped)
    alice.fw("store sync copy --yes --here mail-key")
    assert alice.fw("get mail-key --service local.copy").text.strip() == OTHER


def test_push_unlocks_a_protected_copy_and_skips_it_if_the_team_has_replaced_its_value(tmp_path):
    alice, bob = start_team(tmp_path, "alice", "bob")
    bob.fw("team list")
    alice.change(NEW)
    alice.share()
    bob.pull()
    bob.deploy()
    bob.fw(f"set API_KEY {PRODUCTION} --yes", stdin=OLD)
    bob.prepare_protection()
    bob.fw(f"protect API_KEY {PRODUCTION}")
    assert bob.plan("--yes", SKIPPED) == {"API_KEY": "older"}
    assert bob.read_host() == NEW


@pytest.mark.long
def test_warning_that_a_copy_differs_from_the_teams_names_the_profile_if_not_selected(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.deploy()
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW)
    assert "API_KEY (production) in your vault differs" in alice.fw("set API_KEY --yes", stdin=OTHER).unwrapped
    assert "API_KEY in your vault differs" in alice.fw("run -- true").unwrapped
