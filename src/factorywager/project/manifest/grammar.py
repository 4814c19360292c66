"""The tables and keys of a manifest.  Checks, the JSON schema and the reference are made from these tables."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, Literal, TypeAlias

from ...model.named_tuple import NamedTuple
from .compiled import DELIVERIES

Shape: TypeAlias = Literal[
    "text",
    "texts",  # a list
    "integer",
    "boolean",
    "name",  # a text that can be an environment variable
    "span",  # `90d`
    "date",  # `2027-01-31`
    "mode",  # `0400`
    "pattern",  # a regular expression
    "type",  # see `kinds.registry`
    "chain",  # sources' names, or tables of `LINK`
    "required",  # a boolean, or the profiles in which it is
    "requests",  # see `requests.parse`
    "hosts",  # see `requests.parse_host`
    "table",
    "any",
]


class ManifestKey(NamedTuple):
    """One key of a table.

    Attributes:
        shape: the form of its value.
        summary: one clause, for the reference and for editors.
        choices: the only texts allowed; any if empty.
        table: the keys of its value, which is a table.
        each: whether its value is a table of such tables, by any name.
        is_open: whether its value may have further keys.
    """

    shape: Shape
    summary: str
    choices: Sequence[str] = ()
    table: Mapping[str, ManifestKey] | None = None
    each: bool = False
    is_open: bool = False


ENCODINGS: Final = ("base64", "base64url", "hex")

LINK: Final = {
    "source": ManifestKey("text", "the source"),
    "name": ManifestKey("text", "the value's name in that source, if it differs: an entry, or an environment variable"),
    "on_failure": ManifestKey(
        "text", "what happens if the source fails: an error, or a warning and the next source", ("error", "next")
    ),
}

GENERATE: Final = {
    "kind": ManifestKey(
        "text", "the kind of value to generate", ("password", "hex", "base64", "uuid", "rsa", "command")
    ),
    "length": ManifestKey("integer", "characters of a password, bits of an RSA key, bytes of the others"),
    "characters": ManifestKey("text", "the characters of a password"),
    "command": ManifestKey("texts", "the program that prints the value, with its arguments"),
    "in": ManifestKey("texts", "the profiles in which it is generated (default: all)"),
}

ROTATE: Final = {
    "driver": ManifestKey(
        "text", "the driver: what accepts the value; the guide to `rotate` lists the drivers and their options"
    ),
    "also": ManifestKey("texts", "the names of other entries that contain the value, alone or within another one"),
}

AS: Final = {
    "file": ManifestKey("text", "the file's name"),
    "mode": ManifestKey("mode", "its mode (default: 0400)"),
    "variable": ManifestKey("name", "the variable that holds its path (default: the declaration's)"),
}

# The keys of a declaration, which each profile may set for itself.
SECRET: Final = {
    "about": ManifestKey("text", "what the value is for"),
    "docs": ManifestKey("text", "the URL of a page about it"),
    "example": ManifestKey("text", "what a value looks like; never a real value"),
    "owner": ManifestKey("text", "who is responsible for it"),
    "tags": ManifestKey("texts", "tags, by which scopes select it"),
    "deprecated": ManifestKey("text", "why it is deprecated, and what to use instead"),
    "required": ManifestKey("required", "whether the value is required: always, never, or in these profiles"),
    "secret": ManifestKey("boolean", "whether the value is a secret, which is masked and not printed"),
    "type": ManifestKey("type", "the type of the value"),
    "min_length": ManifestKey("integer", "the fewest characters"),
    "max_length": ManifestKey("integer", "the most characters"),
    "pattern": ManifestKey("pattern", "the regular expression that a value must match"),
    "default": ManifestKey("text", "the value to use if no source has one"),
    "compose": ManifestKey("text", "a text that contains the values of other declarations as ${NAME}"),
    "expand": ManifestKey(
        "boolean", "whether ${NAME} in the stored value is replaced, as it was in the dotenv file that it came from"
    ),
    "generate": ManifestKey("table", "how to generate a missing value", table=GENERATE),
    "name": ManifestKey("text", "the entry's name (default: from the variable)"),
    "own": ManifestKey(
        "boolean", "whether a part of a repository has a value of its own, and never that of the project above"
    ),
    "from": ManifestKey("text", "the entry of another program or protocol"),
    "chain": ManifestKey("chain", "the sources to search, in this order"),
    "deliver": ManifestKey("text", "which programs get the value", tuple(DELIVERIES)),
    "requests": ManifestKey("requests", "the requests into which `run --broker` puts the value"),
    "as": ManifestKey("table", "deliver the value as a file instead of a variable", table=AS),
    "encoding": ManifestKey("text", "how the stored value is encoded", ENCODINGS),
    "line": ManifestKey("integer", "the line of the stored value, counted from 1"),
    "field": ManifestKey("text", "the part of the stored JSON or INI document, as a JSON pointer (RFC 6901)"),
    "rotate": ManifestKey("table", "how the value is rotated", table=ROTATE, is_open=True),
    "rotate_after": ManifestKey("span", "the maximum age of a value"),
    "expires": ManifestKey("date", "the day on which the value expires, if its store does not know it"),
    "before_expiry": ManifestKey("span", "how long before it expires the value is due for rotation"),
    "on_leak": ManifestKey(
        "text",
        "whether the value is due for rotation after `scan` has found it where others may have seen it",
        ("due", "note"),
    ),
    "overlap": ManifestKey("span", "how long the old value remains valid"),
    "window": ManifestKey("text", "the time of day at which it may be rotated, such as 22:00-05:30"),
    "approve": ManifestKey("boolean", "whether a person must approve the rotation"),
    "absent": ManifestKey("boolean", "whether to remove the declaration"),
}

DEFAULTS: Final = {
    key: SECRET[key]
    for key in ("required", "secret", "deliver", "chain", "owner", "tags", "rotate_after", "before_expiry", "overlap")
}

PROFILE: Final = {
    "inherits": ManifestKey("texts", "the profiles that this one is based on"),
    "prompt": ManifestKey("boolean", "whether prompts are allowed"),
    "chain": SECRET["chain"],
    "deliver": SECRET["deliver"],
    "reason": ManifestKey("text", "whether reading the values requires a reason", ("required", "optional")),
}

# The issuers of leases that have a table of their own in a source; each key is about one issuer only.
LEASES: Final = {
    "aws": {
        "role": ManifestKey("text", "the ARN of the role (default: none, which makes a session of the key itself)"),
        "profile": ManifestKey("text", "the profile of ~/.aws/config that may assume it"),
        "external_id": ManifestKey("text", "the ExternalId that the role asks for"),
        "policies": ManifestKey("texts", "the ARNs of policies that limit the session further"),
        "duration": ManifestKey("span", "how long the session lasts (default: 1h)"),
    },
    "azure": {
        "resource": ManifestKey("text", "what the token is for: https://management.azure.com"),
    },
    "github": {
        "app": ManifestKey("text", "the client ID of the GitHub App"),
        "account": ManifestKey("text", "the user or organization that has installed it"),
        "repositories": ManifestKey("texts", "the names of the repositories (default: all that it is installed on)"),
        "permissions": ManifestKey(
            "table",
            'what the token may do, as GitHub names it: contents = "read" (default: all that the app may)',
            is_open=True,
        ),
        "server": ManifestKey("text", "the URL of a GitHub Enterprise Server"),
    },
    "google": {
        "account": ManifestKey("text", "the address of the service account"),
        "scopes": ManifestKey("texts", "the scopes of the token (default: cloud-platform)"),
        "duration": ManifestKey("span", "how long it lasts (default: 1h)"),
    },
    "kubernetes": {
        "account": ManifestKey("text", "the name of the service account"),
        "namespace": ManifestKey("text", "its namespace (default: that of the context)"),
        "context": ManifestKey("text", "the context of the kubeconfig (default: the current one)"),
        "audiences": ManifestKey("texts", "whom the token is for (default: the cluster itself)"),
        "duration": ManifestKey("span", "how long it lasts (default: 1h)"),
    },
}

SOURCE: Final = {
    "kind": ManifestKey("text", "the kind of source: store, env, file, prompt, command, lease, or a provider's name"),
    "readonly": ManifestKey("boolean", "whether the source is never written to"),
    "max_age": ManifestKey("span", "how long its values are cached in your store"),
    "prefix": ManifestKey("text", "for an environment: the prefix of each name"),
    "address": ManifestKey("text", "for an OpenBao server: its URL, in place of BAO_ADDR"),
    "path": ManifestKey(
        "text",
        "for a file: its path; for OpenBao: ENGINE/SERVICE, where {profile} stands for the profile; for a lease: the "
        "path at which an OpenBao server creates it",
    ),
    "service": ManifestKey("text", "for a store: the service, if it is not the project's"),
    "command": ManifestKey(
        "texts", "for a command or a lease: the program and its arguments; {name} stands for the entry"
    ),
    "request": ManifestKey("table", "for a lease: further data for the server", is_open=True),
    "aws": ManifestKey("table", "for a lease: a session of AWS", table=LEASES["aws"]),
    "azure": ManifestKey("table", "for a lease: a token of Azure", table=LEASES["azure"]),
    "github": ManifestKey("table", "for a lease: a token of a GitHub App", table=LEASES["github"]),
    "google": ManifestKey("table", "for a lease: a token of a service account of Google Cloud", table=LEASES["google"]),
    "kubernetes": ManifestKey("table", "for a lease: a token of a service account", table=LEASES["kubernetes"]),
    "auth": ManifestKey(
        "table", "where to find the key that opens it: SOURCE:ENTRY, or a reference; never the key itself", is_open=True
    ),
}

GROUP: Final = {
    "exactly_one": ManifestKey("texts", "exactly one of these must have a value"),
    "at_least_one": ManifestKey("texts", "at least one of these must have a value"),
    "at_most_one": ManifestKey("texts", "at most one of these may have a value"),
    "all_or_none": ManifestKey("texts", "all of these must have a value, or none"),
}

SCOPE: Final = {
    "include": ManifestKey("texts", "the declarations, by name"),
    "exclude": ManifestKey("texts", "the declarations to leave out"),
    "tags": ManifestKey("texts", "the declarations that have one of these tags"),
}

COMMAND: Final = {
    "run": ManifestKey("texts", "the program and its arguments; no shell reads them"),
    "about": ManifestKey("text", "what it does"),
    "scope": ManifestKey("text", "the scope: which declarations it gets"),
    "profile": ManifestKey("text", "the profile to use if none is chosen"),
    "watch": ManifestKey(
        "text",
        "what happens when a value changes: the command restarts, or gets the signal",
        ("restart", "signal", "no"),
    ),
    "signal": ManifestKey("text", "the signal that ends or informs it"),
    "mask": ManifestKey("boolean", "whether values are masked in its output"),
}

SYNC: Final = {
    "store": ManifestKey("text", "the other store, as FACTORYWAGER_STORE names it: openbao://HOST/MOUNT"),
    "service": ManifestKey("text", "the service there (default: the one here)"),
    "prefix": ManifestKey("text", "the prefix of each name there; other entries there are ignored"),
    "direction": ManifestKey("text", "the direction of changes (default: both)", ("both", "pull", "push")),
    "delete": ManifestKey("text", "whether deletions are synced without `--prune`", ("both", "never")),
}

AGENTS: Final = {
    "give": ManifestKey("texts", "the declarations whose values these programs get themselves"),
    "others": ManifestKey(
        "text", "whether they reach hosts that no `requests` name (default: pass)", ("pass", "refuse")
    ),
    "hosts": ManifestKey("hosts", "hosts that they reach all the same, without a value"),
    "files": ManifestKey(
        "texts", "with `--contain`: files and directories that they see, such as ~/.cache; `:ro` at the end: read-only"
    ),
}

PROJECT: Final = {
    "name": ManifestKey("text", "the project's name; its entries' service begins with it"),
    "service": ManifestKey("text", "the entries' service, if it is not the name"),
    "requires": ManifestKey("text", "the least version of factorywager: >=1.4"),
    "extends": ManifestKey("texts", "files or directories whose declarations this file builds on"),
    "strict": ManifestKey("boolean", "whether an unknown key is an error (default: true)"),
    "root": ManifestKey("boolean", "whether to ignore project files above this directory"),
    "members": ManifestKey("texts", "the folders of a monorepo's apps, whose secrets `run` delivers too"),
    "member": ManifestKey("boolean", "whether to read the manifest above this one outside of a git repository too"),
}

DOTENV: Final = {
    "files": ManifestKey("texts", "the dotenv files whose secrets were imported"),
    "loaders": ManifestKey("texts", "the programs that load them, and task runners that filter the environment"),
    "others": ManifestKey("texts", "other dotenv files, more than one folder down, that set the same variables"),
    "hides": ManifestKey("texts", "other dotenv files whose values the stored ones may override"),
    "variables": ManifestKey("texts", "the declarations that the table applies to (default: all of this manifest)"),
}

ROOT: Final = {
    "project": ManifestKey("table", "the project", table=PROJECT),
    "dotenv": ManifestKey("table", "keep the precedence of the project's own dotenv loader", table=DOTENV),
    "profiles": ManifestKey("table", "the profiles, weakest first", table=PROFILE, each=True),
    "defaults": ManifestKey("table", "defaults for every declaration", table=DEFAULTS),
    "sources": ManifestKey("table", "the sources of values, by name", table=SOURCE, each=True, is_open=True),
    "secrets": ManifestKey(
        "table",
        "the declarations, by the name of their environment variable",
        table={**SECRET, "profile": ManifestKey("table", "settings for one profile only", table=SECRET, each=True)},
        each=True,
    ),
    "groups": ManifestKey("table", "rules over several declarations", table=GROUP, each=True),
    "scopes": ManifestKey(
        "table", "which programs get which values: a list of names, or a table", table=SCOPE, each=True
    ),
    "sync": ManifestKey("table", "other stores to keep in step with yours", table=SYNC, each=True),
    "commands": ManifestKey("table", "commands that `run @NAME` starts", table=COMMAND, each=True),
    "agents": ManifestKey("table", "programs that `run --broker` starts", table=AGENTS),
}

LOCAL: Final = frozenset(
    {"chain", "default", "deliver", "requests", "name", "docs", "about"}
)  # what factorywager.local.toml may change
USER: Final = frozenset({"sources", "defaults"})  # the tables of a user's own file

BUILT_IN: Final = ("store", "env", "prompt")  # sources that need no declaration
