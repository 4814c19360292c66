"""A mock of ``pwsh.exe`` for .github/journey.py under Wine, where PowerShell does not run.

It takes ``NODE_OPTIONS`` from the code that the real hook would evaluate, and lets cmd.exe run the line.
"""

import os
import re
import subprocess
import sys

if __name__ == "__main__":
    *_, line, _ = sys.argv[-1].split("; ")
    os.environ["FACTORYWAGER_POWERSHELL"] = str(os.getpid())
    code = subprocess.check_output("factorywager hook powershell --update", text=True)
    if option := re.search(r"^\$env:NODE_OPTIONS = '(.*)' \+ ", code, re.M):
        os.environ["NODE_OPTIONS"] = option[1]
    sys.exit(subprocess.call(line.replace("'", '"'), shell=True))
