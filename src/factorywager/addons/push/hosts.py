"""How each host's CLI lists, writes and deletes secrets, and which values it would change. No I/O."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, ClassVar, Final, NamedTuple, TypeAlias

from ...model.shell import join_arguments
from ...records.pushes import PushTarget

Listing: TypeAlias = dict[str, str | None]  # each secret's modification time or digest, if the host reports one
Changes: TypeAlias = Mapping[str, bytes | None]  # the new values; None deletes

NAME_PLACEHOLDER: Final = "{name}"


class Call(NamedTuple):
    """One run of a CLI, which changes the secrets in ``names``."""

    names: Sequence[str]
    arguments: Sequence[str]
    stdin: bytes | None = None


class Host:
    """A hosting service, for one target.

    Attributes:
        programs: the names of its CLI.
        tokens: the variables from which the CLI reads its credentials.
        max_bytes: of a value.
        has_digests: whether its stamps stay the same when the same value is written again.
        caution, afterwards: what the user should know before and after a push.
    """

    title: ClassVar[str]
    programs: Sequence[str]
    tokens: ClassVar[Sequence[str]] = ()
    max_bytes: ClassVar[int]
    has_digests: ClassVar[bool] = False
    caution: ClassVar[str] = ""
    afterwards: ClassVar[str] = ""

    def __init__(self, target: PushTarget) -> None:
        self.target = target

    @property
    def label(self) -> str:
        """The target's name in messages: ``Vercel (production)``."""
        target = self.target
        profile = target.profiles[-1] if len(target.profiles) > 1 else ""
        folder = "" if target.folder == "." else f"in {target.folder}"
        details = dict.fromkeys(filter(None, (target.environment, profile, join_arguments(target.arguments), folder)))
        return f"{self.title} ({', '.join(details)})" if details else self.title

    def build_list_call(self) -> Sequence[str] | None:
        """Return the arguments that print the secrets as JSON; ``None`` if the host cannot list or delete."""
        raise NotImplementedError

    def parse_listing(self, document: Any) -> Listing:
        raise NotImplementedError

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        raise NotImplementedError

    def find_name_problem(self, name: str) -> str | None:
        """Return why the host cannot have a secret of this name, as a clause."""
        return None

    def find_value_problem(self, value: bytes) -> str | None:
        """Return why a value would not arrive unchanged, as a clause."""
        if len(value) > self.max_bytes:
            return f"{self.title} allows at most {self.max_bytes:,} bytes"
        if b"\0" in value or value.decode(errors="ignore").encode() != value:
            return f"{self.title} accepts only text"
        return None

    def describe_loss(self, value: bytes) -> str:
        """Return a harmless change that the host makes to a value, as a clause."""
        return ""


class GitHub(Host):
    title, programs, tokens = "GitHub", ("gh",), ("GH_TOKEN", "GH_ENTERPRISE_TOKEN")
    max_bytes = 48 * 1024  # GitHub's documentation of secrets

    def build_list_call(self) -> Sequence[str]:
        return ["secret", "list", "--json", "name,updatedAt", *self.target.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: str(row["updatedAt"]) for row in document}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        extra = self.target.arguments
        for name, value in changes.items():
            if value is None:
                yield Call([name], ["secret", "delete", name, *extra])
            elif value.endswith((b"\n", b"\r")):
                # gh strips these from plain input. Its dotenv parser keeps them, but fails on a final " or \.
                quoted = re.sub(rb'[\\"$]', rb"\\\g<0>", value).replace(b"\n", rb"\n").replace(b"\r", rb"\r")
                yield Call([name], ["secret", "set", "--env-file", "-", *extra], b'%s="%s"\n' % (name.encode(), quoted))
            else:
                yield Call([name], ["secret", "set", name, *extra], value)

    def find_name_problem(self, name: str) -> str | None:
        if name.upper().startswith("GITHUB_"):
            return "GitHub reserves names that start with GITHUB_"
        return None if name == name.upper() else "GitHub would change the name to upper case"


class Vercel(Host):
    title, programs, tokens = "Vercel", ("vercel",), ("VERCEL_TOKEN",)
    # The CLI reads its input once and silently drops the rest, so a value must fit the pipe's buffer.
    max_bytes = {"win32": 4096, "darwin": 16_384}.get(sys.platform, 65_536)
    afterwards = "The changes take effect with your next deployment."
    ENVIRONMENTS: Final = ("production", "preview", "development")

    def build_list_call(self) -> Sequence[str]:
        return ["env", "ls", self.target.environment, "--format", "json", *self.target.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["key"]: str(row["updatedAt"]) for row in document["envs"] if not row.get("gitBranch")}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        environment = self.target.environment
        sensitive = [] if environment == "development" else ["--sensitive"]  # Vercel rejects it there
        for name, value in changes.items():
            verb, options = ("rm", []) if value is None else ("add", ["--force", *sensitive])
            yield Call([name], ["env", verb, name, environment, *options, "--yes", *self.target.arguments], value)

    def find_value_problem(self, value: bytes) -> str | None:
        if not value:
            return "vercel ignores an empty value"
        if value.endswith(b"\n") and value.count(b"\n") == 1:
            return "vercel would drop its final newline"
        return super().find_value_problem(value)


class Cloudflare(Host):
    title, programs, tokens = "Cloudflare", ("wrangler",), ("CLOUDFLARE_API_TOKEN", "CLOUDFLARE_API_KEY")
    max_bytes = 5 * 1024  # this and the size of a batch are from Cloudflare's documentation of Workers
    caution = "Cloudflare deploys the changes at once."
    afterwards = "Cloudflare confirms new and deleted names, but not changed values."
    _BATCH: Final = 100

    def build_list_call(self) -> Sequence[str]:
        return ["secret", "list", "--format", "json", *self.target.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: None for row in document}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        # `secret put` would strip trailing whitespace, and deploy once for each secret.
        texts = [(name, None if value is None else value.decode()) for name, value in changes.items()]
        for start in range(0, len(texts), self._BATCH):
            batch = dict(texts[start : start + self._BATCH])
            yield Call(list(batch), ["secret", "bulk", *self.target.arguments], json.dumps(batch).encode())


class Fly(Host):
    title, programs, tokens = "Fly.io", ("fly", "flyctl"), ("FLY_API_TOKEN", "FLY_ACCESS_TOKEN")
    max_bytes = 65_536  # what flyctl reads from standard input
    has_digests = True
    afterwards = "Run `fly secrets deploy` to apply the changes."

    def build_list_call(self) -> Sequence[str]:
        return ["secrets", "list", "--json", *self.target.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: str(row["digest"]) for row in document or ()}  # Go prints an empty list as null

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        for name, value in changes.items():
            verb, operand = ("unset", name) if value is None else ("set", f"{name}=-")
            yield Call([name], ["secrets", verb, "--stage", operand, *self.target.arguments], value)

    def find_value_problem(self, value: bytes) -> str | None:
        text = (value[:-1] if self.describe_loss(value) else value).decode(errors="replace")
        if not text:
            return "fly does not accept an empty value"
        if text != text.strip():
            return "fly would strip the whitespace around it"
        return super().find_value_problem(value)

    def describe_loss(self, value: bytes) -> str:
        is_pem = value.startswith(b"-----BEGIN ") and value.endswith(b"-----\n")
        return "fly drops the key's final newline" if is_pem else ""


class CustomCommand(Host):
    title = "command"
    afterwards = "Only the command's exit status was checked."

    def __init__(self, target: PushTarget) -> None:
        super().__init__(target)
        self.programs = target.arguments[:1]

    def build_list_call(self) -> None:
        return None

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        for name, value in changes.items():
            yield Call([name], [word.replace(NAME_PLACEHOLDER, name) for word in self.target.arguments[1:]], value)

    def find_value_problem(self, value: bytes) -> None:
        return None


HOSTS: Final[Mapping[str, type[Host]]] = {
    "github": GitHub,
    "vercel": Vercel,
    "cloudflare": Cloudflare,
    "fly": Fly,
    "command": CustomCommand,
}
