"""A home for `integrate`: our programs on the path, and each tool's file at a place of its own."""

import os
from pathlib import Path

from .conftest import Helpers
from .programs import Place

_FUNCTIONS = {
    "git-credential-factorywager": "git",
    "docker-credential-factorywager": "docker",
    "cargo-credential-factorywager": "cargo",
    "terraform-credentials-factorywager": "terraform",
    "factorywager-client": "ansible",
    "factorywager-keyring": "keyring",
    "factorywager-askpass": "askpass",
    "factorywager-bazel": "bazel",
}


_OF_TOOLS = (
    *("ANSIBLE_", "AWS_", "CARGO_HOME", "CLOUDSDK_", "DOCKER_", "GH_", "GIT_", "GOOGLE_", "KUBE", "NPM_CONFIG_"),
    *("PG", "PIP_", "REGISTRY_AUTH_FILE", "TF_", "UV_"),
)


def installed(helpers: Helpers) -> None:
    """Put our programs on the path, as an installer does."""
    for program, function in _FUNCTIONS.items():
        helpers.install(program, function)
    helpers.install("factorywager", "program")
    # what is installed beside this Python has a `keyring` too
    directories = helpers.env["PATH"].split(":")
    helpers.env["PATH"] = ":".join(each for each in directories if not Path(each, "keyring").exists())
    for name in [each for each in helpers.env if each.upper().startswith(_OF_TOOLS)]:
        del helpers.env[name]  # they would win over the files
    helpers.env["GIT_CONFIG_SYSTEM"] = os.devnull  # this machine's may set helpers


def prepared(helpers: Helpers, tmp_path: Path) -> Place:
    """Our programs on the path, and a file for each tool in a directory of the test's own."""
    installed(helpers)
    (tmp_path / "work").mkdir()
    home = tmp_path / "work"
    for name, path in {
        "GIT_CONFIG_GLOBAL": "gitconfig",
        "DOCKER_CONFIG": "docker",
        "AWS_CONFIG_FILE": "aws/config",
        "AWS_SHARED_CREDENTIALS_FILE": "aws/credentials",
        "CARGO_HOME": "cargo",
        "TF_CLI_CONFIG_FILE": "terraformrc",
        "KUBECONFIG": "kubeconfig",
        "ANSIBLE_CONFIG": "ansible.cfg",
        "NPM_CONFIG_USERCONFIG": "npmrc",
        "PIP_CONFIG_FILE": "pip.conf",
        "UV_CONFIG_FILE": "uv.toml",
        "GOOGLE_APPLICATION_CREDENTIALS": "google.json",
    }.items():
        helpers.env[name] = str(home / path)
    return Place(helpers, home)


def texts_of(place: Place) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in place.home.rglob("*") if path.is_file()}
