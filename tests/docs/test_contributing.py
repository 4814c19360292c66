"""The example of a test in CONTRIBUTING.md."""

import re
from pathlib import Path

PAGE = Path(__file__).parents[2] / "CONTRIBUTING.md"


def test_the_example_test_passes_as_printed(command):
    ((source, name),) = re.findall(r"```python\n(def (test_\w+).*?)```", PAGE.read_text("utf-8"), re.S)
    definitions = {}
    exec(compile(source, PAGE.name, "exec"), definitions)
    definitions[name](command)
