"""A row needs only its own packages."""

import pytest

from .packages import Needs, find_needs, select_requirements
from .rows import ROWS

ENTRIES = {
    "app": "app==1 \\\n    --hash=sha256:a\n    # via -r requirements/frameworks.in\n",
    "base": "base==2 \\\n    --hash=sha256:b\n    # via helper\n",
    "helper": "helper==3 ; sys_platform == 'linux' \\\n    --hash=sha256:c\n    # via\n    #   app\n    #   other\n",
    "other": "other==4 \\\n    --hash=sha256:d\n    # via -r requirements/frameworks.in\n",
}


@pytest.mark.parametrize(
    ("name", "needs"),
    [
        ("node:dotenv-safe", Needs(node=("dotenv-safe",))),
        ("node:@sveltejs/kit", Needs(node=("@sveltejs/kit", "vite"))),
        ("python:honcho", Needs(python=("honcho",))),
        ("deno", Needs(programs=("deno",))),
        ("node:dotenv", Needs()),
    ],
)
def test_a_row_needs_the_packages_that_it_names(name, needs):
    assert find_needs(ROWS[name]) == needs


def test_a_python_package_brings_its_locked_dependencies_and_no_others():
    selected = select_requirements("".join(ENTRIES.values()), ["app"])
    assert selected == ENTRIES["app"] + ENTRIES["base"] + ENTRIES["helper"]
