"""A project stays allowed when `set` declares a variable in its manifest."""

import re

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


def test_set_keeps_a_project_allowed_if_only_one_profile_requires_the_new_secret(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(MANIFEST)
    (command.directory / ".env").write_text("API_TOKEN=k3Jd8sLq0Zx7Vb2Nm5Tg\n")
    command.fw("import")
    command.fw("allow")
    command.fw("allow --profile staging")
    command.fw("set NEW_TOKEN --profile staging", stdin="example")
    assert 'required = ["staging"]' in (command.directory / "factorywager.toml").read_text()
    assert command.fw("run @web").text == "started\n"
    assert "Already" in command.fw("allow --profile staging").output.title()


def test_delete_keeps_a_project_allowed_if_a_deployment_did_not_require_the_secret(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(MANIFEST)
    (command.directory / ".env").write_text("API_TOKEN=k3Jd8sLq0Zx7Vb2Nm5Tg\nOLD_TOKEN=Wq7Hn2Xc9Lp4Rt6Yb1Zd\n")
    (command.directory / ".env.production").write_text("API_TOKEN=Lp4Rt6Yb1ZdWq7Hn2Xc9\n")
    command.fw("import .env .env.production")
    manifest = command.directory / "factorywager.toml"
    manifest.write_text(re.sub("OLD_TOKEN = .*", 'OLD_TOKEN = { required = ["default"] }', manifest.read_text()))
    command.fw("allow")
    command.fw("delete OLD_TOKEN --undeclare --yes")
    assert command.fw("run @web").text == "started\n"
