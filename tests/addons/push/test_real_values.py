"""What reaches a host through the real gh, vercel and wrangler, each of which changes some values and exits with 0."""

import base64
import json
from pathlib import Path

import pytest

from harness.deployment import HOSTS, Deployment

pytestmark = pytest.mark.long

MARK = "Zq7Lw2Xv9Tb4"  # is in every value, and no quoting changes it
VALUES = {
    "PLAIN": MARK,
    "HASH": f"#{MARK}#1 #2",
    "QUOTES": f'{MARK} \'one "two" `three`',
    "QUOTED": f'"{MARK}"',
    "DOLLAR": f"$2b$12${MARK} $HOME ${{USER}}",
    "BACKSLASH": f"{MARK}\\n\\\\t\\",
    "JSON": json.dumps({"private_key": f"-----BEGIN KEY-----\n{MARK}#\n", "version": 2}),
    "LINES": f"{MARK}\n\n# second\nthird",
    "PEM": f"-----BEGIN EXAMPLE KEY-----\n{MARK}\n-----END EXAMPLE KEY-----\n",
    "CRLF": f"{MARK}\r\nsecond",
    "NEWLINE": f"{MARK}\n",
    "SPACES": f"  {MARK}\t ",
    "UNICODE": f"größe-{MARK}-鍵-🔐",
    "EMPTY": "",
    "LARGE": MARK.ljust(40_000, "l"),
    "HUGE": MARK.ljust(70_000, "h"),
}
# What each plan rejects, and a word of its reason.
REJECTED = {
    "github": {"HUGE": "at most"},
    "vercel": {"HUGE": "at most"},
    "cloudflare": {"LARGE": "at most", "HUGE": "at most"},
}


# Vercel's CLI starts once for each value. In CI, test_calls.py has its limits.
@pytest.mark.parametrize(
    "host", [pytest.param(host, marks=() if host == "vercel" else pytest.mark.smoke) for host in HOSTS]
)
def test_values_arrive_unchanged_or_are_rejected(tmp_path: Path, host: str) -> None:
    with Deployment(tmp_path, host) as machine:
        # A store holds no empty value, but a field of a stored document can be one.
        stored = {name: value for name, value in VALUES.items() if value} | {"EMPTY": '{"password": ""}'}
        machine.create_project(stored, 'field = "/password"\n')
        command_lines: set[bytes] = set()
        files: set[tuple[Path, bytes]] = set()

        def record_machine() -> None:
            command_lines.update(machine.read_command_lines())
            files.update(machine.read_user_files().items())

        machine.host.after_write = record_machine  # while the CLI runs, so that a temporary file would still exist
        env = {"WRANGLER_LOG_SANITIZE": "false"}  # would log each request
        done = machine.push("--yes --json", env=env, status=22)
        record_machine()

    (target,) = done.json()["targets"]
    reasons = {row["name"]: row["detail"] for row in target["secrets"] if row["reason"] == "unsupported"}
    assert reasons.keys() == REJECTED[host].keys()
    assert all(word in reasons[name] for name, word in REJECTED[host].items()), reasons
    expected = {name: value for name, value in VALUES.items() if name not in reasons}
    assert machine.host.values == expected
    assert sorted(machine.host.written) == sorted(expected)
    assert {row["name"] for row in target["secrets"] if row["done"]} == expected.keys()

    write = {"github": b"\0secret\0set\0", "vercel": b"\0--method\0POST\0", "cloudflare": b"\0secret\0bulk\0"}[host]
    assert any(write in line for line in command_lines)
    assert machine.login in dict(files)
    places = [*files, *((line, line) for line in command_lines), ("output", done.out + done.err.encode())]
    forms = (MARK.encode(), base64.b64encode(MARK.encode()))
    assert [place for place, content in places if any(form in content for form in forms)] == []


def test_gh_keeps_a_final_newline_after_any_character(tmp_path: Path) -> None:
    """These values go through gh's dotenv parser, since its plain input loses the newline."""
    endings = ["\\", "\\\\", "\\n", '"', '\\"', "'", "$", "\\$HOME", "${HOME}", " #", " ", "\r", "\n", "é", "\u2028"]
    values = {f"KEY_{at}": f"a{ending}\n" for at, ending in enumerate(endings)}
    values |= {"ONLY": "\n", "RETURN": "a\r", "QUOTED": '"a"\n', "INJECTED": 'a"\nOTHER="b\n', "CRLF": "a\r\nb\r\n"}
    with Deployment(tmp_path, "github") as machine:
        machine.create_project(values)
        machine.push("--yes")
    assert machine.host.values == values


@pytest.mark.parametrize(("host", "size"), [("github", 48 * 1024), ("vercel", 64 * 1024), ("cloudflare", 5 * 1024)])
def test_the_largest_allowed_value_arrives_whole(tmp_path: Path, host: str, size: int) -> None:
    largest = "é" * (size // 2)  # the limits count bytes
    with Deployment(tmp_path, host) as machine:
        machine.create_project({"LARGEST": largest, "LARGER": f"{largest}!"})
        machine.push("--yes", status=22)
    assert machine.host.values == {"LARGEST": largest}
