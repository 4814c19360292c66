"""An imported Next.js project, whose real loader says what the app gets."""

from harness.colleagues import DEVELOPMENT
from harness.loaders import MODULES, find_node

_APP = "require('@next/env').loadEnvConfig('.', true, {info() {}}); console.log(JSON.stringify(process.env))"


def import_next_project(team):
    (team.directory / "package.json").write_text('{"dependencies": {"next": "15"}}')
    (team.directory / ".env").write_text(f"API_KEY={DEVELOPMENT}\n")
    text = team.manifest.read_text().replace("[secrets.API_KEY]\n", "").replace('"store", ', '"store", "env", ')
    team.manifest.write_text(text if "[sync" in text else f'{text}[sync.team]\nstore = "team"\n')
    team.alice.fw("import --yes")


def start_app(member, options="", **variables):
    """Return the app's variables, and what `fw` has printed."""
    env = {"NODE_PATH": str(MODULES), "COLUMNS": "1000"} | variables
    done = member.fw(f"run {options} --", find_node(), "-e", _APP, env=env)
    return done.json(), done.err


def read_key(member, options="", **variables):
    seen, messages = start_app(member, options, **variables)
    return seen["API_KEY"], messages
