"""An imported project with a team, and a clone of it that is not set up."""

from .situations import write_project
from .team_offer import commit
from .user import User

PRODUCTION = "--profile production"
DEV_KEY, LIVE_KEY = "dev-5Hd1cV82nPq6Tz", "live-9Sd4cX15kLm4Wq"
DEV_SESSION, LIVE_SESSION = "dev-Xk29fLq7Bn4Rw8", "live-Pm63gTz1Vc7Ys2"
FILES = {
    ".gitignore": ".env\n.env.production\n",
    ".env.example": "API_KEY=\nSESSION_SECRET=changeme\nDEBUG=true\n",
    ".env": f"API_KEY={DEV_KEY}\nSESSION_SECRET={DEV_SESSION}\nDEBUG=true\n",
}
SHOW = "-- printenv API_KEY SESSION_SECRET"


def share_project(tmp_path, files=FILES):
    """Production has an API_KEY of its own, and the team has development's SESSION_SECRET."""
    alice = User(tmp_path / "alice")
    write_project(alice, alice.home / "shop", files)
    alice.fw("import .env")
    with (alice.directory / "factorywager.toml").open("a") as manifest:
        for name in ("production", "eu", "test", "ci"):
            manifest.write(f'[profiles.{name}]\ninherits = ["default"]\n')
    alice.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE_KEY)
    for line in ("team init alice", "team push API_KEY SESSION_SECRET", f"team push API_KEY {PRODUCTION}"):
        alice.fw(line)
    return alice


def clone(alice, options=""):
    user = User(alice.home.parent / "server")
    alice.fw(f"team add {options} server", user.fw("team key").text.strip())
    commit(alice)
    user.shell(f"git clone -q {alice.directory} shop")
    user.directory = user.home / "shop"
    return user
