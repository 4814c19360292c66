"""``python probe.py LOADER NAME...`` loads the current folder's dotenv files as an app would, and prints variables."""

import json
import os
import sys

loader, *names = sys.argv[1:]
read = os.environ.get
if loader in ("load", "override"):
    import dotenv

    dotenv.load_dotenv(".env", override=loader == "override")
elif loader == "layers":
    import dotenv

    for path in (f".env.{os.environ['APP_ENV']}", ".env.local", ".env"):
        dotenv.load_dotenv(path)
elif loader == "values":
    import dotenv

    read = dotenv.dotenv_values(".env").get
elif loader == "pydantic":
    import pydantic
    import pydantic_settings

    class Base(pydantic_settings.BaseSettings, extra="ignore"):
        pass

    fields = dict.fromkeys(names, (str | None, None))
    model = pydantic.create_model("Settings", __base__=Base, **fields)
    read = model(_env_file=(".env", ".env.local"), _case_sensitive=True).model_dump().get
elif loader == "django":
    import environ

    environ.Env.read_env(".env")
elif loader == "decouple":
    import functools

    import decouple

    read = functools.partial(decouple.AutoConfig("."), default=None)
elif loader == "starlette":
    import functools

    import starlette.config

    read = functools.partial(starlette.config.Config(".env"), default=None)
print("\nPROBE:" + json.dumps({name: read(name) for name in names}))
