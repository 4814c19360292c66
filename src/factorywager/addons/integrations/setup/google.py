"""Google: an external account whose token comes from our program, in the place of a file, a URL or another program.

google-auth asks no program for a service account's key, nor for what ``gcloud auth application-default login`` writes.
"""

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.flow import Flow
from factorywager.model.credential_request import format_credential_name

from .change import (
    Exists,
    LoginCall,
    ToolChange,
    ToolLogin,
    format_json_like,
    parse_json_object,
    setting_conflict_error,
)
from .logins import StoredLogins
from .windows import use_slashes

PROGRAM: Final = "factorywager"
SETTING: Final = re.compile(r"factorywager[^\n]* helper google")

_FORMER: Final = "factorywager_former_source"  # for the undo; Google's libraries ignore keys that they do not know
_TIMEOUT_MS: Final = 30_000  # milliseconds; google-auth allows from 5 to 120 seconds
_ADVICE: Final = "Set GOOGLE_EXTERNAL_ACCOUNT_ALLOW_EXECUTABLES=1, or google-auth will not run the credential helper."


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """The file of the application default credentials."""
    directory = environment.get("APPDATA") or f"{home}/.config"  # google-auth, _cloud_sdk.py
    config_dir = environment.get("CLOUDSDK_CONFIG") or f"{directory}/gcloud"
    return (environment.get("GOOGLE_APPLICATION_CREDENTIALS") or f"{config_dir}/application_default_credentials.json",)


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    if len(places) > 1:
        raise ArgumentValueError("an external account uses only one token", hint="specify a single name")
    if texts[0] is None:
        raise NotFoundError(
            f"file not found: {paths[0]}", hint="create it with `gcloud iam workload-identity-pools create-cred-config`"
        )

    document = parse_json_object(texts[0], paths[0])
    if document.get("type") != "external_account":
        error = setting_conflict_error(
            paths[0], f"google-auth does not support credential helpers for accounts of type {document.get('type')}"
        )
        error.hint = "declare the file with `as` in factorywager.toml, so that `fw run` passes it as an in-memory file"
        raise error

    name = places[0] if places else "default"
    command = f"{shlex.quote(use_slashes(program))} helper google {shlex.quote(name)}"
    source = {"executable": {"command": command, "timeout_millis": _TIMEOUT_MS}}
    if document.get("credential_source") == source:
        return ToolChange(texts)
    if "credential_source" in document and not SETTING.search(texts[0]):
        document[_FORMER] = document["credential_source"]
    document["credential_source"] = source
    return ToolChange(
        (format_json_like(document, texts[0]),), entry=format_credential_name("google", name), advice=_ADVICE
    )


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    yield from ()
    document = parse_json_object(texts[0], paths[0])
    original = parse_json_object(logins.originals.get(paths[0]), paths[0])
    if source := document.pop(_FORMER, None) or original.get("credential_source"):
        document["credential_source"] = source
    else:
        document.pop("credential_source", None)
        logins.omit("google:credential_source", "the former one is unknown; create the file again with gcloud")
    return (format_json_like(document, texts[0]),)


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    document = parse_json_object(texts[0], paths[0])
    variables = {  # google-auth, pluggable.py
        "GOOGLE_EXTERNAL_ACCOUNT_AUDIENCE": str(document.get("audience", "")),
        "GOOGLE_EXTERNAL_ACCOUNT_TOKEN_TYPE": str(document.get("subject_token_type", "")),
        "GOOGLE_EXTERNAL_ACCOUNT_INTERACTIVE": "0",
    }

    def check_output(output: str) -> bool:
        answer = json.loads(output)
        return bool((answer.get("id_token") or answer["saml_response"]) == login.value)

    command = document["credential_source"]["executable"]["command"]
    return (LoginCall(shlex.split(command), check_output, environment=variables),)
