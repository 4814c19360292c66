"""Play a transcript, and return what the screen shows now.

A line that starts with one of these marks is an instruction. All other lines are the output of the command above.

    # a comment
    @ nina          the user from here on; at first it is alice
    % a command     prepares the next screen; it must succeed, and its output is not shown
    $ a command     runs at a terminal. «Text» is typed at its prompts, and [exit 2] is its status

Everybody works in ``~/shop`` with the default store, which is the vault here. Alice starts with the files of `SHOP`,
which she has pushed to ``../../origin``.
"""

import re
from pathlib import Path

from harness.colleagues import Colleague
from harness.default_store import dismiss_fallback_notice
from harness.terminal import Terminal

SHOP = {
    ".gitignore": ".env\n.env.production\nnode_modules\n",
    ".env": """\
PORT=3000
APP_URL=http://localhost:3000
WORKERS=2
DATABASE_URL=postgres://shop:dev8Hs3Jc6Vb@localhost/shop
API_KEY=dev7Qx2Lm9Rt4KpW5z
STRIPE_KEY=devK4Fg6Hj8Aa2Xc7n
MAP_TOKEN=pub3Nw8Hs3Jc6VbQ1d
OLD_TOKEN=old9Zr5Ty2Ui8Op4As
WEBHOOK_SECRET=
""",
    ".env.production": """\
PORT=8080
APP_URL=https://shop.example.com
DATABASE_URL=postgres://shop:live2Kd9Wq4Zx@db.example.com/shop
API_KEY=live5Nw8Hs3Jc6VbE2
STRIPE_KEY=live6Bn1Mv7Cx3Za9S
""",
    ".env.example": """\
PORT=3000
APP_URL=http://localhost:3000
WORKERS=2
DATABASE_URL=change-me
API_KEY=change-me
STRIPE_KEY=
MAP_TOKEN=
OLD_TOKEN=
WEBHOOK_SECRET=
""",
    "package.json": '{"name": "shop", "scripts": {"dev": "node server.js"}, "dependencies": {"dotenv": "^17"}}\n',
    "server.js": 'require("dotenv").config({ quiet: true });\nconsole.log(`listening on ${process.env.PORT}`);\n',
    "Makefile": "-include .env\nexport\n\ntest:\n\t@echo testing on $$PORT\n",
    "compose.yaml": "services:\n  web:\n    image: shop\n    env_file: .env\n",
}
_INSTRUCTION = re.compile(r"^(?=[#@%$] )", re.MULTILINE)
_TYPED = re.compile("«(.*?)»")
_PROMPT = re.compile(r"(\]|[Vv]alue for [^\n]*): \Z")
_PROGRESS = re.compile(r"[^\n]*\r(\x1b\[K)?")  # a line that the next one replaces


def play_transcript(text: str, root: Path) -> str:
    user = _create_shop(root)
    played = ""
    for block in filter(None, _INSTRUCTION.split(text)):
        line = block.partition("\n")[0]
        mark, argument = line[0], line[2:]
        shown = ""
        if mark == "@":
            user = _log_in(root, argument)
        elif mark == "%":
            user.shell(argument)
        elif mark == "$":
            shown = _run_at_terminal(user, argument, _TYPED.findall(block))
        played += f"{line}\n{shown}" + "\n" * block.endswith("\n\n")
    return played


def _log_in(root: Path, name: str) -> Colleague:
    user = Colleague(root, name)
    user.env["NO_COLOR"] = "1"
    dismiss_fallback_notice(user.env)
    return user


def _create_shop(root: Path) -> Colleague:
    alice = _log_in(root, "alice")
    for name, text in SHOP.items():
        (alice.directory / name).write_text(text)
    alice.git("init -q --bare -b main ../../origin")
    alice.git("init -q -b main")
    alice.git("remote add origin ../../origin")
    alice.share()
    alice.git("branch -u origin/main")
    return alice


def _run_at_terminal(user: Colleague, command: str, answers: list[str]) -> str:
    terminal = Terminal(["/bin/sh", "-c", command], env=user.env, directory=user.directory, size=(200, 50))
    shown = ""
    while (output := terminal.read_until(_PROMPT)).endswith(": "):
        assert answers, f"`{command}` asks more than the transcript answers:\n{terminal.screen}"
        shown += f"{output}«{answers[0]}»\n"
        terminal.type(answers.pop(0) + "\n")
        terminal.expect("\n")
    status = terminal.end()
    shown += output + (f"[exit {status}]\n" if status else "")
    return _PROGRESS.sub("", shown).replace(str(user.home), "~")
