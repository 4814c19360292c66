"""A hosting service's CLI, for `fw push command`."""

import sys
from pathlib import Path

Path(f"{sys.argv[1]}.pushed").write_bytes(sys.stdin.buffer.read())
