"""With the hook for Node, install scripts and downloaded programs get no secret."""

import pytest

from .node_user import (
    DOTENV_FILES,
    PASSWORD,
    PEERS,
    RECORDER,
    TOKEN,
    NodeUser,
    format_package,
    install_starters,
    write_files,
)

pytestmark = [pytest.mark.external, pytest.mark.long]

# setup.js is the project's own program, so it has the secrets. Like any app, it also reads .env.
_SETUP = f"""require("{PEERS}/node_modules/dotenv").config({{ quiet: true }});
if (process.env.DB_PASSWORD?.length !== {len(PASSWORD)}) process.exit(9);
require("child_process").execSync(process.argv[2], {{ stdio: "inherit" }});"""
_PROJECT = {
    **DOTENV_FILES,
    "package.json": format_package(
        "shop",
        dependencies={"recorder": "file:../recorder.tgz", "dotenv": "file:../dotenv.tgz"},
        allowScripts={"recorder": True},
        scripts={"dev": "true", "setup": "npm install", "prepare": "node tools/record.js"},
    ),
    "pnpm-workspace.yaml": "dangerouslyAllowAllBuilds: true\nsideEffectsCache: false\noffline: true\n",
    "Makefile": "setup:\n\tnpm install\n",
    "setup.js": _SETUP,
    "tools/record.js": RECORDER,
    "npm.sh": "#!/bin/sh\nnpm install\n",
    "pnpm.sh": "#!/bin/sh\npnpm install\n",
}
_BIN = "tools/node_modules/.bin"
_INSTALLS = {
    "npm install": "npm install",
    "npm run setup": "npm run setup",
    "make setup": "make setup",
    "pnpm dev installs first": "pnpm dev",
    "pnpm install": "pnpm install",
    "yarn install": f"{_BIN}/yarn install --offline",
    "setup.js runs npm": "node setup.js 'npm install'",
    "setup.js runs pnpm": "node setup.js 'pnpm install'",
    "setup.js runs yarn": f"node setup.js '{_BIN}/yarn install --offline'",
    "concurrently runs pnpm": f"{_BIN}/concurrently ./pnpm.sh",
    "run-s runs npm": f"{_BIN}/run-s setup",
    "cross-env runs pnpm": f"{_BIN}/cross-env A=1 pnpm install",
    "setup.js runs a bare yarn": f"node setup.js '{_BIN}/yarn --offline'",
    "setup.js runs npm elsewhere": "node setup.js 'cd tools && npm --prefix .. install'",
    "setup.js runs npm and more": "node setup.js 'npm install && true'",
    "setup.js, make, npm": "node setup.js 'make setup'",
    "setup.js runs an alias of npm": "node setup.js 'npm isntall'",
    "setup.js, a shell script, npm": "node setup.js ./npm.sh",
}
# pnpm 12 is no Node program, so no hook sees it behind a shell script. The guide says so.
_KNOWN_LEAKS = {
    "setup.js, a shell script, pnpm": "node setup.js ./pnpm.sh",
    "cross-env, a shell script, pnpm": f"{_BIN}/cross-env A=1 ./pnpm.sh",
}
_OTHER_PROGRAMS = {
    "npx of a download": "npx --yes --package ~/tool.tgz tool",
    "npx with its cache in the checkout": "npx --cache .npm --yes --package ~/tool.tgz tool",
    "pnpm dlx": "pnpm dlx ~/tool.tgz",
    "pnpm dlx with its cache in the checkout": 'XDG_CACHE_HOME="$PWD/.cache" pnpm dlx ~/tool.tgz',
    "a global tool": "~/packed/tool/tool.js",
}


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    user = NodeUser(tmp_path_factory.mktemp("installs"))
    scripts = {"postinstall": 'env >> "$HOME/report"; node record.js'}
    user.pack("recorder", {"package.json": format_package("recorder", scripts=scripts), "record.js": RECORDER})
    user.pack("dotenv", {"package.json": format_package("dotenv")})
    user.pack("tool", {"package.json": format_package("tool", bin="tool.js"), "tool.js": RECORDER})
    (user.import_project("shop", _PROJECT) / "tools/node_modules").symlink_to(install_starters())
    user.fw("integrate node")
    return user


def install(user, line):
    report = user.collect("rm -rf node_modules *lock*", line)
    assert "npm_lifecycle_event=postinstall" in report
    assert '"npm_lifecycle_event":"prepare"' in report
    assert "start.cjs" in report
    return report


@pytest.mark.parametrize("way", _INSTALLS)
def test_install_scripts_get_no_secret(user, way):
    report = install(user, _INSTALLS[way])
    assert TOKEN not in report
    assert PASSWORD not in report


@pytest.mark.parametrize("way", _KNOWN_LEAKS)
def test_a_native_installer_behind_a_shell_script_still_inherits_secrets(user, way):
    assert TOKEN in install(user, _KNOWN_LEAKS[way])


@pytest.mark.parametrize("way", _OTHER_PROGRAMS)
def test_a_program_from_outside_the_project_gets_no_secret(user, way):
    done = user.type(_OTHER_PROGRAMS[way])
    report = user.read_report()
    assert "start.cjs" in report, done.err
    assert TOKEN not in report
    assert PASSWORD not in report
    assert "secrets" not in done.err


@pytest.mark.parametrize(
    "line",
    [
        "(cd node_modules/native && npm run build)",
        "PIP_BUILD_TRACKER=~/tracker node tools/record.js",
        "npm_lifecycle_event=install node -e 'child_process.execSync(`npm_lifecycle_event=x node tools/record.js`)'",
    ],
)
def test_a_process_started_by_an_install_gets_no_secret(user, line):
    package = format_package("native", scripts={"build": "node build.js"})
    write_files(user.directory / "node_modules/native", {"package.json": package, "build.js": RECORDER})
    report = user.collect(line)
    assert "start.cjs" in report
    assert TOKEN not in report
