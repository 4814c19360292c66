"""The documents of `scan` and `prove`."""

from typing import Annotated, Final, Literal, NotRequired, TypedDict

from factorywager.cli.schemas import Schema, Timestamp

_CLEAN: Final = "no copy was found, and no requested path or secret was missed; excluded files do not count"


class Entry(TypedDict):
    service: str
    name: str
    member: NotRequired[
        Annotated[str, Schema(description="the field within the secret's value; absent if the whole value is meant")]
    ]
    variable: NotRequired[Annotated[str, Schema(description="in a finding, the name that a manifest gives the secret")]]
    source: NotRequired[
        Annotated[
            str,
            Schema(description="another store's name, or env, file, remote or forwarded; absent for the store in use"),
        ]
    ]


class Found(TypedDict):
    """One finding of `scan`."""

    id: str
    place: str
    path: str
    line: int | None
    offset: int
    object: str | None
    commits: list[str]
    kind: str
    entries: list[Entry]
    fingerprint: Annotated[str, Schema(pattern="^[0-9a-f]{16}$")]
    more: Annotated[int, Schema(minimum=0)]
    revoke: Annotated[str | None, Schema(description="how to revoke this kind of credential")]
    replaced: Annotated[bool, Schema(description="whether the value is a previous version of the secret")]
    revoked: Annotated[bool, Schema(description="whether the value is a previous version that has been revoked")]
    exposure: Annotated[
        Literal["pushed", "users", "own"] | None,
        Schema(
            description="who can read the copy: anyone with access to a git remote (pushed), every user of this "
            "machine (users), or only its owner (own); null if unknown"
        ),
    ]


class Searched(TypedDict):
    values: int
    bytes: int
    places: dict[str, int]


class NotSearchedFor(TypedDict):
    service: str
    name: str
    why: str
    member: NotRequired[
        Annotated[str, Schema(description="the field within the secret's value; absent if the whole value is meant")]
    ]
    replaced: Annotated[bool, Schema(description="whether only a previous version was skipped")]


class PassedOver(TypedDict):
    path: str
    why: str


class Excluded(TypedDict):
    """The number of paths that a rules file, an --exclude or --since left out."""

    by: str
    files: Annotated[int, Schema(minimum=0)]
    directories: Annotated[int, Schema(minimum=0, description="excluded directories; their contents are not counted")]


class Scanned(TypedDict):
    found: list[Found]
    clean: Annotated[bool, Schema(description=_CLEAN)]
    accepted: int
    searched: Searched
    earlier: Annotated[
        int, Schema(minimum=0, description="number of secrets whose previous versions were not searched for")
    ]
    left_out: list[NotSearchedFor]
    passed_over: list[PassedOver]
    unsearched: Annotated[list[PassedOver], Schema(description="requested paths and places that could not be searched")]
    excluded: Annotated[list[Excluded], Schema(description="paths excluded by options or ignore files")]
    locked: bool
    seconds: float
    fingerprint_key: Annotated[
        str | None, Schema(description="ID of the key used for IDs and fingerprints; null if a temporary key was used")
    ]


class Remaining(TypedDict):
    """The remaining step for one entry."""

    service: str
    name: Annotated[str, Schema(description="empty for a possible secret that is not in the store")]
    rotate: bool
    replaced: Annotated[bool, Schema(description="whether this step is about a previous version")]
    command: str | None
    revoke: Annotated[list[str], Schema(description="how to revoke these kinds of credentials")]
    places: list[str]


class Replaced(TypedDict):
    """An entry that has been replaced since others may have seen its value."""

    service: str
    name: str
    where: Annotated[str, Schema(description="where the leak was found, or who reported it")]
    found: Timestamp
    changed: Annotated[Timestamp | None, Schema(description="when the secret last changed; null if unknown or deleted")]
    revoked: Annotated[bool, Schema(description="whether the leaked value has been revoked")]


class Plan(TypedDict):
    """The targets of `prove`, and the values to search for."""

    places: list[str]
    unknown: bool
    service: str | None
    only: list[str]
    excepted: list[str]
    earlier: bool
    exclude: list[str]
    fwignore: bool
    gitignore: bool
    since: Timestamp | None
    largest: int | None


class Proof(TypedDict):
    """A report of `prove`."""

    format: Literal[3]
    made: Timestamp
    version: str
    host: str
    system: Annotated[str, Schema(description="operating system, release and CPU architecture")]
    store: str
    paths: list[str]
    plan: Plan
    entries: Annotated[list[Entry], Schema(description="the secrets that were searched for")]
    clean: Annotated[bool, Schema(description=_CLEAN)]
    complete: Annotated[bool, Schema(description="every secret was searched for, and nothing was skipped or excluded")]
    scan: Scanned
    remains: list[Remaining]
    replaced: list[Replaced]
    signer: Annotated[str | None, Schema(pattern="^[0-9a-f]{16}$", description="ID of the public key")]
    seal: Annotated[str | None, Schema(pattern="^[0-9a-f]{64}$", description="null in a dry run")]
    signature: Annotated[str | None, Schema(pattern="^[0-9a-f]{128}$")]
