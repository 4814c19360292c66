"""A clone needs `fw allow` for the user's personal secrets, also if `.git/logs/HEAD` does not show that it is one."""

import pytest

from harness.conda import install_programs
from rules.service_owners import MANIFEST, MINE, READ, SHARED, create, enter
from rules.user import User

pytestmark = pytest.mark.external

CLONE = "git clone -q ../published ."
EXPIRE = "git reflog expire --expire=all --all"
COPY = "cp ../published/factorywager.toml ."
COMMIT = "git add -A; git commit -qm Change --allow-empty"
ADD_REMOTE = "git remote add origin ../published"
CLONES = {
    "reftable": f"{CLONE} --ref-format=reftable; {COMMIT}",
    "reftable without its remote": f"{CLONE} --ref-format=reftable; git remote remove origin",
    "expired": f"{CLONE}; {EXPIRE}",
    "expired and used": f"{CLONE}; {EXPIRE}; {COMMIT}; git branch -m other",
    "pulled": "git init -q --ref-format=reftable; git pull -q ../published",
    "worktree of a bare clone": 'git clone -q --bare ../published ../bare; git -C ../bare worktree add -q "$PWD" main',
    "unreadable for git": f"{CLONE} --ref-format=reftable; git config extensions.unknown true",
}
ORIGINALS = {
    "reftable": f"git init -q --ref-format=reftable; {COPY}; {COMMIT}; {ADD_REMOTE}",
    "expired": f"git init -q; {COPY}; {COMMIT}; {EXPIRE}",
    "no commit": f"git init -q; {COPY}; {ADD_REMOTE}",
}


@pytest.fixture
def user(tmp_path):
    ada = User(tmp_path / "ada")
    ada.env["PATH"] = f"{install_programs('git-newest')}:{ada.env['PATH']}"
    ada.fw("set api-key", stdin=MINE)
    create(ada, "published", MANIFEST.replace("local.api", SHARED))
    enter(ada, "checkout")
    return ada


@pytest.mark.parametrize("case", CLONES)
def test_a_clone_is_rejected_until_it_is_allowed(user, case):
    user.shell(CLONES[case])
    done = user.fw(READ, status=4)
    assert done.out == b"", done.err
    user.fw("allow")
    assert user.fw(READ).text.strip() == MINE


@pytest.mark.parametrize("case", ORIGINALS)
def test_a_repository_that_was_created_here_needs_no_permission(user, case):
    user.shell(ORIGINALS[case])
    assert user.fw(READ).text.strip() == MINE
