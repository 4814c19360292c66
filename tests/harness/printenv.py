"""`printenv` and `env -0`, which Windows lacks."""

import sys
from typing import Final

_CODE: Final = """
import os, sys
end = bytes([0 if "-0" in sys.argv else 10])
names = [name for name in sys.argv[1:] if name != "-0"]
values = [os.environ[name] for name in names if name in os.environ]
lines = values if names else map("=".join, os.environ.items())
sys.stdout.buffer.writelines(line.encode() + end for line in lines)
sys.exit(len(values) < len(names))
"""
PRINTENV: Final = (sys.executable, "-ISc", _CODE) if sys.platform == "win32" else ("printenv",)
ENV: Final = PRINTENV if sys.platform == "win32" else ("env",)
