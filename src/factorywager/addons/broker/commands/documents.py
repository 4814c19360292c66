"""The documents of the `rule` commands."""

from typing import Annotated, TypedDict

from factorywager.cli.schemas import DryRun, Schema, Timestamp


class RuleAdded(TypedDict):
    name: Annotated[str, Schema(description="the variable; empty for --host")]
    request: Annotated[str, Schema(description="the rule, or the host")]
    path: Annotated[str, Schema(description="file that contains the rule")]
    added: Annotated[bool, Schema(description="false if the rule already existed, or in a dry run")]
    allowed: Annotated[bool, Schema(description="whether the rule is in effect, which requires `fw allow`")]
    dry_run: DryRun


class RuleRemoved(TypedDict):
    name: Annotated[str, Schema(description="the variable; empty for --host")]
    request: Annotated[str, Schema(description="the rule, or the host")]
    path: Annotated[str, Schema(description="file that contained the rule")]
    removed: Annotated[bool, Schema(description="false in a dry run")]
    allowed: Annotated[bool, Schema(description="whether the other rules are in effect, which requires `fw allow`")]
    dry_run: DryRun


class RuleShown(TypedDict):
    """A rule, or a request that no rule allows."""

    name: str
    request: str
    rule: Annotated[
        bool, Schema(description="true for a rule in the manifest, false for a request that matches no rule")
    ]
    used: Annotated[int, Schema(description="number of requests that were sent with the secret")]
    refused: int
    last: Annotated[Timestamp | None, Schema(description="time of the most recent request")]


class HostShown(TypedDict):
    """An entry of `hosts`, or a blocked host."""

    host: Annotated[str, Schema(description="`*` replaces a part of a blocked name that may be a secret")]
    listed: Annotated[bool, Schema(description="true for an entry of `hosts`, false for a blocked host")]
    blocked: Annotated[int, Schema(description="number of connections that were blocked")]
    last: Annotated[Timestamp | None, Schema(description="time of the most recent blocked connection")]
    command: Annotated[str | None, Schema(description="command that allows a blocked host")]


class RulesListed(TypedDict):
    allowed: Annotated[bool, Schema(description="whether the rules are in effect, which requires `fw allow`")]
    rules: list[RuleShown]
    hosts: list[HostShown]
    untrusted: Annotated[
        list[str], Schema(description="hosts for which a client rejected the broker's certificate in the last day")
    ]
