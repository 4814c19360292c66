"""One store for every tool: a home folder with all their files in plain text, without any of it, and as it was."""

from pathlib import Path

import pytest

from factorywager.model.credential_request import INTEGRATION_TOOLS

from .conftest import Helpers
from .home import Home
from .integrating import installed, texts_of
from .programs import Place


@pytest.mark.long
def test_all_integrated_tools_log_in_from_one_store_and_undo_restores_their_files(
    helpers: Helpers, tmp_path: Path
) -> None:
    installed(helpers)
    place = Place(helpers, Path(helpers.env["HOME"]))
    home = Home(place, tmp_path / "servers")
    try:
        before = texts_of(place)
        files = [str(path) for path in home.files]
        helpers.command.fw("migrate --replace --secrets --json", *files)
        for name, value in home.typed.items():
            helpers.set(name, value)
        for tool in INTEGRATION_TOOLS:
            place.fw("integrate", tool)
        listed = place.fw("integrate --list --json").json()
        assert {each["tool"] for each in listed if each["integrated"] and each["startable"]} == {*INTEGRATION_TOOLS}
        assert len(home.uses) >= 15
        for tool, use in home.uses.items():
            said = use.call()
            assert use.shows in said, f"{tool}: {said}"
        helpers.command.fw("scan", str(place.home), "--json")
        for tool in INTEGRATION_TOOLS:
            place.fw("integrate", tool, "--undo")
        # the store still has them, and so it is seen that a scan finds each
        helpers.command.fw("scan", str(place.home), status=20)
        helpers.command.fw("migrate --undo", *files)
        assert {path: path.read_bytes() for path in before} == before
    finally:
        home.close()
