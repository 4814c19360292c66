"""The system's files that every sandboxed command sees."""

import os
from typing import Final

from factorywager.model.settings import SANDBOX_MARK

from .installations import match_paths

SYSTEM_DIRECTORIES: Final = ("/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32")
SYSTEM_PREFIXES: Final = (*(f"{path}/" for path in SYSTEM_DIRECTORIES), "/etc/alternatives/")
_PRIVATE_MOUNTS: Final = ("--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp")  # noqa: S108 - the command's own
# Programs need these to find libraries, users, the time zone and CAs. None holds a key.
_CONFIGURATION: Final = (
    "alternatives",
    "ca-certificates",
    "crypto-policies",
    "group",
    "hosts",
    "ld.so.cache",
    "ld.so.conf",
    "ld.so.conf.d",
    "localtime",
    "mime.types",
    "nsswitch.conf",
    "os-release",
    "passwd",
    "pki/ca-trust",
    "pki/tls/certs",
    "pki/tls/openssl.cnf",
    "protocols",
    "services",
    "ssl/certs",
    "ssl/openssl.cnf",
)
# What the distribution's languages and tools load from /etc.  Files that may hold a password are left out, such as
# Java's jmxremote.password; `tool_settings` provides redacted copies of others.
_TOOL_CONFIGURATION: Final = (
    "java*/*.properties java*/*.cfg java*/jfr java*/security java/java-* java/*.conf "
    "maven/m2.conf maven/logging maven/toolchains.xml m2.conf ant.conf "
    "php/*/cli php/*/mods-available php.ini php.d php/php.ini php/conf.d python3* perl R "
    "fonts groff terminfo inputrc locale.alias magic timezone debian_version shells gai.conf host.conf "
    "xml/catalog ssl/cert.pem ssl/ca-bundle.pem pki/tls/cert.pem pki/java/cacerts gnutls/config"
)


def is_system_path(path: str) -> bool:
    """Whether every sandbox sees a path."""
    return f"{path}/".startswith(SYSTEM_PREFIXES)


def list_tool_files() -> list[str]:
    """Return what the distribution's tools need outside /usr."""
    return [*match_paths("/etc", _TOOL_CONFIGURATION), *match_paths("/var/lib", "gems")]


def list_system_mounts() -> list[str]:
    """Return bubblewrap's arguments for the system's files."""
    words = []
    for path in SYSTEM_DIRECTORIES:
        if os.path.islink(path):
            words += ["--symlink", os.readlink(path), path]
        elif os.path.isdir(path):
            words += ["--ro-bind", path, path]
    for name in _CONFIGURATION:
        words += ["--ro-bind-try", f"/etc/{name}", f"/etc/{name}"]
    return [*words, *_PRIVATE_MOUNTS, "--dir", SANDBOX_MARK]
