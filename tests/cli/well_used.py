"""A well-used setting: a monorepo with a team file, a profile, a protected secret, a backup and the audit log on."""

from harness.backups import KEY, PUBLIC
from harness.team import SOMEBODY
from rules.situations import make_value, write_project

MEMBER = "apps/api"
SHARED = make_value("shared")
PREVIOUS = make_value("previous")
PRODUCTION = make_value("production")
PROTECTED = make_value("protected")
API = make_value("api")
WEB = make_value("web")

_PACKAGE = '{"dependencies": {"dotenv": "16"}}'
_FILES = {
    ".gitignore": ".env\n.env.production\n",
    "package.json": '{"workspaces": ["apps/*"]}',
    ".env": f"SHARED_TOKEN={PREVIOUS}\nDEPLOY_KEY={PROTECTED}\nPORT=3000\n",
    ".env.production": f"SHARED_TOKEN={PRODUCTION}\n",
    "apps/api/package.json": _PACKAGE,
    "apps/api/.env": f"API_TOKEN={API}\n",
    "apps/api/.env.example": "API_TOKEN=\n",
    "apps/web/package.json": _PACKAGE,
    "apps/web/.env": f"WEB_TOKEN={WEB}\n",
}


def build_setting(user):
    """Create the project ``shop`` in the user's home, and return its folder. The backup is ``~/saved``."""
    root = user.home / "shop"
    write_project(user, root, _FILES)
    (user.home / "key").write_text(f"{KEY}\n")
    user.fw("audit on")
    user.fw("import .env .env.production apps/api/.env apps/web/.env --yes")
    user.fw("set SHARED_TOKEN", stdin=SHARED)
    user.fw("team init ada")
    user.fw(f"team add bob {SOMEBODY}")
    user.fw("allow")
    user.fw("allow --profile production")
    for app in (MEMBER, "apps/web"):
        user.directory = root / app
        user.fw("allow")
        user.fw("team push --yes")
    user.directory = root
    user.fw("team push --yes")
    user.fw("team push --yes --profile production")
    user.prepare_protection()
    user.fw("protect DEPLOY_KEY --yes")
    user.fw(f"store backup {user.home}/saved --to {PUBLIC}")
    user.git("add -A")
    user.git("commit -qm Import")
    return root
