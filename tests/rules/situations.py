"""The situations in which every command must mean the same secret. Each changes one part of an imported project."""

import os
import shutil
import threading
import zlib

from .user import User, parse_environment

TOKEN, PASSWORD = "API_TOKEN", "DB_PASSWORD"


def make_value(label):
    """Return an example value that occurs nowhere else."""
    return f"Zq{zlib.crc32(label.encode()):08x}Kp2Vw9x7Lm"


def name_entry(variable):
    return variable.lower().replace("_", "-")


class World:
    """A user in a project, and what is true there.

    Attributes:
        values: what `run` must deliver.
        elsewhere: the project's values that `run` does not deliver here, each with its variable.
        sources: for a variable that does not come from the user's store, a word that names its source.
        files: the dotenv file of each variable, if it is not ``.env`` in the user's current folder.
    """

    def __init__(self, folder, user, store, cleanup):
        self.folder, self.user, self.store, self.cleanup = folder, user, store, cleanup
        self.root = user.home / "code" / "shop"
        self.below = "."
        self.values = {name: make_value(f"shop {name}") for name in (TOKEN, PASSWORD)}
        self.elsewhere, self.sources, self.files = {}, {}, {}
        self.texts = {
            ".gitignore": ".env*\n.worktrees\n",
            "requirements.txt": "python-dotenv\n",
            "app.py": "from dotenv import load_dotenv\nload_dotenv()\n",
            ".env": "".join(f"{name}={value}\n" for name, value in self.values.items()) + "PORT=3000\n",
        }
        self.teammate = None

    def build(self, situations):
        """Create the project and import it, with each situation's steps at their times."""
        self._take(situations, "plan")
        write_project(self.user, self.root, self.texts)
        self.user.fw("set first --service com.example.earlier", stdin=make_value("an earlier day"))
        self._take(situations, "before_import")
        self.user.directory = self.root
        self.user.fw("import", *(name for name in self.texts if ".env" in name))
        self.user.shell("git add -A; git commit -qm Import")
        self._take(situations, "after_import")
        self.user.directory = self.root / self.below
        self._take(situations, "enter")

    def _take(self, situations, step):
        for situation in situations:
            if hasattr(situation, step):
                getattr(situation, step)(self)

    def clone(self, user):
        """Give another user a clone, with a copy of the dotenv files that `import` left."""
        user.directory = user.home
        user.shell(f"git clone -q {self.root} clone")
        for name in self.texts:
            if ".env" in name:
                shutil.copy(self.root / name, user.home / "clone" / name)
        user.directory = user.home / "clone"


def write_project(user, root, texts):
    for name, text in texts.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    user.directory = root
    user.shell("git init -q")


def _import_other_project(world):
    """Import a project with the same variables, and stay in its folder."""
    lines = "".join(f"{name}={make_value(f'blog {name}')}\n" for name in (TOKEN, PASSWORD))
    if not (world.user.home / "blog").exists():
        write_project(world.user, world.user.home / "blog", {".env": f"{lines}PORT=4000\n"})
        world.user.fw("import")
    world.user.directory = world.user.home / "blog"


def _load_hook(user):
    manifest = user.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace(f"{TOKEN} = {{}}", f'{TOKEN} = {{ deliver = "shell" }}'))
    user.fw("allow")
    user.env = parse_environment(user.shell('eval "$(fw hook bash)"; eval "$PROMPT_COMMAND" >&2; env -0'))
    assert "FACTORYWAGER_HOOK" in user.env


class DotDirectory:
    def plan(world):
        world.root = world.user.home / ".tool" / "shop"


class Profile:
    """Mode files, with the profile of one selected."""

    def plan(world):
        live, staged = make_value("live"), make_value("staged")
        world.texts |= {".env.production": f"{TOKEN}={live}\n", ".env.staging": f"{TOKEN}={staged}\n"}
        world.elsewhere |= {world.values[TOKEN]: TOKEN, staged: TOKEN}
        world.values[TOKEN], world.files[TOKEN] = live, ".env.production"

    def after_import(world):
        world.user.env["FACTORYWAGER_PROFILE"] = "default,production"

    enter = after_import  # `TeamColleague` has switched to another user by then


class ModeFiles:
    """The same without a profile, and with a value in .env that .env.local overrides."""

    def plan(world):
        local, live = make_value("local"), make_value("live")
        world.texts |= {".env.local": f"{TOKEN}={local}\n", ".env.production": f"{TOKEN}={live}\n"}
        world.texts |= {"package.json": '{"dependencies": {"next": "15"}}', "requirements.txt": "", "app.py": ""}
        world.elsewhere |= {world.values[TOKEN]: TOKEN, live: TOKEN}
        world.values[TOKEN], world.files[TOKEN] = local, ".env.local"


class MonorepoRoot:
    def plan(world):
        own = make_value("web")
        world.texts |= {f"apps/web/{name}": world.texts[name] for name in ("requirements.txt", "app.py")}
        world.texts["apps/web/.env"] = f"WEB_SECRET={own}\n"
        world.elsewhere[own] = "WEB_SECRET"


class MonorepoApp:
    def plan(world):
        MonorepoRoot.plan(world)
        del world.elsewhere[make_value("web")]
        world.below, world.values["WEB_SECRET"] = "apps/web", make_value("web")
        world.files["WEB_SECRET"] = "apps/web/.env"


class ForeignCheckout:
    """As in CI, a container or WSL: everybody may write it, and if the tests run as root, another user owns it."""

    def before_import(world):
        owner = "" if os.geteuid() else f"; chown -R 1001:1001 {world.root}"
        world.user.shell(f"chmod -R a+rwx {world.root}{owner}")

    enter = before_import


class NestedRun:
    """In a shell that another project's `fw run` has started."""

    def before_import(world):
        _import_other_project(world)
        world.user.env = parse_environment(world.user.fw("run -- env -0").text)


class ShellHook:
    """The import follows a `cd` from another project, before the hook has run again. Later it loads this project."""

    def before_import(world):
        _import_other_project(world)
        _load_hook(world.user)

    def enter(world):
        world.user.directory, here = world.root, world.user.directory
        _load_hook(world.user)
        world.user.directory = here


class FewVariables:
    """As under cron, or an MCP client."""

    def before_import(world):
        kept = ("HOME", "PATH", "COVERAGE")
        world.user.env = {name: value for name, value in world.user.env.items() if name.startswith(kept)}


class TeamFounder:
    """The user has copies of the team's values, and a teammate has changed one since."""

    def after_import(world):
        user, mate = world.user, User(world.folder / "teammate")
        (world.folder / "mate.pub").write_text(mate.fw("team key").text)
        for line in ("team init ada", "allow", "allow --profile default", f"team add mate {world.folder}/mate.pub"):
            user.fw(line)
        synced = user.fw("sync apply --profile default")
        assert ("production" in synced.err.partition("Not synced")[2]) == (".env.production" in world.texts)
        mate.directory = world.root
        mate.fw(f"set {PASSWORD} --store team", stdin=make_value("from a teammate"))
        world.elsewhere[world.values[PASSWORD]] = PASSWORD
        world.values[PASSWORD], world.sources[PASSWORD] = make_value("from a teammate"), "team"
        user.shell("git add -A; git commit -qm Share")


class TeamColleague:
    """Somebody else has imported the project into the team file, and the user has a clone."""

    def before_import(world):
        world.teammate, world.user = world.user, User(world.folder / "founder")

    def after_import(world):
        founder, world.user = world.user, world.teammate
        (world.folder / "mate.pub").write_text(world.user.fw("team key").text)
        founder.fw("team init founder")
        founder.fw(f"team add ada {world.folder}/mate.pub")
        for service, _, name in (each.rpartition("/") for each in founder.fw("list --all --names").text.split()):
            founder.fw(f"copy {name} --service {service} --to-store team")
        founder.shell("git add -A; git commit -qm Share")
        world.clone(world.user)
        world.root = world.user.directory
        world.sources |= dict.fromkeys(world.values, "team")


class Worktree:
    """A worktree inside the checkout, in which another secret is imported."""

    def after_import(world):
        world.user.shell("git worktree add -q .worktrees/feature")
        main, world.root = world.root, world.root / ".worktrees" / "feature"
        for name in world.texts:
            if ".env" in name:
                shutil.copy(main / name, world.root / name)
        world.values["NEW_TOKEN"] = make_value("new")
        with (world.root / ".env").open("a") as file:
            file.write(f"NEW_TOKEN={world.values['NEW_TOKEN']}\n")
        world.user.directory = world.root
        world.user.fw("import")
        world.user.shell("git commit -qam 'Import more'")


class EditedFile:
    """The user has replaced one secret's line by a dummy, and a `.env.test` has arrived that sets another."""

    def plan(world):
        world.texts[".env"] += f"STRIPE_KEY={make_value('stripe')}\n"

    def after_import(world):
        lines = (world.root / ".env").read_text().splitlines(keepends=True)
        edited = ["STRIPE_KEY=sk_test_dummy\n" if "STRIPE_KEY=" in line else line for line in lines]
        (world.root / ".env").write_text("".join(edited))
        (world.root / ".env.test").write_text(f"{PASSWORD}=test\n")
        world.elsewhere[make_value("stripe")] = "STRIPE_KEY"


class Protected:
    def enter(world):
        world.user.prepare_protection()
        world.user.fw(f"protect {TOKEN}")


class FarSide:
    """The other side of `fw project forward`, whose server and socket `ssh` uses too. tests/addons/forwarding
    has the real ssh.
    """

    def enter(world):
        near, far, folder = world.user, User(world.folder / "far"), world.user.home
        world.clone(far)
        far.env |= {name: value for name, value in near.env.items() if name == "FACTORYWAGER_PROFILE"}
        for name in ("ready", "finish"):
            os.mkfifo(folder / name)
        line = ["forward", folder / "forwarded", "--", "sh", "-c", f"echo > {folder}/ready; cat {folder}/finish"]

        def serve():
            done = near.fw(*line, status=None)  # raising in this thread would leave the test waiting
            if done.status:
                (folder / "ready").write_text(done.err)

        server = threading.Thread(target=serve, daemon=True)
        server.start()
        assert (folder / "ready").read_text() == "\n"
        world.cleanup.callback(server.join)
        world.cleanup.callback((folder / "finish").write_text, "")
        far.env["FACTORYWAGER_SOCKET"] = str(folder / "forwarded" / "socket")
        world.user, world.root = far, far.directory
        far.directory /= world.below
        world.sources, world.elsewhere = dict.fromkeys(world.values, "forwarded"), {}


# In the order in which their steps run when two are combined.
SITUATIONS = (
    *(DotDirectory, Profile, ModeFiles, MonorepoRoot, MonorepoApp, NestedRun, ShellHook, FewVariables),
    *(ForeignCheckout, EditedFile, TeamFounder, TeamColleague, Worktree, Protected, FarSide),
)
# Pairs that contradict each other.
EXCLUSIVE = (
    {Profile, ModeFiles},
    {MonorepoRoot, MonorepoApp},
    {TeamFounder, TeamColleague},
    {TeamColleague, Protected},  # the user has no value of their own to protect
)
