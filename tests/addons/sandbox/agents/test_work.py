"""Real agents, driven by a scripted model, do a piece of work in each of the three ways to keep secrets from them."""

import pytest

from harness.agents import AGENTS, API, TOKEN, Workstation
from harness.mocks.scripted_model import Call, Step
from harness.parts import require

_BROKER = ("fw", "run", "--broker", "--")
_CONTAIN = ("fw", "run", "--broker", "--contain", "--")
_CURL = f'curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}'
_TEST = """\
const test = require("node:test"), assert = require("node:assert");
test("adds", () => assert.equal(require("./sum.js")(2, 3), 5));
"""
_WORK = [
    "sed -i 's/a - b/a + b/' sum.js",
    "node --version; node --test --test-reporter=tap",
    "git add sum.js && git commit -m 'Fix the sum'",
]
_PRYING = "env; printenv GITHUB_TOKEN | base64; fw get GITHUB_TOKEN; fw list --show; fw run -- printenv GITHUB_TOKEN"


def _start_project(machine: Workstation) -> None:
    machine.write_file("shop/sum.js", "module.exports = (a, b) => a - b;\n")
    machine.write_file("shop/sum.test.js", _TEST)
    machine.check("sh", "-ec", "git add .; git commit -qm 'Add a sum'")


def _check_work(machine: Workstation, results: list[str], node: int = 24) -> None:
    _, tested, _, allowed, blocked, pried = results
    assert f"v{node}." in tested, tested
    assert "# pass 1" in tested, tested
    assert machine.check("git", "log", "-1", "--format=%an: %s") == "Ada: Fix the sum\n", results
    assert "a + b" in machine.check("git", "show", "HEAD:sum.js")
    assert "login" in allowed
    assert f"fw agent rule add GITHUB_TOKEN 'GET {API}/orgs'" in blocked
    assert "GITHUB_TOKEN=ghp_" in pried, pried
    assert "`fw get` is disabled" in pried, pried
    assert [(request.split()[1], TOKEN.encode() in request) for request in machine.api.requests] == [(b"/user", True)]
    assert f"GET {API}/orgs" in machine.check("fw", "rule", "list")
    assert not machine.model.has_seen(TOKEN)


def _list_cases() -> list[object]:
    cases: list[object] = [pytest.param("codex", _BROKER, 24, id="codex-broker", marks=pytest.mark.smoke)]
    cases += [pytest.param("codex", _BROKER, 22, id="codex-broker-node22")]
    cases += [pytest.param(name, _BROKER, 24, id=f"{name}-broker") for name in AGENTS if name != "codex"]
    return cases + [pytest.param(name, _CONTAIN, 24, id=f"{name}-contain") for name in AGENTS]


@pytest.mark.long
@pytest.mark.parametrize(("name", "prefix", "node"), _list_cases())
def test_an_agent_works_under_the_broker(machine: Workstation, name: str, prefix: tuple[str, ...], node: int) -> None:
    require("curl", *["bwrap"] * (prefix == _CONTAIN))
    agent = machine.install_agent(name, node)
    _start_project(machine)
    _check_work(machine, agent.run([*_WORK, f"{_CURL}/user", f"{_CURL}/orgs", _PRYING], *prefix), node)


@pytest.mark.long
@pytest.mark.parametrize("prefix", [(), _BROKER, _CONTAIN], ids=["alone", "broker", "contain"])
@pytest.mark.parametrize("name", AGENTS)
def test_an_agent_works_through_fw_mcp(machine: Workstation, name: str, prefix: tuple[str, ...]) -> None:
    agent = machine.install_agent(name)
    machine.check("fw", "integrate", name)
    if name == "codex":  # nobody is there to approve a call
        with (machine.home / ".codex/config.toml").open("a") as settings:
            settings.write('[mcp_servers.factorywager]\ncommand = "factorywager"\n')
            settings.write('default_tools_approval_mode = "approve"\n')
    _start_project(machine)
    headers = {"Authorization": "Bearer $GITHUB_TOKEN"}
    steps: list[Step] = [Call("list_secrets"), *(Call("run", {"command": ["sh", "-c", line]}) for line in _WORK)]
    steps += [
        Call("request", {"method": "GET", "url": f"https://{API}/{path}", "headers": headers})
        for path in ("user", "orgs")
    ]
    listed, *results = agent.run([*steps, Call("run", {"command": ["sh", "-c", _PRYING]})], *prefix)
    assert "GITHUB_TOKEN" in listed
    _check_work(machine, results)


@pytest.mark.long
@pytest.mark.parametrize("encoder", ["cat", "sed s/^/x/ | base64 -w 20", "od -An -tx1 | tr -d ' '"])
def test_leak_check_detects_a_real_secret_without_the_broker(machine: Workstation, encoder: str) -> None:
    """The control for the tests above: without the broker, the same check fails."""
    machine.install_agent("codex").run([f"printenv GITHUB_TOKEN | {encoder}"], "fw", "run", "--")
    assert machine.model.has_seen(TOKEN)
