"""Record the last release's documented examples with their results.

    PYTHONPATH=src:tests python -m released.documented.recording PROGRAM

PROGRAM is the released ``factorywager``, with that release's ``python`` beside it.
"""

import json
import sys
import tempfile
from pathlib import Path
from typing import Final

from released.place import machine
from released.releases import LAST, RECORDING

from .sandbox import Sandbox
from .scripts import build_scripts

OUTSIDE, INSIDE = PLACES = ("outside a project", "inside a project")
EXAMPLES: Final = RECORDING / "documented.json"


def record_examples(programs: Path, work: Path) -> None:
    """Run each script in both places. The results inside a project are saved only if they differ."""
    library = machine(work)
    scripts, excluded = build_scripts(LAST)
    recorded = {}
    for name, steps in scripts.items():
        script = recorded[name] = {"steps": steps}
        for place in PLACES:
            sandbox = Sandbox(Path(tempfile.mkdtemp(dir=work)), programs, library, project=place == INSIDE)
            script[place] = sandbox.run_script(steps)
        if script[INSIDE] == script[OUTSIDE]:
            del script[INSIDE]

    text = json.dumps({"scripts": recorded, "excluded": excluded}, indent=0, ensure_ascii=False)
    EXAMPLES.write_text(f"{text}\n", encoding="utf-8")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        record_examples(Path(sys.argv[1]).parent, Path(directory))
