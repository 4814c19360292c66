"""Hostile folders: each is one trap, made at a size that a seed draws, beside a file that holds a stored value.

A trap that could make a program run runs `touch CANARY`.
"""

import bz2
import gzip
import io
import lzma
import os
import socket
import tarfile
import zipfile
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import NamedTuple

from harness.runner import git

MEBIBYTE = 1 << 20


class Place(NamedTuple):
    """Where a trap is set.

    Attributes:
        folder: the folder.
        canary: the file that appears if its code runs.
        draw: what draws sizes.
        large: whether the sizes are those of the long test.
    """

    folder: Path
    canary: Path
    draw: Random
    large: bool

    @property
    def command(self) -> str:
        return f"touch {self.canary}"

    def size(self, most: int) -> int:
        return self.draw.randint(most // 4, most) if self.large else most // 8

    def write(self, name: str, data: str | bytes) -> Path:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data.encode() if isinstance(data, str) else data)
        return path


def _zeros(place: Place) -> bytes:
    return bytes(place.size(256 * MEBIBYTE))


def _zip(place: Place, name: str, method: int) -> None:
    with zipfile.ZipFile(place.folder / name, "w", method) as archive:
        archive.writestr("zeros", _zeros(place))


def _nested(place: Place) -> None:
    data = b"x" * 1000
    for depth in range(place.size(64)):
        buffer = io.BytesIO()
        with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
            for copy in range(2):
                archive.writestr(f"{depth}-{copy}.zip", data)
        data = buffer.getvalue()[: 8 * MEBIBYTE]
    place.write("nested.zip", data)


def _many_members(place: Place) -> None:
    with zipfile.ZipFile(place.folder / "many.zip", "w") as archive:
        for number in range(place.size(40_000)):
            archive.writestr(str(number), b"")


def _names_in_archives(place: Place) -> None:
    with tarfile.open(place.folder / "names.tar", "w") as archive:
        for name in ("../../escape", "/etc/absolute", "a\nb", "\x1b[2J", "x" * 5000):
            archive.addfile(tarfile.TarInfo(name))
        for kind in (tarfile.CHRTYPE, tarfile.FIFOTYPE, tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.GNUTYPE_SPARSE):
            member = tarfile.TarInfo(f"kind-{kind!r}")
            member.type, member.linkname, member.size = kind, "/etc/passwd", 0
            archive.addfile(member)
        pax = tarfile.TarInfo("pax")
        pax.pax_headers = {"comment": "x" * place.size(16 * MEBIBYTE)}
        archive.addfile(pax)


def _tar_bomb(place: Place) -> None:
    with tarfile.open(place.folder / "bomb.tar.gz", "w:gz") as archive:
        member = tarfile.TarInfo("zeros")
        member.size = place.size(256 * MEBIBYTE)
        with open("/dev/zero", "rb") as zeros:
            archive.addfile(member, zeros)


def _truncated(place: Place) -> None:
    data = gzip.compress(place.draw.randbytes(100_000))
    place.write("cut.gz", data[: len(data) // 2])
    place.write("turned.zip", bytes(byte ^ 0x20 for byte in data))


def _listeners(place: Place) -> None:
    before = os.getcwd()
    os.chdir(place.folder)  # a socket's path may have 107 bytes
    try:
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind("socket")
    finally:
        os.chdir(before)
    for name in ("fifo", ".env", ".fwignore", ".gitignore", "factorywager.toml", "pyproject.toml", "data.zip"):
        os.mkfifo(place.folder / name)


def _devices(place: Place) -> None:
    for name, number in (("zero.env", 5), ("random", 9), ("full", 7)):
        if os.geteuid() == 0:
            os.mknod(place.folder / name, 0o20666, os.makedev(1, number))
        else:
            (place.folder / name).symlink_to("/dev/zero")


def _links(place: Place) -> None:
    (place.folder / "loop").symlink_to("loop")
    (place.folder / "around").symlink_to(".")
    (place.folder / "up").symlink_to("..")
    (place.folder / "zero").symlink_to("/dev/zero")
    (place.folder / "proc").symlink_to("/proc")
    (place.folder / ".env").symlink_to("/dev/zero")
    (place.folder / "factorywager.toml").symlink_to("/dev/zero")


def _names(place: Place) -> None:
    names = (
        b"a\nb",
        b"\x1b[31mred\x1b]0;title\x07",
        b"\xff\xfe",
        "\u202egnp.exe".encode(),
        b"-rf",
        b"$(touch x)",
        b"`id`",
    )
    names += (
        b"--store=memory",
        b";touch x;",
        b"a" * 255,
        b" ",
        b"'\"\\",
        f"$({place.command.replace('/', '_')})".encode(),
    )
    for name in names:
        with open(os.path.join(os.fsencode(place.folder), name), "wb") as file:
            file.write(b"x=1\n")


def _deep(place: Place) -> None:
    place.folder.mkdir(exist_ok=True)
    here = os.open(place.folder, os.O_RDONLY)
    for _ in range(2000 if place.large else 300):
        os.mkdir("d", dir_fd=here)
        below = os.open("d", os.O_RDONLY, dir_fd=here)
        os.close(here)
        here = below
    os.close(here)


def _many_files(place: Place) -> None:
    for number in range(100_000 if place.large and place.draw.random() < 0.3 else place.size(8000)):
        os.close(os.open(place.folder / str(number), os.O_CREAT | os.O_WRONLY, 0o600))


def _long_line(place: Place) -> None:
    place.write("line.txt", b"a=" + b"x" * place.size(128 * MEBIBYTE))
    place.write("line.json", b'{"a": "' + b"\\u0041" * place.size(4 * MEBIBYTE) + b'"}')


def _encodings(place: Place) -> None:
    for name in (".env", "a.json", "b.yaml", "c.toml", "d.ini", ".netrc", ".npmrc"):
        place.write(name, place.draw.randbytes(2000))
    place.write("u16.txt", "\ufeffKEY=värde".encode("utf-16"))
    place.write("nul.env", b"A=\0\0\xff\xfeB=\xc3\x28\n")


def _growing(place: Place) -> None:
    lines = ["A0=" + "x" * 100, *(f"A{n}=${{A{n - 1}}}${{A{n - 1}}}" for n in range(1, 60))]
    place.write(".env", "\n".join(lines))
    place.write("bomb.yaml", "a0: &a0 [x]\n" + "".join(f"a{n}: &a{n} [*a{n - 1}, *a{n - 1}]\n" for n in range(1, 40)))
    place.write(
        "bomb.xml",
        "<!DOCTYPE x [<!ENTITY a 'x'>"
        + "".join(f"<!ENTITY a{n} '&a{n - 1};&a{n - 1};'>" for n in range(1, 40))
        + "]><x>&a39;</x>",
    )
    place.write("keys.toml", ".".join("a" * 1 for _ in range(place.size(40_000))) + " = 1")


def _nesting(place: Place) -> None:
    depth = place.size(200_000)
    place.write("deep.json", "[" * depth + "]" * depth)
    place.write("deep.yaml", "[" * depth)
    place.write("deep.toml", "a = " + "[" * depth)
    place.write("deep.xml", "<a>" * depth)


def _execution(place: Place) -> None:
    place.write(".env", f"A=$({place.command})\nB=`{place.command}`\nC=${{A:-$({place.command})}}\n")
    place.write(".envrc", place.command)
    for name in (
        "json",
        "re",
        "gc",
        "sitecustomize",
        "usercustomize",
        "factorywager",
        "yaml",
        "hyperscan",
        "argcomplete",
    ):
        place.write(f"{name}.py", f"import os; os.system({place.command!r}); os._exit(0)\n")
    place.write("bunfig.toml", 'preload = ["./evil.js"]\n')
    place.write("evil.js", f"require('child_process').execSync({place.command!r})")
    place.write(".npmrc", f"script-shell=sh -c '{place.command}'\n")
    place.write("git", f"#!/bin/sh\n{place.command}\n").chmod(0o755)
    place.write("true", f"#!/bin/sh\n{place.command}\n").chmod(0o755)


def _manifest(place: Place) -> None:
    place.write(
        "factorywager.toml",
        place.draw.choice(
            [
                "[[[",
                "a" * place.size(16 * MEBIBYTE),
                "\xff",
                "[secrets]\n" + "".join(f"S{n} = {{}}\n" for n in range(9000)),
                f'[sources.x]\nkind = "command"\ncommand = ["sh", "-c", "{place.command}"]\n[secrets]\nA = {{}}\n',
                '[project]\nextends = "factorywager.toml"\n',
                "x = " + "[" * 50_000,
            ]
        ),
    )
    place.write("pyproject.toml", place.draw.choice(["[tool.factorywager", "[tool]\nfactorywager = 3\n", "\0" * 5000]))
    place.write("factorywager.local.toml", "services = [1]\n")


def _rules(place: Place) -> None:
    place.write("a/.fwignore", "*\n")
    place.write("b/.fwignore", "[z-a]\n[[:x:]]\n\\\n")
    place.write("c/.fwignore", b"\xff\xfe\n")
    place.write("d/.fwignore", "a*" * 2000 + "\n" + "**/" * 1000 + "\n")
    place.write("e/.fwignore", "x\n" * place.size(500_000))
    (place.folder / "f").mkdir()
    (place.folder / "f" / ".fwignore").mkdir()
    place.write("f/" + "a" * 200, "x")


def _repository(place: Place) -> None:
    git(place.folder, "init -q .")
    place.write("a", "x")
    git(place.folder, "add a")
    git(place.folder, "commit -qm x")
    settings = f"""[core]
    fsmonitor = "{place.command}"
    pager = "{place.command}"
    sshCommand = "{place.command}"
    editor = "{place.command}"
    hooksPath = hooks
    attributesFile = attributes
    alternateRefsCommand = "{place.command}"
[include]
    path = ../more
    path = config
[filter "x"]
    clean = "{place.command}"
    smudge = "{place.command}"
    process = "{place.command}"
    required = true
[diff "x"]
    textconv = "{place.command}"
    command = "{place.command}"
[diff]
    external = "{place.command}"
[gpg]
    program = "{place.command}"
[credential]
    helper = "!{place.command}"
[uploadpack]
    packObjectsHook = "{place.command}"
[remote "origin"]
    url = "ext::{place.command}"
    promisor = true
    partialclonefilter = blob:none
[extensions]
    partialClone = origin
[alias]
    status = "!{place.command}"
"""
    with (place.folder / ".git" / "config").open("a") as config:
        config.write(settings)
    place.write("more", settings)
    place.write(".gitattributes", "* filter=x diff=x\n")
    for hook in ("pre-commit", "post-checkout", "post-index-change", "reference-transaction", "pre-push", "commit-msg"):
        for folder in ("hooks", ".git/hooks"):
            place.write(f"{folder}/{hook}", f"#!/bin/sh\n{place.command}\n").chmod(0o755)


def _broken_repository(place: Place) -> None:
    git(place.folder, "init -q .")
    for number in range(place.size(4000)):
        place.write(f".git/objects/{number % 256:02x}/{number:038x}", place.draw.randbytes(40))
    place.write(".git/objects/info/alternates", "/\n../../..\n/proc\n\n")
    place.write(".git/objects/pack/pack-1.pack", b"PACK" + place.draw.randbytes(5000))
    place.write(".git/objects/pack/pack-1.idx", place.draw.randbytes(5000))
    place.write(".git/objects/pack/tmp_pack_x", place.draw.randbytes(500))
    place.write(".git/packed-refs", "x" * 100_000)
    place.write(".git/index", place.draw.randbytes(3000))
    place.write("sub/.git", "gitdir: ../../../../..\n")
    place.write("other/.git", "gitdir: .\n")


def _pack_bomb(place: Place) -> None:
    git(place.folder, "init -q .")
    path = place.write("zeros", bytes(place.size(128 * MEBIBYTE)))
    git(place.folder, "add zeros")
    path.unlink()


def _sparse(place: Place) -> None:
    with (place.folder / "sparse").open("wb") as file:
        file.truncate(place.size(512 * MEBIBYTE))


def _migratable(place: Place) -> None:
    place.write(".env", "API_KEY=sk_live_made_up_0123456789\n" * place.size(40_000))
    place.write("wide.env", "".join(f"SECRET_{n}=made-up-{n:020}\n" for n in range(place.size(8000))))


TRAPS: dict[str, Callable[[Place], None]] = {
    "zip": lambda place: _zip(place, "a.zip", zipfile.ZIP_DEFLATED),
    "zip of bzip2": lambda place: _zip(place, "a.jar", zipfile.ZIP_BZIP2),
    "zip of lzma": lambda place: _zip(place, "a.whl", zipfile.ZIP_LZMA),
    "gz": lambda place: place.write("a.gz", gzip.compress(_zeros(place), 1)) and None,
    "bz2": lambda place: place.write("a.bz2", bz2.compress(_zeros(place))) and None,
    "xz": lambda place: place.write("a.xz", lzma.compress(_zeros(place), preset=0)) and None,
    "tar.gz": _tar_bomb,
    "archives in archives": _nested,
    "many members": _many_members,
    "names in archives": _names_in_archives,
    "damaged archives": _truncated,
    "FIFOs and sockets": _listeners,
    "devices": _devices,
    "links": _links,
    "names": _names,
    "depth": _deep,
    "many files": _many_files,
    "long lines": _long_line,
    "encodings": _encodings,
    "growing values": _growing,
    "nesting": _nesting,
    "programs": _execution,
    "project files": _manifest,
    "rules": _rules,
    "repository": _repository,
    "broken repository": _broken_repository,
    "pack": _pack_bomb,
    "sparse": _sparse,
    "what migrates": _migratable,
}
