"""What a `User` runs besides `fw`, in the same place and environment: ``python -m model.inside JOB ARGUMENTS``."""

import os
import sys


def execute(*words):
    os.execvp(words[0], words)


def create_key(pinentry):
    """Create the key of protected secrets in the default store, with a passphrase that is cheap to check."""
    from factorywager.flow.blocking import run
    from factorywager.operations import Operations
    from factorywager.stores.registry import open_store
    from harness import protection

    operations = Operations(open_store())
    protection.create_key(run(operations.serving(operations.terms())), pinentry)


def show_ui():
    """Print the first screen of `fw ui`."""
    from factorywager.addons.ui.app import OverviewApp
    from factorywager.addons.ui.commands.ui import Options
    from harness.screen import driven, text_of

    app, shown = OverviewApp(Options()), []

    async def look(_):
        shown.append(text_of(app))

    driven(app, look, size=(120, 40))
    print(*shown)


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
