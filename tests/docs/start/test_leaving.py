"""docs/start/leave.md gives every file, tool and timer back.  systemctl, crontab and uv are mocks."""

import re
from pathlib import Path

import pytest

from harness.pages.journey import follow, parts

from . import projects

FILES = {
    ".bashrc": "alias ll='ls -l'\nexport DB_PASSWORD='p;w&8Hq2Zx9L$x'\n",
    ".config/fish/config.fish": "set -gx OPENAI_API_KEY sk-madeUp8Hq2Zx9Lm4Rt6Yb1ZdWq7\n",
    "tool/.envrc": "export API_TOKEN=Zt4p7Rw2nXc9Lk4Hs8Dq1Fz\n",
    "tool/config.json": '{"mail": {"password": "Lk4Hs8\\"Dq1FzZt4p7"}}\n',
    "tool/config.yaml": 'db:\r\n  password: "Lk4Hs8Dq1FzZt4p7yaml"  # staging\r\n',
    ".cursor/mcp.json": '{"mcpServers": {"gh": {"command": "npx", "args": ["x"], "env": {"TOKEN": "Wq7Hn2Xc9Lp4Rt"}}}}',
    ".git-credentials": "https://ada:made-up-token-8Hq2Zx9L@git.example.com\n",
    ".npmrc": "fund=false\n//registry.example.com/:_authToken=made-up-npm-5Rt1Zk8W\n",
    "other/.git/hooks/pre-commit": "#!/bin/sh\nmake lint\n",
    ".config/systemd/user/mail.timer": "[Timer]\n",
    "crontab": "0 9 * * * mail-digest\n",
}
SET_UP = (
    "(cd shop && git init -q && fw import && fw scan --install-hook && fw rotate --install-timer systemd)",
    "(cd shop && fw rotate --install-timer cron >> ~/crontab)",
    *(f"fw secret migrate --secrets --replace {name}" for name in list(FILES)[:5]),
    "fw import .cursor/mcp.json",
    "fw integrate git && fw integrate npm",
)
CRONTAB = 'if [ "$1" = -l ]; then cat ~/crontab; else text=$(cat); echo "$text" > ~/crontab; fi'


def read_files(home: Path) -> dict[str, bytes]:
    paths = (path for path in home.rglob("*") if path.is_file())
    files = {str(path.relative_to(home)): path.read_bytes() for path in paths}
    return {name: raw for name, raw in files.items() if not re.match(r"\.npm/|shop/\.git/(?!hooks/[a-z-]+$)", name)}


@pytest.mark.long
@pytest.mark.settings("bash")
@pytest.mark.parametrize("has_records", [True, False], ids=["the next day", "after 30 days"])
def test_following_the_leave_guide_restores_every_file_in_the_home_folder(machine, tmp_path, has_records):
    home, shell, page = tmp_path / "ada", machine("ada"), parts("leave.md")

    def do(line):
        done = shell.type(f"{{ {line}; }} </dev/null")
        assert done.status == 0, f"$ {line}\n{done.text}"
        return done.text

    projects.node(home / "shop")
    for name, text in FILES.items():
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_bytes(text.encode())
    for name, script in {"systemctl": "exit 0", "uv": "exit 0", "crontab": CRONTAB}.items():
        projects.write_program(home, name, script)
    before = read_files(home)
    for line in SET_UP:
        do(line)
    assert [name for name in FILES if read_files(home).get(name) == before[name]] == list(FILES)[-3:-1]
    if not has_records:
        do("fw secret migrate --forget --all && rm -r ~/.local/share/factorywager/integrations")

    steps = page["Remove the timers"] + page["Disconnect your tools"] + page["Find the files that still need fw"]
    systemd, cron, _launchd, listing, hooks, search = re.findall(r"```sh\n(.*)\n```", steps)
    do(systemd)
    do(cron)
    for tool in re.findall(r"(?m)^(\S+)\s+yes\s", do(f"{listing} | cat")):
        do(f"fw integrate {tool} --undo")
    do(hooks)
    for path in do(f"{search} | cat").split():
        do(f"fw import --undo --all {path}")
    assert shell.type(search).text == ""

    left = follow(page["Uninstall"].replace("--service local.shop", "--service com.factorywager.helpers --yes"), shell)
    assert left.split() == ([] if has_records else [f"{home}/shop/factorywager.toml"])
    after = read_files(home)
    after.pop("shop/factorywager.toml", None)
    del before[".local/share/factorywager/default-store"]  # the harness wrote it
    assert after == before
