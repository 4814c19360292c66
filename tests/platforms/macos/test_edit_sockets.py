"""`edit` below a Mac's long temporary directory, with a mock of VS Code that reports the paths of its sockets."""

import pytest

from harness.command_line import CommandLine

_USUAL = "/private/var/folders/zz/zyxvpxvq6csfxvn_n0000000000000/T"


@pytest.mark.long
def test_vs_code_s_sockets_fit_into_103_bytes(command: CommandLine) -> None:
    code = command.directory / "code"
    code.write_text(
        '#!/bin/sh\nwhile [ "$1" != --user-data-dir ]; do shift; done\n'
        'printf "%s\\n" "$2/1.10-main.sock" "$TMPDIR/vscode-git-0123456789.sock" > sockets\n'
    )
    code.chmod(0o755)
    command.env |= {"EDITOR": str(code), "TMPDIR": str(command.directory), "FACTORYWAGER_INTERACTIVE": "1"}
    command.fw("set token", stdin="example-value")
    command.on_a_mac("edit", "token")
    for path in (command.directory / "sockets").read_text().splitlines():
        assert len(_USUAL + path.removeprefix(str(command.directory))) <= 103
