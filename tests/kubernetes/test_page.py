"""The commands of docs/stores/kubernetes.md, typed as they stand there."""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.kubernetes.store import KubernetesStore
from harness.command_line import CommandLine, replay_guide

PAGE = Path(__file__).parents[2] / "docs/stores/kubernetes.md"


@pytest.mark.long
def test_the_page_s_commands(store: KubernetesStore, command: CommandLine) -> None:
    command.env["KUBECONFIG"] = os.environ["KUBECONFIG"]
    blocks = re.findall(r"^```console\n(.*?)^```", PAGE.read_text(), re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
