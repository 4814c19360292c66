"""A stand-in for gh, vercel, wrangler, fly and a custom command, which keeps the host's secrets in a JSON file.

Usage: fake_cli.py STATE PROGRAM ARGUMENT...; ``faults`` in the state maps a secret's name, or ``list``, to a failure.
"""

import hashlib
import json
import os
import signal
import sys
from pathlib import Path

path, program, *words = sys.argv[1:]
state = json.loads(Path(path).read_text())
secrets, faults = state["secrets"], state["faults"]
state["calls"].append({"argv": [program, *words], "cwd": os.getcwd(), "token": os.environ.get("VERCEL_TOKEN")})


def print_list():
    if "list" in faults:
        sys.exit(faults["list"])
    if program == "vercel":
        target = [state.get("environment", "production")]
        rows = [
            {"id": name, "key": name, "updatedAt": each["time"], "target": target} for name, each in secrets.items()
        ]
        print(json.dumps({"envs": rows}))
    else:
        rows = [
            {"name": name, "updatedAt": each["time"], "digest": hashlib.sha256(each["value"].encode()).hexdigest()}
            for name, each in secrets.items()
        ]
        print(json.dumps(rows))


def run_fly(given):
    """Follows flyctl 0.3.178, which prints an empty list as null."""
    if os.environ.get("LOG_LEVEL") != "error":
        print(*faults.get("fly_warnings", ()), sep="\n", file=sys.stderr)
    if words[1] != "list":
        change_secret(words[3].removesuffix("=-"), given.strip() if words[1] == "set" else None)
        print("Secrets have been staged, but not set on VMs.")
    elif secrets or "list" in faults:
        print_list()
    else:
        print("null")


def call_vercel(given):
    """The project is VERCEL_PROJECT_ID, or shop. The secrets belong to the environment of the last addition."""
    name = words[1].rpartition("/")[2]
    if words[1] == "ls":
        print(f"> Environment Variables found for acme/{os.environ.get('VERCEL_PROJECT_ID', 'shop')}", file=sys.stderr)
        print_list()  # which 1.5.0 reads
    elif words[1] == "add":  # which 2.0.0 calls
        state["environment"] = words[3]
        change_secret(words[2], given)
    elif "POST" in words:
        variable = json.loads(given)
        (state["environment"],) = variable["target"]
        change_secret(variable["key"], variable["value"])
    elif "--method" in words:
        change_secret(name, json.loads(given)["value"] if given else None)
    elif name == "env":
        print_list()
    else:
        print(json.dumps({"id": name, "name": name, "accountId": "team_acme"}))


def change_secret(name, value):
    fault = faults.get(name)
    if fault == "deny":
        sys.exit(f"\x1b[31mdenied:\x1b[0m {value}")
    if fault in ("SIGTERM", "SIGINT", "SIGKILL"):
        os.kill(os.getppid(), getattr(signal, fault))
        os._exit(1) if fault == "SIGKILL" else signal.pause()  # the test goes on, so the state must not be written
    if fault == "hang":
        Path(path).with_suffix(".hung").touch()
        signal.pause()
    if fault == "flood":
        sys.exit(value)
    if fault != "ignore":
        state["time"] += 1
        secrets.pop(name, None)
        if value is not None:
            secrets[name] = {"value": value, "time": state["time"]}
    if fault == "late":
        sys.exit("the connection was reset")
    if fault == "unlisted":
        faults["list"] = "the connection was reset"
    if fault == "warn":
        print(f"Warning: weak value {value}", file=sys.stderr)


try:
    given = sys.stdin.buffer.read().decode()
    if words in (["--version"], ["version"]):
        print(faults.get("version", "999.0.0"))
    elif program == "fly":
        run_fly(given)
    elif program == "gh" and words[0] == "repo":  # fw passes on the repository of --repo or GH_REPO
        repository = "/".join((words[-1] if "--" in words else "acme/shop").split("/")[-2:])
        print(json.dumps({"id": repository.lower(), "url": f"https://github.com/{repository}"}))
    elif program == "vercel":
        call_vercel(given)
    elif program == "deploy":
        change_secret(words[0], given)
    elif words[1] in ("list", "ls"):
        print_list()
    elif words[1] == "bulk":
        for item in json.loads(given).items():
            change_secret(*item)
    else:
        change_secret(words[2], given if words[1] in ("set", "add") else None)
finally:
    Path(path).write_text(json.dumps(state))
