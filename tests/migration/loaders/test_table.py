"""Each flag of each row in `LOADERS`, as the real loader shows it."""

from pathlib import Path

import pytest

from factorywager.project.dotenv.syntax.loaders import LOADERS, UNKNOWN
from harness.loaders import PROBES, build_environment

FILE = "REFERENCE=${FW_SET}\nUNSET=${FW_UNSET}\nDOLLAR=${FW_DOLLAR}\nBOTH=file\n"
CALLER = {"FW_SET": "value", "FW_DOLLAR": "a${FW_SET}\\$b", "BOTH": "caller", "OUTSIDE": "caller"}
NAMES = ("REFERENCE", "UNSET", "DOLLAR", "BOTH", "OUTSIDE", "LOCAL")


def test_every_loader_has_a_probe_except_the_listed_ones() -> None:
    unprobed = LOADERS.keys() - {probe.row for probe in PROBES.values()}
    frameworks = {name for name, row in LOADERS.items() if row.earlier_name}  # see tests/migration/frameworks
    assert unprobed == {"wrangler", "dotenvy", "docker-env-file", UNKNOWN, *frameworks}


@pytest.mark.long
@pytest.mark.parametrize("name", PROBES)
def test_each_loader_s_flags_match_the_real_loader_s_behavior(name: str, tmp_path: Path) -> None:
    probe = PROBES[name]
    row = LOADERS[probe.row]
    (tmp_path / ".env").write_text(FILE)
    (tmp_path / ".env.local").write_text("LOCAL=local\n")
    got = probe.read(tmp_path, NAMES, CALLER)
    expands, ignores_environment = got["REFERENCE"] == "value", got["OUTSIDE"] is None
    skips_local = bool(got["LOCAL"]) and not probe.read(tmp_path, NAMES, build_environment("test"))["LOCAL"]
    (tmp_path / ".env.development").write_text("LOCAL=mode\n")
    prefers_local = bool(row.modes) and probe.read(tmp_path, NAMES, build_environment())["LOCAL"] == "local"
    assert row == row._replace(
        expands=expands,
        ignores_environment=ignores_environment,
        overrides=got["BOTH"] == "file" and not ignores_environment,
        keeps_unset=expands and got["UNSET"] == "${FW_UNSET}",
        skips_local=skips_local,
        prefers_local=prefers_local,
        reexpands=expands and got["DOLLAR"] != CALLER["FW_DOLLAR"],
    )
