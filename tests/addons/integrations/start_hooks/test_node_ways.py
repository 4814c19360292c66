"""The ordinary ways of starting a Node program get the values that the plaintext files had, without `fw run`."""

import json

import pytest

from harness.conda import install_programs

from .node_user import (
    APP,
    BOTH,
    DOTENV_FILES,
    PASSWORD,
    PEERS,
    REPORT,
    NodeUser,
    format_package,
    install_starters,
    link_starters,
    write_files,
)

pytestmark = [pytest.mark.external, pytest.mark.long]

_TEST = f'test("reports", () => {{ {REPORT} }});'
_SCRIPTS = {
    "dev": "node app.js",
    "native": "node --env-file=.env bare.js",
    "large": "NODE_OPTIONS=--max-old-space-size=900 node app.js",
}
_WEB = {
    **DOTENV_FILES,
    "package.json": format_package(
        "web", dependencies={"dotenv": "*"}, devDependencies={"jest": "*", "vitest": "*"}, scripts=_SCRIPTS
    ),
    "app.js": APP,
    "bare.js": REPORT,
    "jest.config.js": 'module.exports = { testMatch: ["**/*.spec.js"], transform: {}, setupFiles: ["dotenv/config"] };',
    "app.spec.js": _TEST,
    "vitest.config.mjs": """export default {
      test: { include: ["app.test.js"], globals: true, setupFiles: ["dotenv/config"] } };""",
    "app.test.js": _TEST,
}
_SITE = {
    ".env.local": DOTENV_FILES[".env"],
    "package.json": format_package("site", dependencies={"next": "*"}, scripts={"build": "next build"}),
    "bare.js": REPORT,
    "pages/index.js": f"""export default function Home() {{ return null; }}
      export function getStaticProps() {{ {REPORT} return {{ props: {{}} }}; }}""",
}
_LOCKED = {
    "": {"name": "mono", "workspaces": ["apps/*"]},
    "apps/api": {"version": "1.0.0"},
    "node_modules/api": {"resolved": "apps/api", "link": True},
}
_MONOREPO = {
    "package.json": format_package(
        "mono",
        packageManager="npm@11.0.0",
        workspaces=["apps/*"],
        devDependencies={"turbo": "*", "nx": "*"},
        scripts={"dev": "turbo run dev"},
    ),
    "package-lock.json": json.dumps({"name": "mono", "lockfileVersion": 3, "packages": _LOCKED}),
    "turbo.json": '{"tasks": {"dev": {"cache": false}}}',
    "nx.json": "{}",
    "apps/api/.env": DOTENV_FILES[".env"],
    "apps/api/package.json": format_package("api", dependencies={"dotenv": "*"}, scripts={"dev": "node app.js"}),
    "apps/api/app.js": APP,
    "packages/tools/seed.js": APP,
}
# An editor that was launched from the terminal keeps its environment, and has no shell hook.
_WAYS = {
    "npm run dev": ("web", "npm run dev"),
    "pnpm dev": ("small", "pnpm dev"),
    "yarn dev": ("small", '"$STARTERS/.bin/yarn" dev'),
    "node app.js": ("web", "node app.js"),
    "node --env-file": ("web", "node --env-file=.env bare.js"),
    "npm run dev after nvm use": ("web", 'PATH="$OTHER_NODE:$PATH"; npm run dev'),
    "next build": ("site", "npm run build"),
    "npx vitest": ("web", "npx vitest run"),
    "npx jest": ("web", "npx jest"),
    "Turborepo": ("mono", "npm run dev"),
    "nx": ("mono", "npx nx run api:dev"),
    "an agent's shell": ("web", "bash -c 'npm run dev'"),
    "VS Code task": ("web", """sh -c 'cd /; cd "$0" && bash -c "npm run dev"' "$PWD" """),
    "Node by absolute path": ("web", 'env PATH=/nowhere "$(command -v node)" "$PWD/app.js"'),
    "a monorepo's shared package": ("mono", "cd apps/api; node ../../packages/tools/seed.js"),
    "concurrently": ("web", "npx concurrently 'node app.js'"),
    "cross-env sets NODE_OPTIONS": ("site", "npx cross-env NODE_OPTIONS=--max-old-space-size=900 node bare.js"),
}


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    user = NodeUser(tmp_path_factory.mktemp("ways"))
    user.env |= {"STARTERS": str(install_starters()), "OTHER_NODE": str(install_programs("node22"))}
    user.fw("integrate node")
    return user


def enter_project(user, name):
    user.directory = user.home / name
    if user.directory.exists():
        return
    if name == "small":  # pnpm installs before it runs a script
        dotenv = PEERS / "node_modules/dotenv"
        user.pack("dotenv", {each: (dotenv / each).read_text() for each in ("package.json", "dist/index.cjs")})
        package = format_package(name, dependencies={"dotenv": "file:../dotenv.tgz"}, scripts=_SCRIPTS)
        user.import_project(name, {**DOTENV_FILES, "package.json": package, "app.js": APP})
        user.collect("pnpm install --offline")
    else:
        link_starters(user.import_project(name, {"web": _WEB, "site": _SITE, "mono": _MONOREPO}[name]))


@pytest.mark.parametrize("way", _WAYS)
def test_each_way_of_starting_node_gets_the_secrets(user, way):
    project, line = _WAYS[way]
    enter_project(user, project)
    assert user.collect(line) == BOTH


@pytest.mark.parametrize(
    "script",
    [
        "cross-env A=1 NODE_OPTIONS=--no-warnings node bare.js && npm -v",
        "cross-env NODE_OPTIONS=--no-warnings npm run bare",
        "cross-env A=1 true && NODE_OPTIONS=--no-warnings node bare.js",
        "NODE_OPTIONS=--no-warnings $npm_node_execpath bare.js",
    ],
)
def test_check_warns_of_a_script_only_if_secrets_are_lost(user, script):
    enter_project(user, "site")
    package = json.loads(_SITE["package.json"])
    package["scripts"] |= {"bare": "node bare.js", "large": script}
    write_files(user.directory, {"package.json": json.dumps(package)})
    assert ("overwrites NODE_OPTIONS" in user.fw("check --json").text) == (user.collect("npm run large") != BOTH)


@pytest.mark.parametrize("line", ["npm run dev", "npx nx run api:dev"])
def test_secret_excluded_by_fw_run_except_option_is_not_reloaded_below_a_task_runner(user, line):
    enter_project(user, "mono")
    assert user.collect(f"fw run --except API_TOKEN -- {line}") == PASSWORD


def test_script_started_from_outside_its_project_gets_that_projects_secrets(user):
    enter_project(user, "mono")
    write_files(user.directory, {"apps/api/bare.js": REPORT})
    assert user.collect("(cd ~ && node mono/apps/api/bare.js)") == BOTH


@pytest.mark.parametrize("folder", [".", "apps/api"])
def test_second_clone_of_a_monorepo_works_after_setup(user, tmp_path, folder):
    enter_project(user, "mono")
    write_files(user.directory, {"apps/api/bare.js": REPORT})
    user.shell(f"git add -A; git commit -q --allow-empty -m import; git worktree add -q --detach {tmp_path}/tree")
    lines = (f"cd {tmp_path}/tree/{folder}", "fw setup", f"cd {tmp_path}/tree/apps/api", "node bare.js")
    assert user.collect(*lines) == BOTH
