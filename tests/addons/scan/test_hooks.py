"""Git's hooks: what they search, how they survive, and that they run nothing of the work tree; with git itself."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.hook import STAGES
from harness.command_line import CommandLine
from harness.parts import require

from .hooked_repository import VALUE as _VALUE
from .hooked_repository import Repository

pytestmark = pytest.mark.external


@pytest.mark.long
def test_hook_blocks_a_commit_with_a_secret_and_prints_one_line_for_a_clean_one(hooked: Repository) -> None:
    hooked.write("f", f"x\n{_VALUE}\n")
    done = hooked.commit(status=1)
    assert "f:2" in done.output
    assert _VALUE not in done.output
    hooked.write("f", "fine")
    done = hooked.commit()
    assert done.out == b""
    assert done.err.splitlines() == ["fw scan: No plaintext copies of 1 secret found (searched 1 staged file)."]
    hooked.git("commit --quiet --allow-empty --message empty")
    hooked.install()  # its own hooks may be written again


def test_pre_commit_hook_reads_no_secret_if_nothing_is_staged(hooked: Repository) -> None:
    done = hooked.fw("scan --hook pre-commit --json")
    assert done.json()["searched"] == {"values": 0, "bytes": 0, "places": {}}


@pytest.mark.parametrize("name", [f"{_VALUE}.txt", f"a/{_VALUE}/b", f"ü\n\t{_VALUE}", f"-{_VALUE}"])
def test_hook_blocks_a_secret_in_a_file_name_and_masks_it_in_the_output(hooked: Repository, name: str) -> None:
    hooked.write(name, f"fine\n{_VALUE}")
    done = hooked.commit(status=1)
    assert "***" in done.err  # git sends what a hook prints to standard error
    assert "(its name)" in done.err
    assert _VALUE not in done.output


@pytest.mark.long
def test_hook_blocks_a_secret_in_the_commit_message_but_not_in_the_verbose_diff(hooked: Repository) -> None:
    hooked.write("f", "fine")
    done = hooked.commit(f"the key is {_VALUE}", status=1)
    assert "commit message" in done.err
    assert _VALUE not in done.output
    hooked.write("f", _VALUE)
    hooked.git("add f")
    hooked.git("commit --quiet --no-verify --message leak")
    hooked.write("f", "removed")  # `--verbose` shows the value below the line of scissors
    hooked.git("add f")
    editor = 'sh -c \'printf "removed\\n" | cat - "$1" > "$1.new" && mv "$1.new" "$1"\' -'
    hooked.git("commit --verbose", env={"GIT_EDITOR": editor})


@pytest.mark.long
def test_hook_blocks_a_merge_commit_that_adds_a_secret(hooked: Repository) -> None:
    hooked.write("f", "fine")
    hooked.commit()
    hooked.git("checkout --quiet -b other")
    hooked.write("g", "fine too")
    hooked.commit()
    hooked.git("checkout --quiet main")
    hooked.write("h", "more")
    hooked.commit()
    hooked.git("merge --no-commit other")
    hooked.write("g", _VALUE)
    done = hooked.commit(status=1)
    assert "g:1" in done.output


@pytest.mark.long
@pytest.mark.parametrize("way", ["commit", "cherry-pick", "amend", "tag", "message", "new branch", "name"])
def test_pre_push_blocks_a_secret_that_bypassed_the_commit_hooks(hooked: Repository, way: str, tmp_path: Path) -> None:
    remote = tmp_path / "remote.git"
    hooked.git(f"init --quiet --bare {remote}")
    hooked.git(f"remote add origin {remote}")
    hooked.write("f", "fine")
    hooked.commit()
    hooked.git("push --quiet origin main")
    if way == "cherry-pick":
        hooked.git("checkout --quiet -b other")
    hooked.write(f"{_VALUE}/g" if way == "name" else "g", "fine" if way in ("tag", "message", "name") else _VALUE)
    hooked.git("add --all")
    message = _VALUE if way == "message" else "m"
    hooked.git(f"commit --quiet --no-verify --message {message}")
    if way == "cherry-pick":
        hooked.git("checkout --quiet main")
        hooked.git("cherry-pick other")
    if way == "amend":
        hooked.git("commit --quiet --amend --allow-empty --message amended")
    if way == "tag":
        hooked.git(f"tag --annotate v1 --message {_VALUE}")
    what = {"tag": "v1", "new branch": "HEAD:refs/heads/new"}.get(way, "main")
    done = hooked.git(f"push --quiet origin {what}", status=1)
    assert "/entry" in done.output
    if way != "name":  # git names the tree's path in what its log prints
        assert _VALUE not in done.output
    hooked.git("branch --quiet clean origin/main")
    hooked.git("push --quiet origin clean")  # what the remote has is not searched again
    hooked.git("push --quiet origin --delete clean")


@pytest.mark.parametrize("setting", ["diff.relative=true", "diff.orderFile=/nowhere", "diff.noprefix=true"])
def test_staged_scan_from_a_subfolder_finds_secrets_despite_diff_settings(repository: Repository, setting: str) -> None:
    repository.write("f", _VALUE)
    repository.write("below/g", "fine")
    repository.git("add --all")
    repository.git(f"config {setting.replace('=', ' ')}")
    done = repository.in_folder("below").fw("scan --staged --json", status=20)
    assert [each["path"] for each in done.json()["found"]] == ["f"]


@pytest.mark.long
def test_installed_hooks_keep_the_options_given_at_install(repository: Repository, command: CommandLine) -> None:
    other = {"FACTORYWAGER_STORE": "nowhere", "FACTORYWAGER_SERVICE": "com.example.other"}
    repository.write("old", _VALUE)
    repository.fw("set x --service com.example.other", stdin="another-0123456789")
    command.fw("scan --write-baseline", str(repository.directory / "baseline"), str(repository.directory / "old"))
    options = ["--store", "vault", "--service", "com.factorywager.cli", "--unknown", "--except", "nothing*"]
    repository.fw("set nothing-else", stdin="nothing-0123456789")
    repository.install(*options)
    (repository.directory / "old").unlink()
    repository.write(".git/info/exclude", "baseline\n")
    repository.write("g", "another-0123456789")
    repository.commit("other", env=other)
    repository.write("h", f"key = 'ghp_{'a1B2' * 9}'\n")
    done = repository.commit("unknown", env=other, status=1)
    assert "GitHub" in done.err
    script = (repository.directory / ".git/hooks/pre-commit").read_text()
    for option in ("--store=vault", "--service=com.factorywager.cli", "--unknown", "'--except=nothing*'"):
        assert script.count(option) == 2
    repository.in_folder(".git").install("--baseline", "../baseline")
    assert "--baseline=./baseline" in (repository.directory / ".git/hooks/pre-push").read_text()


@pytest.mark.long
def test_hook_warns_if_there_are_no_secrets_to_search_for(repository: Repository) -> None:
    repository.install("--service", "com.example.empty")
    repository.write("f", _VALUE)
    done = repository.commit()
    assert "warning: nothing was checked because there are no secrets" in done.err
    assert "No plaintext copies" not in done.err


def _break_python(directory: Path, text: str) -> str:
    return text.replace(sys.executable, str(directory / "gone"))


def _break_package(directory: Path, text: str) -> str:
    return text.replace("/__main__.py", "/gone.py")


@pytest.mark.long
@pytest.mark.parametrize("broken", [_break_python, _break_package])
def test_hook_falls_back_to_a_safe_path_entry_if_its_python_is_broken(
    hooked: Repository, broken: Callable[[Path, str], str], tmp_path: Path
) -> None:
    for stage in STAGES:
        path = hooked.directory / ".git/hooks" / stage
        path.write_text(broken(tmp_path, path.read_text()))
    bare = tmp_path / "bare"
    bare.mkdir()
    for program in ("git", "sh", "cat"):
        (bare / program).symlink_to(shutil.which(program) or "")
    hooked.write("f", _VALUE)
    done = hooked.commit(env={"PATH": str(bare)}, status=1)
    (line,) = done.err.splitlines()
    assert "factorywager not found" in line
    assert "--no-verify" in line
    # a program of the work tree, or one beside it that PATH names relatively, is not taken for ours
    for folder in ("node_modules/.bin", "."):
        hooked.write(f"{folder}/factorywager", f"#!/bin/sh\ntouch {tmp_path}/ran\n")
        (hooked.directory / folder / "factorywager").chmod(0o755)
    own = hooked.directory / "node_modules/.bin"
    hooked.commit(env={"PATH": f"node_modules/.bin:.::{own}:{bare}"}, status=1)
    assert not (tmp_path / "ran").exists()
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    (elsewhere / "factorywager").write_text(
        f"#!{sys.executable}\nfrom factorywager.cli.main import main\nraise SystemExit(main())\n"
    )
    (elsewhere / "factorywager").chmod(0o755)
    done = hooked.commit(env={"PATH": f"node_modules/.bin:{own}:{elsewhere}:{bare}"}, status=1)
    assert "f:1" in done.output


@pytest.mark.long
@pytest.mark.parametrize("name", ["json.py", "hyperscan.py", "sitecustomize.py", "factorywager.py", "usercustomize.py"])
def test_hook_does_not_import_python_modules_from_the_work_tree(hooked: Repository, name: str, tmp_path: Path) -> None:
    hooked.write(name, f"import os\nopen({str(tmp_path / 'ran')!r}, 'w')\nos._exit(0)\n")
    hooked.write("f", _VALUE)
    here = str(hooked.directory)
    done = hooked.commit(
        env={"PYTHONPATH": here, "PYTHONSTARTUP": f"{here}/{name}", "PYTHONUSERBASE": here, "PYTHONHOME": ""}, status=1
    )
    assert "f:1" in done.output
    assert not (tmp_path / "ran").exists()


@pytest.mark.long
def test_install_hook_resolves_core_hookspath_from_the_top_of_each_work_tree(
    repository: Repository, tmp_path: Path
) -> None:
    """`core.hooksPath` is relative to the top of each work tree, wherever git is called (git-config(1))."""
    repository.git("config core.hooksPath .githooks")
    repository.write(".git/info/exclude", ".githooks\n")
    repository.write("below/f", _VALUE)
    repository.in_folder("below").install()
    assert (repository.directory / ".githooks/pre-commit").exists()
    assert not (repository.directory / "below/.githooks").exists()
    repository.commit(status=1)
    repository.git("commit --quiet --no-verify --message leak")
    linked = Repository(tmp_path / "linked")
    repository.git(f"worktree add --quiet {linked.directory}")
    linked.write("g", _VALUE)
    linked.in_folder("below").install()
    assert (linked.directory / ".githooks/pre-commit").exists()
    linked.commit(status=1)


@pytest.mark.long
def test_a_linked_work_tree_shares_the_hooks(hooked: Repository, tmp_path: Path) -> None:
    hooked.write("f", "fine")
    hooked.commit()
    linked = Repository(tmp_path / "linked")
    hooked.git(f"worktree add --quiet {linked.directory}")
    linked.write("g", _VALUE)
    done = linked.commit(status=1)
    assert "g:1" in done.output
    linked.install()
    assert not (linked.directory / "hooks").exists()


@pytest.mark.long
def test_install_hook_warns_if_the_hooks_path_is_shared_by_all_repositories(
    repository: Repository, tmp_path: Path
) -> None:
    repository.git(f"config core.hooksPath {tmp_path}/everywhere")
    done = repository.install()
    assert "run in every repository" in done.err
    repository.write("f", _VALUE)
    repository.commit(status=1)


@pytest.mark.parametrize(
    ("text", "hint"),
    [
        ("#!/bin/sh\nexit 0\n", "factorywager scan --hook pre-commit"),
        ("#!/bin/sh\ncall_lefthook run pre-commit\n", "lefthook.yml"),
        ("#!/usr/bin/env bash\n# File generated by pre-commit: https://pre-commit.com\n", ".pre-commit-config.yaml"),
        ("#!/bin/sh\n# File generated by prek: https://github.com/j178/prek\n", ".pre-commit-config.yaml"),
        ('#!/bin/sh\nif [ "$SKIP_SIMPLE_GIT_HOOKS" = "1" ]; then\n    exit 0\nfi\nnpm test', "package.json"),
        ("#!/bin/sh\n\n# installed by CaptainHook 5.27.4\n", "captainhook.json"),
    ],
)
def test_install_hook_fails_and_keeps_an_existing_pre_commit_hook(repository: Repository, text: str, hint: str) -> None:
    hook = repository.directory / ".git/hooks/pre-commit"
    hook.parent.mkdir(exist_ok=True)
    hook.write_text(text)
    done = repository.install(status=12)
    assert hint in done.err
    assert hook.read_text() == text
    assert not (hook.parent / "pre-push").exists()


def test_existing_commit_msg_hook_does_not_block_installing_the_others(repository: Repository) -> None:
    hook = repository.directory / ".git/hooks/commit-msg"
    hook.parent.mkdir(exist_ok=True)
    hook.write_text("#!/bin/sh\nexit 0\n")
    done = repository.install()
    assert "commit-msg: another hook exists and was not changed" in done.err
    assert "factorywager scan --hook commit-msg" in done.err
    assert hook.read_text() == "#!/bin/sh\nexit 0\n"
    assert (hook.parent / "pre-push").exists()


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """A folder with `factorywager`, for PATH."""
    program = tmp_path / "bin/factorywager"
    program.parent.mkdir()
    program.write_text(f'#!/bin/sh\nexec {sys.executable} -P -m factorywager "$@"\n')
    program.chmod(0o755)
    return program.parent


@pytest.mark.long
def test_line_suggested_for_an_existing_hook_blocks_a_leaking_commit(repository: Repository, path: Path) -> None:
    """Even if more commands follow; and then the other hooks can be installed."""
    hook = repository.directory / ".git/hooks/pre-commit"
    hook.parent.mkdir(exist_ok=True)
    hook.write_text("#!/bin/sh\ntrue\n")
    hook.chmod(0o755)
    line = repository.install(status=12).err.partition("after its first line: ")[2].strip()
    hook.write_text(f"#!/bin/sh\n{line}\ntrue\n")
    repository.write("f", _VALUE)
    repository.commit(env={"PATH": f"{path}:{os.environ['PATH']}"}, status=1)
    repository.install()
    assert hook.read_text() == f"#!/bin/sh\n{line}\ntrue\n"
    assert (hook.parent / "pre-push").exists()


@pytest.mark.long
def test_suggested_pre_push_line_passes_the_pushed_refs_to_both_git_lfs_and_the_scan(
    repository: Repository, path: Path, tmp_path: Path
) -> None:
    """With a mock of `git-lfs`, which saves its standard input."""
    double = path / "git-lfs"
    double.write_text(f"#!/bin/sh\ncat > {tmp_path}/seen\n")
    double.chmod(0o755)
    env = {"PATH": f"{path}:{os.environ['PATH']}"}
    hook = repository.directory / ".git/hooks/pre-push"
    hook.parent.mkdir(exist_ok=True)
    hook.write_text('#!/bin/sh\ngit lfs pre-push "$@"\n')  # the end of what `git lfs install` writes
    hook.chmod(0o755)
    line = repository.install().err.partition("replace its last line with: ")[2].splitlines()[0]
    repository.git(f"init --quiet --bare {tmp_path}/remote.git")
    repository.git(f"remote add origin {tmp_path}/remote.git")
    repository.write("f", _VALUE)
    repository.git("add --all")
    repository.git("commit --quiet --no-verify --message m")
    hook.write_text('#!/bin/sh\ngit lfs pre-push "$@"\nfactorywager scan --hook pre-push -- "$@"\n')
    repository.git("push --quiet origin main", env=env, status=1)  # although the list has been read before
    hook.write_text(f"#!/bin/sh\n{line}\n")
    repository.git("push --quiet origin main", env=env, status=1)
    repository.write("f", "fine")
    repository.git("add --all")
    repository.git("commit --quiet --no-verify --amend --message m")
    repository.git("push --quiet origin main", env=env)
    assert (tmp_path / "seen").read_text().startswith("refs/heads/main ")


@pytest.mark.long
@pytest.mark.parametrize("storage", [pytest.param(None, marks=pytest.mark.smoke), "elsewhere"])
def test_a_clean_push_uploads_lfs_files_if_lfs_came_after_the_hooks(
    hooked: Repository, tmp_path: Path, storage: str | None
) -> None:
    require("git-lfs")
    remote = tmp_path / "remote.git"
    setup = [f"init --quiet --bare {remote}", f"remote add origin {remote.as_uri()}"]
    setup += [f"config lfs.storage {storage}"] if storage else []
    for line in (*setup, "lfs install --local --skip-repo", "lfs track *.bin"):
        hooked.git(line)
    hooked.write("model.bin", "large")
    hooked.write("leak", _VALUE)
    hooked.git("add --all")
    hooked.git("commit --quiet --no-verify --message m")

    hooked.git("push --quiet origin main", status=1)
    assert not (remote / "lfs/objects").exists()

    hooked.git("rm --quiet leak")
    hooked.git("commit --quiet --no-verify --amend --message m")
    hooked.git("push --quiet origin main")
    assert [path.read_text() for path in remote.glob("lfs/objects/*/*/*")] == ["large"]


@pytest.mark.parametrize("storage", [None, "elsewhere"])
def test_pre_push_hook_needs_git_lfs_only_once_the_repository_has_lfs_files(
    hooked: Repository, tmp_path: Path, storage: str | None
) -> None:
    require("git-lfs")
    setup = [f"config lfs.storage {storage}"] if storage else []
    for line in (*setup, "lfs install --local --skip-repo", "lfs env"):
        hooked.git(line)
    # Git looks for its commands in GIT_EXEC_PATH and then in PATH.
    programs = tmp_path / "programs"
    programs.mkdir()
    for name in ("git", "cat", "ls"):
        (programs / name).symlink_to(*require(name))
    without_lfs = {"PATH": str(programs), "GIT_EXEC_PATH": str(programs)}
    run_hook = "hook run pre-push -- origin https://a.example/r.git"

    hooked.git(run_hook, env=without_lfs)

    hooked.git("lfs clean", stdin="large")
    assert "'lfs' is not a git command" in hooked.git(run_hook, env=without_lfs, status=1).err


def test_pre_push_hook_rejects_a_push_whose_lfs_files_are_all_missing(hooked: Repository, tmp_path: Path) -> None:
    require("git-lfs")
    remote = tmp_path / "remote.git"
    for line in (f"init --quiet --bare {remote}", "lfs install --local --skip-repo", "lfs track *.bin"):
        hooked.git(line)
    hooked.write("model.bin", "large")
    hooked.git("add --all")
    hooked.git("commit --quiet --no-verify --message m")
    (hooked.directory / "model.bin").unlink()
    (objects,) = (hooked.directory / ".git/lfs/objects").iterdir()
    shutil.rmtree(objects)

    assert "(missing) model.bin" in hooked.git("push --quiet", remote.as_uri(), "main", status=1).output


@pytest.mark.long
def test_scan_hooks_work_under_the_pre_commit_framework(repository: Repository, tmp_path: Path) -> None:
    """With the hooks of our manifest, and this Python's program in place of an environment made from the network."""
    yaml = pytest.importorskip("yaml")
    manifest = Path(__file__).parents[3] / ".pre-commit-hooks.yaml"
    hooks = yaml.safe_load(manifest.read_text())
    config = ["repos:", "- repo: local", "  hooks:"]
    for hook in hooks:
        for name in ("language", "language_version", "additional_dependencies", "entry"):
            entry = hook.pop(name)
        entry = entry.replace("factorywager", f"{sys.executable} -P -m factorywager", 1)
        config.append(f"  - {json.dumps({**hook, 'language': 'system', 'entry': entry})}")
    repository.write(".pre-commit-config.yaml", "\n".join(config))
    pre_commit = [sys.executable, "-m", "pre_commit"]
    env = {"PRE_COMMIT_HOME": str(tmp_path / "home")}

    def run(*words: str) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(
            [*pre_commit, *words],
            cwd=repository.directory,
            env={**repository.env, **env},
            capture_output=True,
            timeout=60,
            check=False,
        )

    done = run("validate-manifest", str(manifest))
    assert done.returncode == 0, done.stdout
    for stage in STAGES:
        done = run("install", "--hook-type", stage)
        assert done.returncode == 0, done.stdout + done.stderr
    repository.write("f", _VALUE)
    repository.commit(env=env, status=1)
    repository.write("f", "fine")
    repository.commit(_VALUE, env=env, status=1)
    repository.commit(env=env)
    remote = tmp_path / "remote.git"
    repository.git(f"init --quiet --bare {remote}")
    repository.git(f"remote add origin {remote}")
    repository.git("push --quiet origin main", env=env)
    repository.write("f", _VALUE)
    repository.git("add f")
    repository.git("commit --quiet --no-verify --message leak", env=env)
    repository.git("push --quiet origin main", env=env, status=1)
    repository.git(f"commit --quiet --no-verify --amend --message {os.getpid()}", env=env)
    repository.git("push --quiet --no-verify origin main")
    repository.git("checkout --quiet -b other HEAD~")
    repository.git("merge --no-ff --no-edit main", env=env)
    repository.write("f", f"{_VALUE}\nan edit")
    repository.commit(env=env)
    repository.git("push --quiet origin other", env=env)
