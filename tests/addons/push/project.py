"""`PushProject`: an imported project with a production profile, and fake CLIs of every host."""

import json
import shlex
import sys
from pathlib import Path

from harness.command_line import CommandLine

LIVE, MAIL, TEST, SESSION = "sk_live_madeupZZZZ9999", "mail-4f7d2b9c1a6e", "sk_test_madeupAAAA1111", "dev-9f8a7c6d5e4b"
NEW = "sk_live_madeupNEW00001"
VERCEL = "vercel --profile production --yes"
PRODUCTION = {"STRIPE_SECRET_KEY": LIVE, "MAIL_PASSWORD": MAIL}


class PushProject(CommandLine):
    """The project is in `root`, a new folder in ``top``. All hosts share one set of secrets."""

    def __init__(self, top):
        self.bin, self._state, self.root = top / "bin", top / "host.json", top / "shop"
        self.bin.mkdir()
        self.root.mkdir()
        (top / "wrangler.toml").write_text('name = "shop"\n')  # above the project, where `fw import` ignores it
        (self.root / "fly.toml").write_text("app = 'shop'\n")
        super().__init__(self.root)
        self.env["PATH"] = f"{self.bin}:/usr/bin:/bin"
        self._state.write_text(json.dumps({"secrets": {}, "faults": {}, "calls": [], "time": 0}))
        fake = Path(__file__).with_name("fake_cli.py")
        for program in ("gh", "vercel", "wrangler", "fly", "deploy"):
            line = shlex.join([sys.executable, "-ISs", str(fake), str(self._state), program])
            (self.bin / program).write_text(f'#!/bin/sh\nexec {line} "$@"\n')
            (self.bin / program).chmod(0o755)

    def import_files(self):
        (self.root / "package.json").write_text('{"dependencies": {"next": "15"}}')
        (self.root / ".env").write_text(f"PORT=3000\nSTRIPE_SECRET_KEY={TEST}\nSESSION_SECRET={SESSION}\n")
        (self.root / ".env.production").write_text(f"STRIPE_SECRET_KEY={LIVE}\nMAIL_PASSWORD={MAIL}\nREGION=eu\n")
        return self.fw("import .env .env.production")

    def write_manifest(self, text, **values):
        """Start from a manifest instead, with values in the default profile."""
        (self.root / "factorywager.toml").write_text(f'[project]\nname = "shop"\n{text}')
        for name, value in values.items():
            self.fw(f"set {name}", stdin=value)

    def plan(self, line, **options):
        """Run `fw push`, and return each secret's action, or the reason for skipping it."""
        targets = self.fw(f"push --json {line}", **options).json()["targets"]
        return {each["name"]: each["reason"] or each["action"] for target in targets for each in target["secrets"]}

    @property
    def values(self):
        return {name: each["value"] for name, each in self._read_state()["secrets"].items()}

    @property
    def record(self):
        (path,) = Path(self.env["FACTORYWAGER_HOME"]).glob("pushes/*/*.json")
        return path

    @property
    def calls(self):
        return self._read_state()["calls"]

    @property
    def has_hung(self):
        """Whether a CLI has reached a ``hang`` fault."""
        return self._state.with_suffix(".hung").exists()

    def set_on_host(self, name, value):
        state = self._read_state()
        state["time"] += 1
        state["secrets"][name] = {"value": value, "time": state["time"]}
        if value is None:
            del state["secrets"][name]
        self._state.write_text(json.dumps(state))

    def set_faults(self, **faults):
        self._state.write_text(json.dumps(self._read_state() | {"faults": faults}))

    def _read_state(self):
        return json.loads(self._state.read_text())
