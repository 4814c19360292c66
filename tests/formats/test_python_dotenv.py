"""Loading python-dotenv's parsers alone does not disturb a program's own use of the package."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.external

OURS = "from factorywager.formats.dotenv import read_values; print(read_values(b'A=1\\nB=${A}', '.env', {})['B'])"
THEIRS = "import dotenv, io; dotenv.parser.Binding; print(dotenv.dotenv_values(stream=io.StringIO('A=2'))['A'])"


@pytest.mark.parametrize(("code", "printed"), [(f"{OURS}; {THEIRS}", "1 2"), (f"{THEIRS}; {OURS}", "2 1")])
def test_a_program_imports_python_dotenv_before_or_after_a_file_is_read(code, printed):
    assert subprocess.check_output([sys.executable, "-c", code], text=True, timeout=60).split() == printed.split()
