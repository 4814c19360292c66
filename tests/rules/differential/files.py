"""Dotenv files as people have them, and the edits that they make in an editor."""

import re

SAMPLES = {
    "DB_PASSWORD": "supersecret",
    "API_TOKEN": "changeme",
    "STRIPE_KEY": "your-stripe-key-here",
    "SESSION_SECRET": "",
    "OPENAI_API_KEY": "",
    "MAIL_PASSWORD": "",
}
NEW_KEYS = ("SENTRY_TOKEN", "SLACK_TOKEN", "WEBHOOK_SECRET", "MAPS_API_KEY", "SEARCH_API_KEY", "CACHE_PASSWORD")
KEYS = (*SAMPLES, *NEW_KEYS)
SETTINGS = ("PORT", "LOG_LEVEL", "API_HOST")
BUILT_FROM = {"DATABASE_URL": "DB_PASSWORD", "API_URL": "API_HOST"}
NAMES = (*KEYS, *SETTINGS, *BUILT_FROM)

_EXAMPLE = """\
# Copy this file to .env and fill in your keys.
PORT=3000
LOG_LEVEL=debug # or info
API_HOST=localhost
API_URL=http://${{API_HOST}}/v1

# Database
DB_PASSWORD={DB_PASSWORD}
DATABASE_URL=postgres://app:${{DB_PASSWORD}}@localhost/shop

API_TOKEN={API_TOKEN}
STRIPE_KEY={STRIPE_KEY}
SESSION_SECRET={SESSION_SECRET}

# Optional
OPENAI_API_KEY={OPENAI_API_KEY}
MAIL_PASSWORD={MAIL_PASSWORD}
"""
_PRODUCTION = """\
LOG_LEVEL=warning # keep the log small
API_HOST=api.shop.example.com
API_URL=https://${API_HOST}/v2
DB_PASSWORD=
DATABASE_URL=postgres://app:${DB_PASSWORD}@db.example.com/shop
"""


def build_example(app, values):
    return _suit_loader(app, _EXAMPLE.format(**SAMPLES | values))


def build_production(app, values):
    text = _suit_loader(app, _PRODUCTION)
    if app.is_container:  # Compose would build these from the values of .env, so people write them out
        text = text.replace("${API_HOST}", "api.shop.example.com").replace("${DB_PASSWORD}", values["DB_PASSWORD"])
    for name, value in values.items():
        text = assign(text, name, value)
    return text


def _suit_loader(app, text):
    return text if app.expands else re.sub(r"(?m)^.*\$\{.*\n", "", text)


def read_values(text):
    """The text after each variable's last equals sign."""
    return dict(re.findall(r"(?m)^(\w+)=(.*)$", text))


def has_line(text, name):
    return re.search(_match_line(name), text) is not None


def assign(text, name, value):
    """Write the value over the variable's line, even one that is a comment, or add a line."""
    if has_line(text, name):
        return re.sub(_match_line(name), f"{name}={value}\n", text)
    return f"{text}{name}={value}\n"


def remove(text, name):
    return re.sub(_match_line(name), "", text)


def remove_line(text, number):
    lines = text.splitlines(keepends=True)
    del lines[number - 1]
    return "".join(lines)


def rename(text, name, new_name):
    return re.sub(rf"(?m)^{name}=", f"{new_name}=", text)


def switch_off(text, name):
    return re.sub(_match_line(name), r"# \g<0>", text)


def switch_on(text, name):
    return re.sub(rf"(?m)^# ((# )*{name}=)", r"\1", text)


def is_switched_off(text, name):
    """For a plaintext file."""
    return has_line(text, name) and name not in read_values(text)


def has_only_comments(text, name):
    """Whether the variable has only the person's own comments, such as ``# NAME=``, in the file that `fw` manages."""
    return is_switched_off(text, name) and not re.search(rf"(?m)^(# )*{name}=.*(fw://|FW_)", text)


def _match_line(name):
    return rf"(?m)^(# )*{name}=.*\n"
