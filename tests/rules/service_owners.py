"""Two repositories that name one service: its owner, and a stranger or a relative."""

MINE = "sk-mine8Zx7Cv6Bn5Mm4Qq3"
THEIRS = "sk-theirs2Kd4Fg6Hj8Lp0"
MANIFEST = '[project]\nname = "api"\nservice = "local.api"\n[profiles.production]\n[secrets.API_KEY]\n'
READ = "run -- printenv API_KEY"


def enter(user, folder):
    user.directory = user.home / folder
    user.directory.mkdir(parents=True, exist_ok=True)
    return user.directory


def commit(user):
    user.shell('[ -d .git ] || git init -qb main; echo ".env*" > .gitignore; git add -A; git commit -qm "$PWD"')


def create(user, folder, manifest=MANIFEST):
    (enter(user, folder) / "factorywager.toml").write_text(manifest)
    commit(user)


def clone_stranger(user, manifest=MANIFEST, folder="demo"):
    create(user, "published", manifest)
    enter(user, "")
    user.shell(f"git clone -q published {folder}")
    enter(user, folder)


def read_owners_value(user):
    return user.fw("get api-key --service local.api").text.strip()


REWRITE = "git checkout -q --orphan new; git commit -qm new; git branch -D main; git reflog expire --all --expire=now"
PUBLISH = "git init -q --bare -b main ../remote.git; git remote add origin ../remote.git; git push -q origin main"
RELATIVES = {
    "worktree": "git worktree add -q ../other",
    "clone": "git clone -q . ../other; git -C ../other remote remove origin",
    "shallow": "git commit -qm b --allow-empty; git clone -q --depth 1 file://$PWD ../other; cd ../other; "
    "git remote remove origin",
    "shallow from the remote": f"git commit -qm b --allow-empty; {PUBLISH}; cd ..; "
    "git clone -q --depth 1 file://$PWD/remote.git other",
    "moved": "mv ../api ../other",
    "rewritten and moved": "git commit -q --amend -m b; git reflog expire --expire-unreachable=never; mv $PWD ../other",
    "rewritten and cloned": f"{REWRITE}; git gc -q --prune=now; git clone -q . ../other",
    "started anew": "rm -rf .git; git init -q; git add -A; git commit -qm b; ln -s api ../other",
    "deleted and cloned": f"{PUBLISH}; cd ..; rm -rf api; git clone -q remote.git other",
    "same remote": "git remote add origin git@example.com:a/api.git; mkdir ../other; cp *.toml ../other; cd ../other; "
    "git init -q; git add -A; git commit -qm b; git remote add origin https://u:pw@example.com/a/api",
    "no commits": "mkdir ../other; cp *.toml ../other; git -C ../other init -q",
    "no git": "mkdir ../other; cp *.toml ../other",
}

HELPERS = "com.factorywager.helpers"
SHARED = "com.factorywager.cli"
SOURCE = '[project]\nname = "demo"\n[sources.other]\nkind = "{kind}"\nservice = "{service}"\n[secrets.API_KEY]\n{key}\n'
CHAIN = 'chain = ["other", "env"]'
