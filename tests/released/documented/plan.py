"""What the examples assume, and which of them cannot run.  Keys are regular expressions; all values are made up."""

from typing import Final

_SERVER: Final = "needs an outside server"
_INCOMPLETE: Final = "names a command without the arguments that it needs"
_INSTALLS: Final = "installs or removes packages"
_IMPORT_PROFILES: Final = "echo API_TOKEN=example_8Bd1kF93rVf6 > .env.production && fw import .env .env.production"

# Blocks that do not run, by their page or text, and why.
EXCLUDED_BLOCKS: Final = {
    r"docs/stores/(aws|azure|conjur|doppler|google|infisical|kubernetes|onepassword|openbao|others)\.md": _SERVER,
    r"docs/guides/(leases|offline)\.md": _SERVER,
    r"^\$ bao ": _SERVER,
    r"\| ssh shop\.example\.com ": _SERVER,
    r"docs/reference/leases\.md\n(aws iam |#!/bin/sh -e)": _SERVER,
    r"\bglab variable |\bsh gitlab-variable ": _SERVER,
    r"docs/performance\.md": "measures speed",
    r"docs/reference/library\.md": "a fragment in a docstring",
    r"^jq -r '\.ways": "needs files that the user saves with the keyring's own tool",
}

# Command lines that do not run, and why.
EXCLUDED_COMMANDS: Final = {
    r"\b(pip|pipx|tool|bun|apt-get) (un)?install\b": _INSTALLS,
    r"\buv (build --wheel --no-create-gitignore|add vendor/|export --no-dev)": _INSTALLS,
    r"--store (aws|azure|gcp|onepassword|openbao)|--driver (aws|openbao|postgresql|ssh)": _SERVER,
    r"\bcurl |(rotate|revoke) github-token|doctor --all": _SERVER,
    r"^fw (project )?ssh .|\bgh secret ": _SERVER,
    r"^fw push (github|vercel|cloudflare|fly)\b": _SERVER,
    r"\b(COMMAND|FILE|MEMBER|OTHER|DIRECTORY)\b|…|\[--": "a synopsis, not a command",
    r"^\w+ (get|set|add|team( init)?|sync( plan --save)?|rotate|run( --\w*)?|rule add|hook|completion|integrate"
    r"|vault (backup|restore)|ssh|forward)$": _INCOMPLETE,
    r"^fw (agent( run| install| uninstall| rule (add|remove))?|project( ssh| forward| env-file| add)?"
    r"|secret( history| move| copy| edit| restore| revoke)?"
    r"|store( backup| restore| lease| sync --save| export( --format)?)?)$": _INCOMPLETE,
    r"^fw (team restrict|push (--only|command)|run --only \S+|delete --internal|import -)$": _INCOMPLETE,
    r"^\w+ (store )?bench\b": "measures speed",
    r"^\w+ (ui|sync watch|store sync --watch|run --watch)\b": "runs until it is stopped",
    r"^fw (project )?forward \S+$": "runs until it is stopped",
    r"debugpy|--inspect-brk": "waits for a debugger",
    r"yubikey\.txt|store restore .* yubikey-identity": "needs a hardware key",
    r"--install-timer$": "depends on the scheduler that the machine has",
    r"^systemctl --user stop 'factorywager-\*'; find |^crontab -l \| grep -v -e '-m factorywager ' \| crontab -$"
    r"|^for f in ~/Library/LaunchAgents/factorywager-\*\.plist; do": "depends on the scheduler that the machine has",
    r"^fw (secret purge|project remove|protect --passphrase-file)$": _INCOMPLETE,
    r"^secret-tool lookup service com\.example\.tool account token$": "needs a desktop's keyring",
    r"--copy": "needs a desktop's clipboard",
    r"dbus-run-session|^docker run -it --init|^git -c credential": "does not call this program",
    r"\bmise exec |^if has use_factorywager": "needs a project with direnv or mise",
    r"hook (powershell|nushell)": "needs PowerShell or Nushell",
    r"completion powershell": "needs PowerShell or Nushell",
    r"--mode sealed": "needs Windows or a TPM",
    r"--contain|--sandbox": "starts a sandbox, which cannot be nested in that of the test",
}

# Replacements in command lines: for placeholders, and for what is outside the sandbox.
REPLACED: Final = {
    r'^(eval .* zsh\)")$': r"zsh -fc 'autoload compinit; compinit -uD; \1'",
    r"^(.* fish \| source)$": r"fish --no-config -c '\1'",
    r"^fw project env-file --link$": "fw project env-file --link .env.link",
    r"^(fw project env-file .*?(\S+))$": r"coproc \1 2>&1; read -u $COPROC; sort \2; kill $!; wait $!",
    r"^(.* (by-hand|--leaked))$": r"printf example_1Lp5 | \1",
    r"(?<= add )NAME$": "NEW_TOKEN",
    r"(?<= explain )NAME$": "API_TOKEN",
    r"^fw push HOST --forget$": "fw push command --forget",
    r"^(fw (team )?push .*)NAME(?=$| --force$)": r"\1API_TOKEN",
    r"(?<=^fw import --except )NAME$": "API_TOKEN",
    r"(?<=^fw run --profile )NAME$": "production -- printenv API_TOKEN",
    r"^fw team restrict production bob deploy$": (
        r'fw team add deploy "$(FACTORYWAGER_HOME=~/lib/deploy fw team key)" && \g<0>'
    ),
    r"(?<=^fw rename )OLD NEW$": "api-token new-token",
    r"^(fw (setup|run) --profile )NAME(?=$| -- flask run$)": r"\1production",
    r"^\.venv/bin/python app\.py$": "~/lib/venv/bin/python app.py",
    r"(?<=^fw status )PATH$": ".",
    r"^(?=(eval|\(umask) .* export --secrets)": "fw import >&2; ",
    r"\bNAME\b(?!\.)": "api-token",
    r"-- COMMAND\b": "-- printenv API_TOKEN",
    r"help COMMAND": "help get",
    r"\bTOOL\b": "git",
    r" /etc\b": " ~/project",
    r"/run/user/1000/": "",
    # A short generated value differs from run to run, so it is replaced.
    r"^fw set (\S+) (--generate 20|--symbols '-_.'|--words 6)$": r"\g<0> && printf made-up | fw set \1",
    r"(?<=uninstall )AGENT$": "cursor",
    r"(?<=^fw store restore ~/backups/)\S+": "*.age",
}

# Commands that need a terminal, and what is typed at each prompt.
INTERACTIVE: Final = (
    r"^\w+ (setup\b|(agent )?rule add|(vault|store) (backup|restore) moving|(--store \w+ )?set [\w-]+$)|shipit.py login"
    r"|^\w+ (push|team (push|pull)|delete --all)\b|^fw set (STRIPE_SECRET_KEY|SESSION_SECRET) --profile"
    r"|^fw (team trust$|set api-token --profile (preview|production)$|set STRIPE_KEY --service )"
)
ANSWERS: Final = {
    r"\[y/n\S*\]": "y",
    r"DATABASE_URL": "postgres://app:typed@localhost/shop",
    r"PORT": "8000",
    r"": "typed-4Tq8-Zr51-Wm27-kd93",
}

MANIFEST: Final = '[project]\nname = "shop"\nservice = "local.shop"\n'
DOTENV: Final = """\
API_TOKEN=example_7Qb2aZ93kLm4
TIER_API_TOKEN=example_5Hd1cV82nPq6
DATABASE_HOST=db.example.com
DATABASE_PORT=5432
DATABASE_USER=app
DATABASE_PASSWORD=p@ss/8Rc3bY04
DATABASE_NAME=shop
COLOUR=blue  # not a secret
"""

# Stands in for the user's own programs, which the examples start: prints its arguments and what it was given.
PROGRAMS: Final = (
    *("npm", "npx", "pnpm", "yarn", "make", "docker", "psql", "pass", "op"),
    *("claude", "codex", "code", "pycharm", "jupyter", "railway", "php", "php-fpm", "pm2"),
)
PROGRAM: Final = """#!/bin/sh
[ "${0##*/} $1 $2" = "pnpm config get" ] && { grep -rhsF "$3=" ~/.config/pnpm ~/.npmrc | cut -d= -f2-; exit; }
echo "${0##*/} $*"
env | grep -E '^(API_TOKEN|DATABASE_PASSWORD|COLOUR|STRIPE_KEY|GITHUB_TOKEN)=' | sort
"""

_STORE: Final = "printf example_7Qb2aZ93kLm4 | fw set api-token"
_DECLARE: Final = "printf '[secrets.%s]\\n' {} >> factorywager.toml"
_PROJECT: Final = "test -e factorywager.toml || printf '[project]\\nname = \"shop\"\\n' > factorywager.toml"
_IMPORT: Final = "fw import"
_ADD_STRIPE_KEY: Final = "echo STRIPE_KEY=example_0Tv3kW85nRb2 >> .env"
_ADD_DEPLOY_SCRIPT: Final = "echo 'printenv API_TOKEN' > deploy.sh && chmod +x deploy.sh"
_PUSH: Final = "fw push command --profile production -- railway {name}"
_CREATE_VENV: Final = "python -m venv --without-pip ~/lib/venv && export VIRTUAL_ENV=~/lib/venv"
_CREATE_KEY: Final = "FACTORYWAGER_HOME=~/lib/{0} fw team key > {0}.pub"
_ADD_PYTHON_APP: Final = """echo 'import os; print(os.getenv("STRIPE_KEY"))' >> app.py"""
_ADD_NODE_APP: Final = "echo 'console.log(process.env.STRIPE_KEY)' > app.js"
_ADD_STAGING: Final = "echo STRIPE_KEY=example_9Df3mH15tWg7 > .env.staging && fw import .env .env.staging"
_COMMIT: Final = "git add factorywager.* && git commit -qm Share"
_ADD_MEMBER: Final = _CREATE_KEY + " && fw team add {0} {0}.pub"

# What a page assumes: commands that run before its examples.
BEFORE_PAGE: Final = {
    r"(?<!vault\.md) \(text\)$": [_STORE],
    r"guides/migrate\.md \(": [
        "echo SESSION_SECRET=example_9Sd4cX15 > .env.local",
        "echo machine example.com login alice password example_3Fe7 > ~/.netrc",
        "fw secret migrate",
    ],
    r"guides/(sync|teams)\.md \(": [
        "rm -f factorywager.toml; fw team init alice",
        "FACTORYWAGER_HOME=~/nina fw team key > ~/bob.pub",
        """printf '[project]\\nname = "shop"\\n[sync.team]\\nstore = "team"\\n' > factorywager.toml; fw allow""",
        "printf example_2Gh6 | fw --store team set api-token",
    ],
    r"reference/cli\.md \(": ["echo postgresql://app:made-up@db.example.com:5432/shop > url"],
    r"start/leave\.md \(": ["fw integrate git"],
    r"README\.md$": [
        "ln -s shop ~/project",
        _ADD_STRIPE_KEY,
        "echo API_TOKEN=example_8Bd1kF93rVf6 > .env.production",
        _CREATE_KEY.format("nina"),
    ],
    r"guides/scan\.md": [_STORE, "mkdir ~/project && cp .env ~/project && git add .env"],
    r"guides/audit\.md$": ["fw audit on", _STORE, _ADD_STRIPE_KEY, _IMPORT, _ADD_DEPLOY_SCRIPT],
    r"guides/rotate\.md \(": ["openssl genpkey -algorithm ed25519 | fw set signing-key --service com.factorywager.cli"],
    r"guides/frameworks\.md \(": ["printf example_4Rs9 | factorywager-keyring set com.example.tool alice"],
    r"guides/projects\.md \(": ["echo API_TOKEN= > .env.example"],
    r"guides/run\.md$": [
        "echo LOG_LEVEL=info >> .env",
        f"test ! -e factorywager.toml || {_DECLARE.format('TIER_API_TOKEN')}",
        "fw migrate --replace",
        "rm -f factorywager.toml && printf 'STRIPE_KEY=example_0Tv3kW85nRb2\\nPORT=3000\\n' > .env",
        _IMPORT,
        "echo '{}' > key.json",
    ],
    r"guides/frameworks\.md$": [
        "mkdir -p ~/.local/bin && printf example_7Qb2aZ93kLm4 > token.txt",
        "fw migrate --replace",
        _PROJECT,
        _DECLARE.format("DJANGO_SECRET_KEY DATABASE_URL STRIPE_KEY API_KEY"),
        """printf '[secrets.REGION]\\nrequired = false\\n' >> factorywager.toml""",
        "for name in DJANGO_SECRET_KEY STRIPE_KEY API_KEY; do printf made-up-$name | fw set $name; done",
        "printf postgres://app:made-up@db.example.com:5432/shop | fw set DATABASE_URL",
        "printf made-up-mail | fw set password --service com.example.mail",
    ],
    r"guides/editors\.md$": [_PROJECT, _DECLARE.format("API_KEY")],
    r"guides/monorepos\.md$": ['mkdir -p apps/web && echo \'{"name": "web"}\' > apps/web/package.json'],
    r"guides/protect\.md": [
        "fw import && printf example_0Tv3 | fw set STRIPE_KEY",
        "echo made-up-words-of-a-phrase > ~/phrase && chmod 600 ~/phrase",
        "fw protect API_TOKEN --passphrase-file ~/phrase",
    ],
    r"guides/protect\.md \(": ["fw protect STRIPE_KEY"],
    r"guides/import\.md \(": [
        "echo API_KEY=example_1Uw4dY26 > .env.production",
        "echo DATABASE_URL=postgres://app:example-5Rt1xq@localhost/shop >> .env",
        _IMPORT,
    ],
    r"guides/projects\.md$": [
        "echo 'import os; os.environ[\"STRIPE_KEY\"]' > app.py",
        "rm .env app.py && echo API_KEY= > .env.example",
        "printf 'API_KEY=example_1Uw4dY26\\nPORT=3000\\n' > .env && echo .env > .gitignore",
        "printf 'API_KEY=example_8Bd1kF93\\nPORT=80\\n' > .env.production",
        _ADD_STRIPE_KEY,
        "fw import .env && git add .gitignore .env.example .env.production",
        _COMMIT,
    ],
    r"reference/cli\.md$": ["mkdir -p ~/.config/{direnv/lib,fish/completions}"],
    r"start/(ci|laptop|leave)\.md$": ["fw import"],
    r"start/project\.md$": ["echo 'import os; print(os.environ[\"API_TOKEN\"])' > manage.py"],
    r"README\.md \(": ["echo API_KEY=example_1Uw4dY26 > .env.production", _CREATE_VENV, _IMPORT, "fw team init alice"],
    r"guides/agents\.md$": ["echo GITHUB_TOKEN=example_4Xz7gB59oSc3 >> .env", _IMPORT],
    r"guides/backup\.md$": [_STORE, "mkdir ~/backups"],
    r"guides/deploy\.md": [
        "echo STRIPE_SECRET_KEY=example_5Ya8hC60pTd4 > .env",
        "echo STRIPE_SECRET_KEY=example_2Vx5eZ37mQa9 > .env.production",
        "fw import .env .env.production",
        "fw push command --profile production -- railway variable set {name} --stdin",
    ],
    r"guides/migrate\.md$": [
        "echo name,url,username,password > passwords.csv",
        "echo GitHub,https://github.com,alice,example-7Qx2Lm >> passwords.csv",
    ],
    r"guides/(containers|editors|projects|run)\.md \(|guides/containers\.md$": [_IMPORT],
    r"guides/rotate\.md$": [
        "printf example_3Wy6fA48 | fw set SESSION_KEY",
        "fw import && printf example_3Wy6fA48 | fw set SESSION_KEY",
        "fw team init alice && fw team push API_TOKEN",
        _ADD_MEMBER.format("bob"),
        "fw team remove bob",
    ],
    r"guides/teams\.md$": [
        _ADD_STRIPE_KEY,
        _IMPORT,
        "FACTORYWAGER_HOME=~/nina fw team key > bob.pub",
        _IMPORT_PROFILES,
    ],
    r"reference/scanning\.md$": [
        "printf example_6Zb9iD71qUe5 | fw set api-token",
        "fw audit prove . --html > report.html && fw audit prove --public-key > key.pem",
    ],
    r"start/leave\.md$": ["printf example_7Ac0jE82 | fw set spare-token --service local.shop"],
    r"guides/deploy\.md \(": [
        "printf example_8Bd1kF93rVf6 | fw set API_TOKEN --profile production",
        "fw team init alice && fw team restrict production",
    ],
    r"guides/(github-actions|index)\.md \(|reference/run\.md \(": [_IMPORT],
    r"guides/monorepos\.md \(": ["mkdir -p apps/api && echo API_KEY=example_1Uw4dY26 > apps/api/.env.production"],
    r"guides/personal-passwords\.md$": ["printf MADEUPMADEUP2345 | fw set github"],
    r"guides/run\.md \(": [_IMPORT_PROFILES],
    r"guides/same-commands\.md": [_CREATE_VENV, _IMPORT],
    r"guides/same-commands\.md \(": ["fw integrate python && fw integrate node"],
    r"guides/servers\.md \(": [_IMPORT],
    r"guides/teams\.md \(": [
        _ADD_STRIPE_KEY,
        _IMPORT_PROFILES,
        *map(_ADD_MEMBER.format, ("bob", "carol")),
        _CREATE_KEY.format("dave"),
        "fw team restrict production bob",
    ],
    r"reference/import\.md \(": [_IMPORT_PROFILES],
    r"reference/rotation\.md \(|upgrading\.md \(": [_IMPORT_PROFILES, _PUSH],
    r"reference/(push|rotation|team)\.md \(": ["fw team init alice"],
    r"upgrading\.md \(": [
        "printf example_9Ce2lG04 | fw set oauth-token",
        "touch ~/github.env && export GITHUB_ENV=~/github.env",
    ],
    r"(concepts|reference/environment)\.md$": [_ADD_STRIPE_KEY, _IMPORT, f"{_STORE} --service com.example.deploy"],
    r"guides/backup\.md \(": [
        _IMPORT_PROFILES,
        "fw team init alice && fw team restrict production",
        _CREATE_KEY.format("KEY"),
    ],
    r"guides/containers\.md \(": [_ADD_STAGING],
    r"guides/import\.md$": [_ADD_STRIPE_KEY, "echo DATABASE_URL=postgres://app:example-5Rt1xq@db/shop >> .env"],
    r"guides/library\.md$": [
        _ADD_STRIPE_KEY,
        _IMPORT,
        "echo 'import factorywager; factorywager.load()' > app.py",
        _ADD_PYTHON_APP,
    ],
    r"(guides/same-commands|reference/run|docs/rules)\.md$": [
        _ADD_STRIPE_KEY,
        _ADD_PYTHON_APP,
        _ADD_NODE_APP,
        _ADD_STAGING,
    ],
    r"docs/rules\.md$": ["echo STRIPE_KEY= > .env.example && git add .env.example", _COMMIT],
    r"reference/formats\.md": ["printf '[pypi]\\nusername = alice\\npassword = example_3Fe7\\n' > .pypirc"],
    r"reference/import\.md$|start/ci\.md \(": [_IMPORT],
    r"reference/rotation\.md$": ["printf example_3Wy6fA48 | fw set SESSION_KEY"],
    r"reference/team\.md$": [
        _ADD_STRIPE_KEY,
        "sed -i s/DATABASE_PASSWORD/DB_PASSWORD/ .env && fw import",
        "fw team init alice && fw allow && fw team push --yes",
        f"{_COMMIT} && git branch -M main && git commit -q --allow-empty -m Next",
        "mkdir ~/.ssh && ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519",
    ],
    r"guides/library\.md \(": [_IMPORT_PROFILES],
    r"start/ci\.md$": [_IMPORT_PROFILES, "fw team init alice"],
}

# Where a page's file goes, by its content.  Other blocks that are neither shell nor Python are not run.
FILES: Final = {
    r"^class DirectoryProvider": "~/package/factorywager_directory.py",
    r"^class Door\(": "~/package/factorywager_door.py",
    r'^name = "factorywager-directory"': "~/package/pyproject.toml",
    r'^door = Path\("door"\)': "rotate-door",
    r'^account = Account\("com.example.shipit"': "shipit.py",
    r"^%load_ext": "~/lib/magic.ipy",
    r'^\{ "name": "acme"': "package.json",
    r'^\{ "name": "api"': "apps/api/package.json",
}

_INSTALL: Final = (
    "(cd ~/package && touch factorywager_door.py && python -m hatchling build -t wheel && "
    "python -m zipfile -e dist/*.whl ~/lib && ln -sf ~/package/*.py ~/lib)"
)
_REQUEST: Final = "from fastapi.testclient import TestClient\nwith TestClient(app) as client: "

# Commands that run after a block or command line with this text, to show what it did.
AFTER: Final = {
    r'^name = "factorywager-directory"': [
        _INSTALL,
        "printf made-up | fw --store directory set token",
        "FACTORYWAGER_STORE=directory fw get token",
    ],
    r'^door = Path\("door"\)': [
        "chmod +x rotate-door && printf made-up | tee door | fw set door-code",
        "fw rotate door-code --driver command --with command=./rotate-door",
        'test "$(fw get door-code)" = "$(cat door)" && ! grep -q made-up door',
    ],
    r"^%load_ext": ["echo 'print(len(API_KEY))' >> ~/lib/magic.ipy", "python -m IPython ~/lib/magic.ipy"],
    r"scan --install-hook$": ["git add -f .env && git commit -qm 'Add a secret'"],
}

# Python code that is appended to an example that only defines things, to use them.
APPENDED: Final = {
    r"^load_dotenv\(\)": 'import os; print(os.getenv("API_TOKEN"), os.getenv("COLOUR"))',
    r"contrib\.django": "print(SECRET_KEY, sorted(DATABASES['default'].items()), EMAIL_HOST_PASSWORD)",
    r"lifespan=lifespan": (f"{_REQUEST}print(client.app_state['config'].database_url.get_secret_value())"),
    r"click\.Group": "import os; os.environ['TOOL_TOKEN'] = 'made-up'; cli(['deploy'])",
    r"ProjectSource\(": "class Used(Config, extra='ignore'):\n    stripe_key: str = 'none'\nprint(Used().stripe_key)",
    r"unittest\.TestCase": "unittest.main()",
    r"^class IsolatedRunner": "import django.conf; django.conf.settings.configure(); django.setup()\n"
    "print(IsolatedRunner(verbosity=0).run_tests([]))",
}
