"""One call guards everything that logging and Python itself write, whatever is configured afterwards."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.external

PROGRAM = """
import asyncio, gc, logging, logging.config, multiprocessing, sys, threading, traceback, warnings
from factorywager.contrib.logging import guard

TOKEN = "made-up-" + "token-0815xyz"
if sys.argv[1] == "guarded":
    guard({"API_TOKEN": TOKEN})
    guard({"OTHER": "another-" + "value"})

logging.getLogger("a").warning("the last resort writes %s", TOKEN)
logging.config.dictConfig({
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["console"]},
})
logging.getLogger("a").warning("a later handler writes %s and %s", TOKEN, "another-" + "value")
warnings.warn("a warning with " + TOKEN)
logging.captureWarnings(True)
warnings.warn("a captured warning with " + TOKEN)


def fail():
    raise ValueError(TOKEN)


thread = threading.Thread(target=fail, name="of " + TOKEN)
thread.start()
thread.join()


class Ended:
    def __del__(self):
        fail()


Ended()


async def main():
    task = asyncio.create_task(asyncio.to_thread(fail))
    await asyncio.wait([task])


asyncio.run(main())
child = multiprocessing.get_context("fork").Process(target=fail)
child.start()
child.join()
try:
    fail()
except ValueError:
    traceback.print_exc(limit=1, file=sys.stderr)
gc.collect()
fail()
"""


@pytest.fixture
def written(tmp_path: Path) -> list[str]:
    """What the program writes without and with the guard, but for addresses of objects."""
    program = tmp_path / "program.py"
    program.write_text(PROGRAM)
    found = []
    for argument in ("plain", "guarded"):
        ended = subprocess.run([sys.executable, program, argument], capture_output=True, text=True, timeout=60)
        assert ended.returncode == 1
        assert ended.stdout == ""
        found.append(re.sub("0x[0-9a-f]+", "0x", ended.stderr))
    return found


def test_guard_masks_every_secret_and_keeps_the_other_output(written: list[str]) -> None:
    plain, guarded = written
    assert plain.count("made-up-token-0815xyz") == 12
    masked = plain.replace("made-up-token-0815xyz", "[masked:API_TOKEN]").replace("another-value", "[masked:OTHER]")
    assert guarded == masked
