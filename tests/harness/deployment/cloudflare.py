"""Install wrangler on a `Deployment`, and log it in to the mock."""

from ..conda import install_programs
from ..mocks.hosts.cloudflare import Cloudflare
from ..mocks.hosts.host import TOKEN
from .node_clis import install_node_cli


def set_up(machine) -> None:
    """As a dependency of the project, which Cloudflare recommends, so it is not on PATH."""
    programs = install_programs("node24")
    program = install_node_cli("wrangler", machine.version)
    machine.env["PATH"] = f"{machine.home}/.local/bin:{programs}:{machine.env['PATH']}"
    machine.host = Cloudflare(machine)
    machine.env |= {"CLOUDFLARE_API_BASE_URL": machine.host.server.url, "WRANGLER_SEND_METRICS": "false"}
    machine.env["WRANGLER_SEND_ERROR_REPORTS"] = "false"
    (machine.directory / "node_modules/.bin").mkdir(parents=True)
    (machine.directory / "node_modules/.bin/wrangler").symlink_to(program)
    login = f'oauth_token = "{TOKEN}"\nexpiration_time = "2999-01-01T00:00:00.000Z"\n'
    machine.login = machine.write_file(".config/.wrangler/config/default.toml", login)
    machine.write_file("shop/wrangler.toml", f'name = "shop"\naccount_id = "{Cloudflare.ACCOUNT}"\n')
