"""The ``--json`` output types of `completion` and `version`."""

from typing import Annotated, Literal, TypedDict

from factorywager.cli.schemas import Schema


class Completion(TypedDict):
    shell: Literal["bash", "zsh", "fish", "powershell"]
    script: str


class VersionInfo(TypedDict):
    version: str
    python: str
    platform: str
    commit: Annotated[str | None, Schema(description="the git commit of the build; null if unknown")]
    modified: Annotated[bool | None, Schema(description="whether the code differs from that commit; null if unknown")]
    native_client: Annotated[bool, Schema(description="whether `fw` is the compiled client, which can use the daemon")]
