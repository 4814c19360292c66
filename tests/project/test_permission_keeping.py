"""A project stays allowed when `set` declares a variable in its manifest."""

from harness.command_line import CommandLine

MANIFEST = """\
[project]
name = "shop"

[profiles]
ci = { inherits = ["default"] }
staging = { inherits = ["default"] }

[commands.web]
run = ["echo", "started"]
"""


def test_set_keeps_each_allowed_profile_allowed_and_allows_no_other(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(MANIFEST)
    command.fw("allow")
    command.fw("allow --profile ci")
    assert "factorywager.toml" in command.fw("set NEW_TOKEN", stdin="example").err
    assert command.fw("run @web").text == command.fw("run --profile ci @web").text == "started\n"
    command.fw("run --profile staging @web", status=4)
