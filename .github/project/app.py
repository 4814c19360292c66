import os
import sys

sys.stdout.write(f"app.py has {os.environ.get('SESSION_SECRET')}\n")
