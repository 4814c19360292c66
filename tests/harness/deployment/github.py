"""Install gh on a `Deployment`, and log it in to the mock."""

from ..conda import install_programs
from ..mocks.hosts.github import GitHub
from ..mocks.hosts.host import TOKEN


def set_up(machine) -> None:
    programs = install_programs(f"gh-{machine.version}")
    machine.env["PATH"] = f"{machine.home}/.local/bin:{programs}:{machine.env['PATH']}"
    machine.host = GitHub(machine)
    machine.env |= {"GH_NO_UPDATE_NOTIFIER": "1", "DO_NOT_TRACK": "1"}
    machine.write_file(".config/gh/config.yml", 'version: "1"\n')
    machine.login = machine.write_file(
        ".config/gh/hosts.yml", f"{GitHub.domain}:\n  user: ada\n  oauth_token: {TOKEN}\n"
    )
    machine.check("sh", "-ec", f"git init -q; git remote add origin {machine.host.server.url}/acme/shop.git")
