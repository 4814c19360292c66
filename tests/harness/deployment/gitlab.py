"""Install glab on a `Deployment`, and log it in to the mock."""

from ..conda import install_programs
from ..mocks.hosts.gitlab import GitLab
from ..mocks.hosts.host import TOKEN


def set_up(machine) -> None:
    machine.env["PATH"] = f"{install_programs('glab')}:{machine.env['PATH']}"
    machine.host = GitLab(machine)
    machine.env |= {"GLAB_CHECK_UPDATE": "false", "GLAB_SEND_TELEMETRY": "false"}
    settings = f"host: {GitLab.domain}\ncheck_update: false\nhosts:\n  {GitLab.domain}:\n    token: {TOKEN}\n"
    machine.login = machine.write_file(".config/glab-cli/config.yml", settings)
    machine.login.chmod(0o600)
    machine.check("sh", "-ec", f"git init -q; git remote add origin {machine.host.server.url}/acme/shop.git")
