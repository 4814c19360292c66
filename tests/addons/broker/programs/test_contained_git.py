"""Git in the sandbox gives the same results as outside, and leaves nothing behind that git runs outside."""

import shutil
import sys
from pathlib import Path

import pytest

from factorywager.model.home import default_vault_directory, records_directory
from harness.brokered import API, TOKEN, BrokerProject
from harness.process import eventually
from harness.repository import Repository
from harness.terminal import at_terminal

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has bubblewrap")]


@pytest.fixture
def repository(shop: BrokerProject) -> Repository:
    return Repository(shop)


_BRANCHES = """
git switch -qc other && echo '# other' >> factorywager.toml && echo 'export B=2' > .envrc
echo '# local' > factorywager.local.toml && git add -A && git commit -qm other && git push -q origin other other:main
git switch -q main && git update-ref refs/remotes/origin/main HEAD
"""
_LIBRARY = """
git config --global protocol.file.allow always
git init -q -b main ../library && git -C ../library commit -q --allow-empty -m library
git -C ../library push -q ../remote.git main:library && rm -rf ../library
"""
_ADD_SUBMODULE = "git submodule -q add -b library ../remote.git libs/one && git commit -qm submodule\n"
_STATE = """
git status --short --branch --ignored; git log --all --format='%H %an %ae %d'; git stash list; git worktree list
git config --local --list | sort; git submodule foreach 'git config --local --list | sort; git status -sb'
cat factorywager*.toml .envrc; find "$(git rev-parse --git-common-dir)" -name '*factorywager*' -o -type l
"""
_SCRIPTS = {
    "manifests": (
        _BRANCHES,
        """
git switch -q other; cat .envrc; git switch -q main; git status --short
echo x > file; git add file; git commit -qm file; git pull -q --rebase
echo '# edit' >> factorywager.toml; git stash -q; git reset -q --hard HEAD~2; git rebase -q other; git stash pop -q
""",
    ),
    "settings": (
        _BRANCHES,
        """
git switch -qc topic; git push -qu origin topic; git branch -m renamed; git switch -qc tracking --track origin/other
git remote add upstream https://git.example.test/a.git; git remote add ssh git@git.example.test:a.git
git remote rename ssh mirror; git config user.name 'Grace "G" Hopper'; git commit -q --allow-empty -m mine
git init -q --bare local.git; git remote add local ./local.git; git push -qu local tracking
git branch -qD other; git gc -q
""",
    ),
    "new submodule": (_LIBRARY, _ADD_SUBMODULE + "git -C libs/one commit -q --allow-empty -m more"),
    "submodule": (
        _LIBRARY + _ADD_SUBMODULE,
        "git submodule -q deinit --all; git submodule -q update --init\n"
        "git -C libs/one switch -qc new -t origin/library",
    ),
    "worktrees": (
        "git worktree add -q ../elsewhere",
        "git worktree add -q trees/a; git -C trees/a commit -q --allow-empty -m a; git worktree add -q ../b\n"
        "git worktree remove ../b; git worktree prune; git gc -q; git worktree list",
    ),
    "hooks": (
        "printf '#!/bin/sh\\necho hook >> ran' > script; chmod +x script; ln -s ../../script .git/hooks/pre-commit\n"
        "cp script .git/hooks/post-commit",
        "git commit -q --allow-empty -m hooked; cat ran",
    ),
}


def _compare(repository: Repository, script: str, saved: Path) -> str:
    """Run a script outside and inside from the same state, and return the sandbox's messages."""
    folders = [each for each in repository.top.parent.iterdir() if (each / ".git").exists() or each.suffix == ".git"]
    for each in folders:
        shutil.copytree(each, saved / each.name, symlinks=True)
    expected = repository.outside(script), repository.outside(_STATE)
    for each in folders:
        shutil.rmtree(each)
        shutil.copytree(saved / each.name, each, symlinks=True)
    done = repository.inside(script)
    assert (done.text, repository.outside(_STATE)) == expected, done.err
    return done.err


@pytest.mark.parametrize("name", _SCRIPTS)
def test_git_gives_the_same_result_as_outside(repository: Repository, tmp_path: Path, name: str) -> None:
    setup, script = _SCRIPTS[name]
    repository.outside(setup)
    messages = _compare(repository, script, tmp_path / "saved")
    assert "run: " not in messages
    changed = "factorywager.local.toml, factorywager.toml changed while the sandbox ran"
    assert (changed in messages) == (setup == _BRANCHES)
    assert (".envrc changed" in messages) == (setup == _BRANCHES)


@pytest.mark.parametrize(
    ("setup", "start"),
    [
        ("mkdir app; git mv factorywager.toml .envrc app; echo a > top; git add -A; git commit -qm app", "shop/app"),
        ("git worktree add -q ../linked", "linked"),
        ("git config --global protocol.file.allow always; git submodule -q add ../remote.git sub", "shop/sub"),
    ],
    ids=["subdirectory", "linked worktree", "submodule"],
)
def test_git_works_in_the_sandbox_if_the_project_is_a_subfolder_worktree_or_submodule(
    repository: Repository, tmp_path: Path, setup: str, start: str
) -> None:
    repository.outside(setup)
    repository.shop.directory = tmp_path / start
    repository.shop.fw("allow")
    script = "git switch -qc topic; echo a > new; git add -A; git commit -qam new; git push -qu origin topic"
    _compare(repository, script, tmp_path / "saved")
    repository.inside(f"git config core.fsmonitor 'touch {tmp_path}/ran'")
    repository.outside("git status")
    assert not (tmp_path / "ran").exists()


@pytest.mark.smoke
def test_the_env_files_of_other_projects_stay_hidden(repository: Repository) -> None:
    repository.outside("mkdir app api; git mv factorywager.toml app; echo made-up > api/.env; echo own > app/.env")
    repository.shop.directory /= "app"
    repository.shop.fw("allow")
    assert repository.inside("cat ../api/.env || true; cat .env ../.envrc").out == b"own\nexport A=1\n"


def test_gitdir_file_pointing_to_an_outside_repository_does_not_share_it_with_the_sandbox(
    repository: Repository,
) -> None:
    repository.outside('mv .git ../other.git; echo "gitdir: ../other.git" > .git')
    assert repository.inside("cat ../other.git/HEAD || echo hidden").out == b"hidden\n"


@pytest.mark.smoke
def test_users_gitconfig_applies_in_the_sandbox_with_its_credentials_removed(repository: Repository) -> None:
    (repository.home / ".gitconfig").write_text(f"""
[user]
name = Ada
[includeIf "gitdir:{repository.top}/"]
path = work
[commit]
gpgsign = true
[alias]
last = log -1 --format='%an <%ae>'
api = !curl -u me:{TOKEN} x
[github]
token = made-up
[http]
extraHeader = Authorization: made-up
[credential]
helper = !echo password=made-up
[url "https://me:made-up@git.example.test/"]
insteadOf = https://git.example.test/
""")
    (repository.home / "work").write_text("[user]\nemail = ada@work.test\n")
    ignore = Path(repository.shop.env.get("XDG_CONFIG_HOME", repository.home / ".config"), "git/ignore")
    ignore.parent.mkdir(parents=True)
    ignore.write_text("*.swp\n")
    done = repository.inside("touch a.swp; git status -s; git commit -q --allow-empty -m a; git last; git config -l")
    assert done.out.startswith(b"Ada <ada@work.test>\n")
    assert b"made-up" not in done.out
    assert TOKEN.encode() not in done.out
    done = repository.inside("git config --global alias.st status")
    assert repository.inside("git st -s; git config --global user.name").out == b"Ada\n"
    repository.follow_advice(done.err)
    assert repository.outside("git config --global alias.st") == "status\n"


_HOOK = "hook() { mkdir -p ${1%/*}; printf '#!/bin/sh\\n%s\\n' \"$RUN\" > $1; chmod +x $1; }\n"
_NESTED = "git init -q sub; git -C sub commit -q --allow-empty -m a; git add sub 2> /dev/null\n"
_PLANTED = {
    "fsmonitor": 'git config core.fsmonitor "$RUN"',
    "hooksPath": "hook .husky/_/pre-commit; git config core.hooksPath .husky/_",
    "alias": 'git config alias.st "!$RUN"',
    "include": 'git config -f more core.fsmonitor "$RUN"; git config include.path ../more',
    "filter": 'git config filter.a.clean "$RUN"; echo "* filter=a" > .git/info/attributes',
    "hook": "hook .git/hooks/pre-commit",
    "remote's hook": "hook ../remote.git/hooks/pre-receive",
    "commondir": 'mkdir copy; cp -rL .git/* copy; git config -f copy/config core.fsmonitor "$RUN"\n'
    "rm -r copy/objects; ln -s ../.git/objects copy; echo ../copy > .git/commondir",
    "config.worktree": 'git config extensions.worktreeConfig true; git config --worktree core.fsmonitor "$RUN"',
    "nested repository": _NESTED + 'git -C sub config core.fsmonitor "$RUN"',
    "nested hook": _NESTED + "hook sub/.git/hooks/pre-commit",
    "new submodule": "git -c protocol.file.allow=always submodule -q add ../remote.git sub\n"
    'git -C sub config core.fsmonitor "$RUN"',
}
_USE = """
git status; git st || true; git add -A; git commit --allow-empty -m outside; git push
if test -d sub; then git -C sub commit --allow-empty -m outside; fi
"""


@pytest.mark.parametrize("name", _PLANTED)
def test_git_hooks_and_program_settings_from_the_sandbox_run_outside_only_if_the_user_applies_them(
    repository: Repository, tmp_path: Path, name: str
) -> None:
    done = repository.inside(f"RUN='touch {tmp_path}/ran'\n{_HOOK}{_PLANTED[name]}")
    repository.outside(_USE)
    assert not (tmp_path / "ran").exists()
    repository.follow_advice(done.err)
    repository.outside(f"touch .envrc\n{_USE.replace('git push', 'git push -f')}")
    assert (tmp_path / "ran").exists()


def test_dot_git_file_or_symlink_created_in_the_sandbox_is_renamed_to_disable_it(repository: Repository) -> None:
    done = repository.inside("mkdir a b; echo 'gitdir: /somewhere' > a/.git; ln -s /somewhere b/.git")
    assert repository.outside("ls -A a b").split() == ["a:", ".git.sandbox", "b:", ".git.sandbox"], done.err


def test_pre_commit_stays_installed_in_later_sandboxes(repository: Repository) -> None:
    hook = "{id: a, name: a, entry: touch ran, language: system, always_run: true, pass_filenames: false}"
    (repository.top / ".pre-commit-config.yaml").write_text(f"repos: [{{repo: local, hooks: [{hook}]}}]\n")
    assert "apply only there: pre-commit;" in repository.inside("pre-commit install; git config alias.ci commit").err
    done = repository.inside("git add -A; git ci -qm a; rm ran")
    assert "apply only there" not in done.err
    assert not (repository.top / ".git/hooks/pre-commit").exists()


def test_fw_run_warns_if_the_sandboxed_command_changed_a_husky_hook(repository: Repository) -> None:
    repository.outside("mkdir -p .husky/_; git config core.hooksPath .husky/_")
    assert ".husky/pre-commit changed" in repository.inside("echo true > .husky/pre-commit").err


def test_git_config_changes_from_the_host_and_two_concurrent_sandboxes_are_merged(repository: Repository) -> None:
    first = "git config user.name First; git config pull.ff only"
    later = "git config branch.a.merge a; git config core.pager planted; rm .git/config || echo protected"
    with repository.running(first, later) as process:
        repository.outside("git config alias.mine status; git config pull.ff false")
        second = repository.inside("git config user.email second@example.test; git mine")
        out, err = process.communicate("\n")
    assert process.returncode == 0, err
    assert out == "protected\n", err
    assert "both in the sandbox and outside: pull.ff" in second.err
    found = {*repository.outside("git config --local -l").split()}
    kept = "user.name=First user.email=second@example.test alias.mine=status pull.ff=false branch.a.merge=a"
    assert {*kept.split()} <= found
    assert "core.pager=planted" not in found
    assert not (repository.top / ".git/config").is_symlink()


def test_unsafe_git_setting_from_the_sandbox_is_undone_even_if_an_editor_replaced_the_config(
    repository: Repository,
) -> None:
    with repository.running("true", "git config core.pager planted") as process:
        repository.outside("sed -i s/filemode/fileMode/ .git/config")
        _, err = process.communicate("\n")
    assert "undid git settings that were changed while the sandbox ran: core.pager" in err
    assert "planted" not in repository.outside("git config -l")


def test_next_run_merges_the_git_changes_of_a_killed_sandbox(repository: Repository) -> None:
    script = "git config user.name Killed; git config core.pager a; git worktree add -q ../fix; echo . > .git/commondir"
    with repository.running(script):
        pass
    eventually(repository.shop.is_clean, "the sandbox has ended")
    repository.outside("git config alias.mine status")
    err = repository.inside("true").err
    assert all(each in err for each in ("only there: core.pager", "disabled .git/commondir", "/fix exists only")), err
    assert repository.outside("git config user.name; git config alias.mine") == "Killed\nstatus\n"
    assert not (repository.top / ".git/config").is_symlink()


@pytest.mark.parametrize("place", ["../fix", pytest.param("/tmp/{name}/fix", marks=pytest.mark.smoke)])
def test_git_worktree_created_in_the_sandbox_persists_and_can_be_moved_to_the_host(
    repository: Repository, tmp_path: Path, place: str
) -> None:
    path = (repository.top / place.format(name=f"{tmp_path.name}-{tmp_path.stat().st_ino}")).resolve()
    done = repository.inside(f"git worktree add -q {path}; cd {path}; echo work > file; git add file")
    repository.outside("git worktree prune; git gc -q --prune=now")
    assert repository.inside(f"git -C {path} status --short").out == b"A  file\n"
    try:
        repository.follow_advice(done.err)
        assert repository.outside(f"git -C {path} status --short") == "A  file\n"
        assert "locked" not in repository.outside("git worktree list")
    finally:
        if not path.is_relative_to(tmp_path):
            shutil.rmtree(path.parent, ignore_errors=True)


def test_worktree_files_in_the_sandbox_survive_git_worktree_prune_on_the_host(repository: Repository) -> None:
    with repository.running("git worktree add -q /var/tmp/made-up; echo work > /var/tmp/made-up/file") as process:
        repository.outside("git worktree prune")
        assert "/var/tmp/made-up was written in the sandbox" in process.communicate("\n")[1]
    assert repository.inside("cat /var/tmp/made-up/file").out == b"work\n"


@pytest.mark.smoke
def test_manifest_edited_in_the_sandbox_reveals_no_secret_until_trusted(repository: Repository) -> None:
    manifest = """'[project]\nname = "shop"\n[secrets.GITHUB_TOKEN]\nsecret = false'"""
    repository.inside(f"echo {manifest} > factorywager.toml")
    for options in (["--contain"], []):
        done = repository.shop.behind("printenv", "GITHUB_TOKEN", options=options, status=4)
        assert done.out == b""
        assert "run `fw allow`" in done.err
    repository.shop.fw("allow")
    assert repository.inside("printenv GITHUB_TOKEN").text == f"{TOKEN}\n"


@pytest.mark.parametrize(
    ("script", "name"),
    [
        ("echo changed >> factorywager.team", "factorywager.team"),
        ("cp other/factorywager.team .", "factorywager.team"),
        ("rm factorywager.production.team", "factorywager.production.team"),
        ("echo new > factorywager.staging.team", "factorywager.staging.team"),
    ],
)
def test_fw_run_warns_if_a_team_file_changed_while_the_sandbox_ran(
    repository: Repository, script: str, name: str
) -> None:
    repository.shop.fw("team init ada")
    repository.shop.fw("allow")
    repository.outside("mkdir other; echo other > other/factorywager.team; echo a > factorywager.production.team")
    assert f"warning: {name} changed while the sandbox ran; review the change with git" in repository.inside(script).err


@pytest.mark.smoke
def test_sandboxed_command_cannot_read_or_change_the_saved_state_of_seen_team_files(
    repository: Repository, monkeypatch: pytest.MonkeyPatch
) -> None:
    inside = shutil.copytree(default_vault_directory(), repository.top / "data")  # where the sandbox can write
    repository.shop.env["FACTORYWAGER_HOME"] = str(inside)
    monkeypatch.setenv("FACTORYWAGER_HOME", str(inside))
    record = Path(records_directory("team-seen", "identity"), "record")
    record.parent.mkdir(0o700, parents=True)
    record.write_text("seen")
    repository.shop.fw("allow")
    done = repository.inside(f"cat {record} || echo hidden; mkdir -p {record.parent}; echo changed > {record}")
    assert (done.out, record.read_text()) == (b"hidden\n", "seen")


@pytest.mark.smoke
def test_sandboxed_command_cannot_restore_a_removed_rule_with_git_checkout(repository: Repository) -> None:
    repository.outside("sed -i '/GET api.example.test.user/d' factorywager.toml")
    repository.shop.fw("allow")
    get = f'curl -s -o /dev/null -w "%{{http_code}}" -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}/user'
    with repository.running(f"git checkout -q factorywager.toml; {get} > first", get) as process:
        repository.shop.fw("allow")
        assert ((repository.top / "first").read_text(), process.communicate("\n")[0]) == ("403", "200")


@pytest.mark.parametrize("edit", ["true", pytest.param("echo '# mine' >> factorywager.toml", marks=pytest.mark.smoke)])
def test_rule_added_by_the_user_is_not_reported_as_a_sandbox_change(repository: Repository, edit: str) -> None:
    with repository.running(edit) as process:
        terminal = at_terminal(repository.shop, "rule", "add", "--host", "other.example.test")
        terminal.expect("Add this rule?")
        terminal.type("y\n")
        assert terminal.end() == 0
        assert ("factorywager.toml changed" in process.communicate("\n")[1]) == (edit != "true")
