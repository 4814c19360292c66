"""The real `next dev` serves an edited setting under `fw run`, as it does in plaintext."""

import json

import pytest

from addons.integrations.start_hooks.node_user import TOKEN, NodeUser, link_starters, write_files
from harness.parts import require

pytestmark = [pytest.mark.external, pytest.mark.long]

# Starts the server, and reports what it serves before and after an edit. It edits until the watcher has noticed.
_VISITOR = """const fs = require("fs");
const [program, ...words] = process.argv.slice(2);
const server = require("child_process").spawn(program, words, { stdio: ["ignore", "pipe", "inherit"], detached: true });
const edit = () => fs.writeFileSync(".env", fs.readFileSync(".env", "utf8").replace("=one", "=two"));
async function visit() {
  const env = await (await fetch("http://localhost:3000/api/env")).json();
  fs.appendFileSync(`${process.env.HOME}/report`, `${env.API_TOKEN} ${env.API_URL} ${env.DATABASE_URL}\\n`);
}
(async () => {
  let editing;
  for await (const line of require("readline").createInterface(server.stdout)) {
    if (/Ready/.test(line)) await visit().then(() => (editing = setInterval(edit, 500)));
    if (editing && /Reload env/.test(line)) break;
  }
  clearInterval(editing);
  await visit();
})().finally(() => process.kill(-server.pid, "SIGKILL"));
"""


@pytest.mark.parametrize("prefix", ["", "fw run --"], ids=["plaintext copy", "imported"])
def test_the_real_server_serves_an_edited_setting_without_a_restart(tmp_path, prefix: str) -> None:
    require("ip")
    user = NodeUser(tmp_path)
    files = {
        ".env": f"API_TOKEN={TOKEN}\nAPI_URL=one\nDATABASE_URL=postgres://app:${{API_TOKEN}}@${{API_URL}}/shop\n",
        "pages/api/env.js": "export default (_, response) => response.json(process.env);",
        "package.json": json.dumps({"scripts": {"dev": "next dev"}, "dependencies": {"next": "*"}}),
    }
    if prefix:
        user.import_project("shop", files)
    else:
        user.create_project("shop", files)
    link_starters(user.directory, "dev-servers")
    write_files(user.home, {"visitor.cjs": _VISITOR})

    report = user.collect("PATH=$PATH:/usr/sbin ip link set lo up", f"node ~/visitor.cjs {prefix} npm run dev")
    assert report.splitlines() == [f"{TOKEN} {host} postgres://app:{TOKEN}@{host}/shop" for host in ("one", "two")]
