"""A dotenv file is UTF-8, also in a locale that is not."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.printenv import ENV

from .workshop import SECRET, read, write

pytestmark = [pytest.mark.external, pytest.mark.linux("a locale that selects the encoding of variables")]

ASCII = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}


@pytest.mark.long
@pytest.mark.smoke
def test_import_run_load_and_undo_keep_text_that_the_locale_cannot_encode(command: CommandLine) -> None:
    dotenv = f"APP_NAME=Zoë\nAPI_TOKEN=ë{SECRET}\nDATABASE_URL=postgres://app:{SECRET}@db/${{APP_NAME}}\n"
    write(command, {".env": dotenv, "app.py": "from dotenv import load_dotenv\nload_dotenv()\n"})
    command.env.update(ASCII)
    command.fw("import")

    expected = {"APP_NAME=Zoë", f"API_TOKEN=ë{SECRET}", f"DATABASE_URL=postgres://app:{SECRET}@db/Zoë"}
    assert expected <= set(command.fw("run --", *ENV).out.decode().splitlines())
    assert command.fw("get APP_NAME").out.strip() == "Zoë".encode()
    code = "import factorywager, os; factorywager.load(); os.write(1, os.environb[b'APP_NAME'])"
    assert command.fw("run --no-project --", sys.executable, "-c", code).out == "Zoë".encode()

    command.fw("import --undo")
    assert read(command, ".env") == dotenv
