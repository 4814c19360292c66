"""The options of `fw run`, and which of them each mode accepts. The broker and the sandbox read them too."""

from typing import Final

from factorywager.cli.intent import Intent
from factorywager.cli.options import ScopedOptions, command, flag, option, repeated
from factorywager.errors import ArgumentValueError

# Each mode lists the fields that it accepts, so that a new option is an error there until it is added.
# `reject_other_options` also accepts the common options; the sandbox accepts only some of those.
_MASKING: Final = ("mask", "mask_with", "mask_report")
_WITH_CHANGES: Final = ("command",)
_WITH_NO_PROJECT: Final = ("command", "only", "resolve_args", *_MASKING, "files", "allow_disk")
_WITH_SANDBOX: Final = ("command", "sandbox", "give", "reason", "store", "timeout", "no_input", "color", "quiet")
_WITH_BROKER: Final = (
    "command",
    "give",
    "contain",
    "reason",
    "scope",
    "only",
    "besides",
    "no_inherit",
    "env_file",
    *_MASKING,
    "watch",
    "files",
    "allow_disk",
)

# Options with values that ask for nothing, which the sandbox accepts too: `--profile "$UNSET"`.
_NEUTRAL_VALUES: Final = (("service", ""), ("profile", ""), ("scope", ""), ("files", "memory"))


class Options(ScopedOptions):
    only: tuple[str, ...] = repeated("--only", "NAME", "pass only this variable to the command (repeatable)")
    besides: tuple[str, ...] = repeated("--except", "NAME", "hide this variable from the command (repeatable)")
    no_inherit: bool = flag(
        "--no-inherit", help="start with an empty environment, except for basics such as PATH and HOME"
    )
    env_file: tuple[str, ...] = repeated("--env-file", "FILE", "also load variables from this .env file")
    no_project: bool = flag(
        "--no-project", help="ignore factorywager.toml and .env; resolve only the references in --only variables"
    )
    resolve_args: bool = flag("--resolve-args", help="with --no-project: also resolve references in the arguments")
    mask: bool = flag("--mask", help="mask secrets in the command's output")
    mask_with: str | None = option(
        "--mask-with", "TEXT", "replace masked secrets with this text (default: [masked:NAME])"
    )
    mask_report: bool = flag("--mask-report", help="on exit, report which secrets were masked, where, and how often")
    watch: bool = flag("--watch", help="restart the command when its variables change")
    broker: bool = flag("--broker", help="pass placeholders instead of secrets, as `fw agent run` does")
    give: tuple[str, ...] = repeated(
        "--give", "NAME", "with --broker or --sandbox: pass the real value of this variable (repeatable)"
    )
    contain: bool = flag("--contain", help="with --broker: the same as `fw agent run --sandbox`")
    sandbox: bool = flag(
        "--sandbox", help="sandbox a package install (project files and the public network only, no secrets)"
    )
    files: str | None = option(
        "--files",
        "WHERE",
        "how to provide secrets that are passed as files: folder (default, if one is in memory) or memory",
        choices=("memory", "folder"),
    )
    allow_disk: bool = flag(
        "--allow-disk",
        help="use private temporary files on disk if no in-memory file system is available, as on Windows",
    )
    changes: bool = flag("--changes", help="print the variables instead of running (called by the start hooks)")
    command: tuple[str, ...] = command("COMMAND", "command and its arguments, or @NAME from factorywager.toml")

    def check(self) -> None:
        """Reject the options that the selected mode does not accept.

        Raises:
            ArgumentValueError: an option does not fit the mode, or needs a mode that is not selected.
        """
        if self.json:
            raise ArgumentValueError(
                "--json cannot be used with `fw run`, which leaves standard output to the command",
                hint="remove --json, or put it after the command if it is meant for the command",
            )

        if self.changes:
            self.reject_other_options("--changes", allowed=_WITH_CHANGES)
        elif self.sandbox:
            self._check_sandbox()
        elif self.no_project:
            self.reject_other_options("--no-project", allowed=_WITH_NO_PROJECT)
            if self.profile is not None:
                raise ArgumentValueError("--no-project cannot be used with --profile")
        elif self.resolve_args:
            raise ArgumentValueError("--resolve-args requires --no-project")
        elif self.broker:
            self.reject_other_options("--broker", allowed=_WITH_BROKER)
        elif self.give:
            raise ArgumentValueError(
                "--give requires --broker; without the broker, the command gets the real values anyway"
            )
        elif self.contain:
            raise ArgumentValueError("--contain requires --broker, which provides the sandbox's network access")

    def _check_sandbox(self) -> None:
        conflicting = []
        for field in self.FIELDS:
            is_neutral = (field.name, getattr(self, field.name)) in _NEUTRAL_VALUES
            if field.name in self._given and field.name not in _WITH_SANDBOX and not is_neutral:
                conflicting.append(field.label)
        if self.command[0].startswith("@"):
            conflicting.append(self.command[0])
        if conflicting:
            raise ArgumentValueError(
                f"--sandbox cannot be used with {conflicting[0]}: it takes no secrets or commands from the project",
                hint=f"remove {conflicting[0]}; to pass a variable from your shell, use `--give NAME`",
            )

    def get_intent(self) -> Intent:
        return Intent(checks_itself=True)
