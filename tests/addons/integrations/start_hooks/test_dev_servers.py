"""With the Node hook, development servers see an edited setting, and Turborepo a changed secret or profile."""

import json

import pytest

from harness.parts import require

from .node_user import PASSWORD, TOKEN, NodeUser, format_package, link_starters

pytestmark = [pytest.mark.external, pytest.mark.long]

_DOTENV = {
    ".env": f"API_TOKEN={TOKEN}\nDB_PASSWORD={PASSWORD}\nVITE_GREETING=one\n",
    ".env.test": "DB_PASSWORD=test\n",  # dotenv then needs the preload
    "seed.cjs": 'require("dotenv").config();',
    # The first report edits the setting until the watcher has noticed. It returns whether this is a later one.
    "report.cjs": """const fs = require("fs");
      module.exports = (env) => {
        const path = `${process.env.HOME}/report`;
        const isFirst = fs.statSync(path).size === 0;
        fs.appendFileSync(path, `${env.API_TOKEN} ${env.DB_PASSWORD} ${env.VITE_GREETING}\\n`);
        const edit = () => fs.writeFileSync(".env", fs.readFileSync(".env", "utf8").replace("=one", "=two"));
        if (isFirst) globalThis.editing = setInterval(edit, 500);
        return !isFirst;
      };""",
}
_SERVERS = {
    "vite": {
        "vite.config.mjs": """import { loadEnv } from "vite";
          import { createRequire } from "module";
          const report = createRequire(`${process.cwd()}/`)("./report.cjs");
          export default () => report(loadEnv("development", ".", "")) ? process.exit() : {};""",
    },
    "nodemon --exitcrash --watch .env app.cjs || true": {
        "app.cjs": 'require("./seed.cjs"); if (require("./report.cjs")(process.env)) process.exit(1);',
    },
    "node concurrently": {
        "pages/api/env.js": "export default (_, response) => response.json(process.env);",
        # It has a launcher's name, so that Next asks for itself.
        "concurrently": """const report = require("./report.cjs");
          const options = { stdio: ["ignore", "pipe", "inherit"], detached: true };
          const next = require("child_process").spawn("next", ["dev"], options);
          const visit = async () => (await fetch("http://localhost:3000/api/env")).json();
          require("readline").createInterface(next.stdout).on("line", async (line) => {
            if (/Ready/.test(line)) report(await visit());
            if (!/Reload env/.test(line) || next.isReloaded) return;
            next.isReloaded = true;
            clearInterval(globalThis.editing);
            report(await visit());
            process.kill(-next.pid, "SIGKILL");
          });""",
    },
}
_APP = """require("dotenv").config({ quiet: true });
  console.log(`built with ${process.env.API_TOKEN}`);"""
_LOCKED = {"": {"name": "mono", "workspaces": ["apps/*"]}, "apps/web": {"version": "1.0.0"}}
_MONOREPO = {
    "package.json": format_package(
        "mono",
        packageManager="npm@11.0.0",
        workspaces=["apps/*"],
        devDependencies={"turbo": "*"},
        scripts={"build": "turbo run build"},
    ),
    "package-lock.json": json.dumps({"name": "mono", "lockfileVersion": 3, "packages": _LOCKED}),
    "turbo.json": '{"tasks": {"build": {"inputs": ["app.js", ".env*"], "env": ["TURBO_FW_*"]}}}',
    "apps/web/package.json": format_package("web", dependencies={"dotenv": "*"}, scripts={"build": "node app.js"}),
    "apps/web/app.js": _APP,
    "apps/web/.env": f"API_TOKEN={TOKEN}\n",
    "apps/web/.env.production": f"API_TOKEN={PASSWORD}\n",
    "apps/api/package.json": format_package("api", dependencies={"dotenv": "*"}),
    "apps/api/app.js": _APP,
    "apps/api/.env": "API_KEY=example-key-9b5d1f7a3c\n",
}


@pytest.mark.parametrize("script", _SERVERS, ids=["Vite", "nodemon", "Next 15"])
def test_dev_server_picks_up_an_edited_dotenv_setting_as_it_does_without_fw(tmp_path, script):
    require("ip")
    dependencies = {"dotenv": "*", "next" if "concurrently" in script else script.split()[0]: "*"}
    package = format_package("shop", dependencies=dependencies, scripts={"dev": script})
    reports = []
    for imports in ("", ".env"):
        user = NodeUser(tmp_path / f"with{imports}")
        user.create_project("shop", {**_DOTENV, **_SERVERS[script], "package.json": package}, imports=imports)
        link_starters(user.directory, "dev-servers")
        reports.append(user.collect("PATH=$PATH:/usr/sbin ip link set lo up", "npm run dev").splitlines())
    assert reports == [[f"{TOKEN} {PASSWORD} one", f"{TOKEN} {PASSWORD} two"]] * 2


def test_turborepo_builds_with_the_current_secret_and_profile(tmp_path):
    user = NodeUser(tmp_path)
    link_starters(user.import_project("mono", _MONOREPO))
    user.fw("import --yes apps/web/.env.production")
    user.fw("integrate node")

    def build(prefix=""):
        done = user.type(f"{prefix} npm run build")
        return done.out.decode().partition("built with ")[2].partition("\n")[0], b"cache hit" in done.out

    assert [build(), build()] == [(TOKEN, False), (TOKEN, True)]
    user.shell("cd apps/web; echo example-new-7e3a9c5b1d | fw set API_TOKEN")
    assert build() == ("example-new-7e3a9c5b1d", False)
    assert build("FACTORYWAGER_PROFILE=default,production") == (PASSWORD, False)
    user.shell("cd apps/api; fw delete --yes API_KEY")
    assert build()[0] == "example-new-7e3a9c5b1d"
