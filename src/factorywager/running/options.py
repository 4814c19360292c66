"""The options of `fw run`. The broker and the sandbox read them too."""

from __future__ import annotations

from ..cli.options import ScopedOptions, command, flag, option, repeated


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
    files: str = option(
        "--files",
        "WHERE",
        "how to provide secrets that are passed as files: memory or folder",
        choices=("memory", "folder"),
        default="memory",
    )
    allow_disk: bool = flag(
        "--allow-disk",
        help="use private temporary files on disk if no in-memory file system is available, as on Windows",
    )
    changes: bool = flag("--changes", help="print the variables instead of running (called by the start hooks)")
    command: tuple[str, ...] = command("COMMAND", "command and its arguments, or @NAME from factorywager.toml")
