"""This store's commands in docs/stores/others.md, typed as they stand there."""

import re
from pathlib import Path

from harness.command_line import CommandLine, replay_guide
from harness.pages.journey import parts
from harness.servers.kube_apiserver import MARKS, Namespace

pytestmark = MARKS

PAGE = Path(__file__).parents[3] / "docs/stores/others.md"


def test_documented_commands_work(cluster: Namespace, command: CommandLine) -> None:
    blocks = re.findall(r"^```console\n(.*?)^```", parts(PAGE)["Kubernetes Secrets"], re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
