"""The hosts: where a target leads, how its CLI lists, writes and deletes secrets, and which values it would change."""

from collections.abc import Mapping
from typing import Final

from .cloudflare import Cloudflare
from .command import CustomCommand
from .fly import Fly
from .github import GitHub
from .host import Host
from .vercel import Vercel

HOSTS: Final[Mapping[str, type[Host]]] = {
    "github": GitHub,
    "vercel": Vercel,
    "cloudflare": Cloudflare,
    "fly": Fly,
    "command": CustomCommand,
}
