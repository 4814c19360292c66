"""`fw agent rule remove` takes effect for a curl that is running already."""

import os
import shlex
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.brokered import API, BrokerProject
from harness.parts import require
from harness.process import eventually

pytestmark = [pytest.mark.long, pytest.mark.smoke, pytest.mark.linux("/proc")]

_REQUEST = (
    f'-s -o /dev/null -w "%{{http_code}}:%{{num_connects}} " -H "Authorization: $GITHUB_TOKEN" https://{API}/user'
)
_REMOVE = ("agent", "rule", "remove", "GITHUB_TOKEN", f"GET {API}/user")


def _remove_meanwhile(shop: BrokerProject, script: str, *options: str) -> list[bytes]:
    """Remove the rule once the script has written to `ready`, and then let it open the named pipe `gate`."""
    require("curl")
    gate, ready = shop.directory / "gate", shop.directory / "ready"
    os.mkfifo(gate)
    ready.touch()
    with ThreadPoolExecutor(1) as worker:
        run = worker.submit(shop.behind, "sh", "-c", script, options=options)
        eventually(ready.read_bytes, "the script waits")
        try:
            removal = shop.shell(shlex.join(["fw", *_REMOVE]))
        finally:  # or the script would go on waiting
            with gate.open("r+b", buffering=0):
                done = run.result()
    assert "warning" not in removal.err
    return done.out.split()


def test_rule_removal_blocks_the_next_request_on_an_open_connection(shop: BrokerProject) -> None:
    # Between its two requests, curl copies a local file into the pipe.
    script = f'curl -D ready {_REQUEST} --next -s -o gate "file://$PWD/ready" --next {_REQUEST}'
    assert _remove_meanwhile(shop, script) == [b"200:1", b"403:0"]
    assert len(shop.services.seen) == 1


def test_rule_removal_applies_before_a_sandboxs_first_request(shop: BrokerProject) -> None:
    require("bwrap")
    assert _remove_meanwhile(shop, f"echo > ready; echo > gate; curl {_REQUEST}", "--contain") == [b"403:1"]


def test_rule_remove_in_an_untrusted_project_warns_that_a_running_agent_keeps_the_rule(shop: BrokerProject) -> None:
    with (shop.directory / "factorywager.toml").open("a") as manifest:
        manifest.write("[secrets.PULLED]\n")
    assert "warning: a running agent keeps the rule" in shop.fw(*_REMOVE).err
