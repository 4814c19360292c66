"""The commands of docs/guides/agents.md, typed from top to bottom in a newly imported project."""

import json
import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.brokered import API, TOKEN, Services
from harness.pages.journey import follow
from harness.parts import require
from harness.shell import Shell

PAGE = Path(__file__).parents[4] / "docs/guides/agents.md"

# A double of the agent, which needs an account: it makes the requests that its user asks for.
_AGENT = f"""\
#!/bin/sh
for path in user user/orgs; do
  curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" "https://{API}/$path"
  echo
done
"""


@pytest.mark.long
def test_commands_in_the_agents_guide_set_up_a_working_agent(servers: Services) -> None:
    require("curl", "bwrap")
    text = PAGE.read_text().replace("api.github.com", API)  # no test sends anything to GitHub
    with TemporaryDirectory(prefix="fw") as home:
        programs, folder = Path(home, ".local/bin"), Path(home, "shop")
        programs.mkdir(parents=True)
        folder.mkdir()
        (folder / ".env").write_text(f"GITHUB_TOKEN={TOKEN}\n")
        ours = f"exec '{sys.executable}' -m harness.brokered '{json.dumps(servers.places)}' \"$@\""
        for name, script in (("fw", f"#!/bin/sh\n{ours}\n"), ("claude", _AGENT)):
            (programs / name).write_text(script)
            (programs / name).chmod(0o755)
        env = {
            "HOME": home,
            "PATH": f"{programs}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "LANG": "C.UTF-8",
            "FACTORYWAGER_STORE": "vault",
            "PYTHONPATH": os.pathsep.join(filter(None, sys.path)),
            "SSL_CERT_FILE": str(servers.authority.file),
        }

        def write_mcp_file(language: str, block: str) -> None:
            if language == "json":
                (folder / ".mcp.json").write_text(block)

        shell = Shell(env, folder)
        try:
            assert shell.type("fw import --yes").status == 0
            follow(text, shell, edit=write_mcp_file)
            assert shell.type("fw agent run -- sh -c 'fw get GITHUB_TOKEN'").status == 4
        finally:
            shell.close()
    assert ("GET", API, "/user") in servers.seen
