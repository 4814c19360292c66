"""`ShopTeam`: Ada shares an imported project, with the profile production, and others clone it."""

from .user import User

DEV = {"API_KEY": "dev7Qx2Lm9Rt4Kp", "DB_PASSWORD": "dev3Hd8Wn5Zc1Ty", "MAIL_TOKEN": "dev6Bv4Js7Fe2Xu"}
LIVE = {"API_KEY": "live5Nw8Hs3Jc6Vb", "DB_PASSWORD": "live9Gk2Pa4Ry7Md"}  # production inherits MAIL_TOKEN
PRODUCTION = "--profile production"


def format_lines(values):
    return "".join(f"{name}={value}\n" for name, value in values.items())


class ShopTeam:
    def __init__(self, ada):
        self.ada = ada
        self._folder = ada.home.parent
        self._origin = self._folder / "origin"
        ada.shell(f"git init -q --bare -b main {self._origin}; git clone -q {self._origin} shop")
        ada.directory = shop = ada.home / "shop"
        (shop / ".gitignore").write_text(".env*\n")
        self.share()
        ada.shell("git tag before-import; git push -q --tags")
        (shop / ".env").write_text(format_lines(DEV) + "PORT=3000\n")
        (shop / ".env.production").write_text(format_lines(LIVE))
        ada.fw("import --yes .env .env.production")
        ada.fw("team init ada")
        ada.fw("team push", *DEV)
        ada.fw("team push", *LIVE, *PRODUCTION.split())
        self.share()

    def share(self):
        self.ada.shell("git add -A; git commit -qm Change; git push -q origin HEAD")

    def restrict(self, *members):
        self.ada.fw("team restrict production", *members)
        self.share()

    def clone(self, name, user=None):
        """Return somebody who has a clone, and no team key."""
        user = user or User(self._folder / name)
        user.shell(f"git clone -q {self._origin} shop")
        user.directory = user.home / "shop"
        return user

    def join(self, name, user=None):
        """Return a new member who has a clone, and no copies."""
        user = self.clone(name, user)
        self.ada.fw("team add", name, user.fw("team key").text.strip())
        self.share()
        user.shell("git pull -q")
        return user
