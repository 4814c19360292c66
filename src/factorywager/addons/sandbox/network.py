"""The sandbox's files for name resolution and CAs, and the summary of what its network blocked."""

import json
import os
import re
import socket
import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from factorywager.addons.broker.hosts import format_host_command
from factorywager.addons.broker.sandbox_network.network_sockets import MAX_PORTS, NetworkSockets
from factorywager.addons.broker.sandbox_network.redirection import NAME_SERVER
from factorywager.model.plurals import format_count
from factorywager.system.system_cas import list_distribution_bundles

from .java_keystore import add_certificates, list_keystores
from .mounts import Mounts

_MAX_SHOWN: Final = 5
_MAX_REPORT_BYTES: Final = 1 << 16


def mount_network_files(ca_bundle_path: str, environment: Mapping[bytes, bytes], mounts: Mounts) -> list[str]:
    """Write the files that make clients resolve names through the broker and trust it; return bubblewrap's arguments.

    Args:
        ca_bundle_path: the path of the broker's CA bundle.  The files are written next to it, and removed with it.
    """
    switch = re.sub(rb"(?m)^\s*hosts:.*\n?", b"", _read_file("/etc/nsswitch.conf"))
    files = {
        "/etc/hosts": f"127.0.0.1 localhost {socket.gethostname()}\n::1 localhost ip6-localhost\n".encode(),
        "/etc/resolv.conf": f"nameserver {NAME_SERVER}\nsearch .\n".encode(),
        "/etc/nsswitch.conf": b"hosts: files dns\n" + switch,
    }

    bundle = _read_file(ca_bundle_path)
    stores = (list_distribution_bundles(), _merge_bundles), (list_keystores(environment), add_certificates)
    for paths, extend in stores:
        for path in dict.fromkeys(map(os.path.realpath, paths)):
            is_visible = path.startswith(("/etc/", "/usr/")) or mounts.find_mount(path) is not None
            if is_visible and (before := _read_file(path)):
                files[path] = extend(before, bundle)

    words = []
    for number, (path, data) in enumerate(files.items()):
        source = os.path.join(os.path.dirname(ca_bundle_path), f"system-{number}")
        with open(source, "wb") as file:
            file.write(data)
        words += ["--ro-bind", source, path]
    return words


def summarize_network(sockets: NetworkSockets, *, suggests_rules: bool = True) -> list[str]:
    """Warnings about the servers that the command could not reach."""
    if sys.platform == "win32":
        raise NotImplementedError

    warnings = []
    if not sockets.is_redirected:
        warnings.append("only clients that use HTTPS_PROXY could reach the network: nftables is not available here")

    try:
        report = json.loads(os.pread(sockets.report, _MAX_REPORT_BYTES, 0).partition(b"\n")[0])
    except ValueError:  # nothing was reported
        return warnings

    for server in report["blocked"][:_MAX_SHOWN]:
        command = format_host_command(server) if suggests_rules else ""
        warnings.append(f"the sandbox blocked {server}" + (f"; to allow it, run: {command}" if command else ""))
    if (count := len(report["blocked"]) - _MAX_SHOWN) > 0:
        more = f"{'over ' if report['more'] else ''}{format_count(count, 'more host')}"
        warnings.append(f"the sandbox blocked {more}; run `fw agent rule list` to see them")

    warnings += [
        f"localhost:{port} was not forwarded: the port was in use in the sandbox, or `hosts` has more than "
        f"{MAX_PORTS} local ports"
        for port in report["closed"]
    ]
    return warnings


def _merge_bundles(system: bytes, ours: bytes, /) -> bytes:
    """The system's bundle with those of our certificates that it lacks; clients parse all of it at each start."""
    pattern = re.compile(b"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")
    present = {*pattern.findall(system)}
    return b"\n".join([system, *(pem for pem in pattern.findall(ours) if pem not in present), b""])


def _read_file(path: str) -> bytes:
    with suppress(OSError):
        if os.path.isfile(path):
            with open(path, "rb") as file:
                return file.read()
    return b""
