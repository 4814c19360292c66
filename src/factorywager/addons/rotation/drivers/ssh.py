"""Rotate an SSH private key, and its public key's line in the server's ``authorized_keys``.

The new line is a copy of the old one with the new key, so it keeps the same options, and each change to the file is
atomic. The user's ssh configuration is not read: another key in it would make every login check succeed.
"""

from functools import partial
from typing import Final
lazy from shlex import join

from factorywager.addons.rotation.driver import Facts, Means
from factorywager.addons.rotation.key_pairs import new_ssh_key, public_ssh_key
from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Secret
from factorywager.model.shell import redirect_input
lazy from factorywager.system.processes import Command, RunProcess, find_program
lazy from factorywager.system.supervision.private_folder import open_private_folder

OPTIONS: Final = {
    "host": "user and server: USER@HOST",
    "port": "SSH port (default: 22)",
    "file": "authorized keys file on the server (default: .ssh/authorized_keys)",
    "option": "ssh_config(5) option, for example UserKnownHostsFile=… (repeatable)",
}

# ssh's own status: it did not get as far as the command
_FAILED: Final = 255
_DENIED: Final = "Permission denied"
_DONE_MARKER: Final = "factorywager-has-run"  # what a script prints at its end

# The new file gets the permissions of the old one, and a symlink stays a symlink.
_SCRIPT_PRELUDE: Final = (
    'set -e; umask 077; f=$1; if [ -L "$f" ]; then f=$(readlink -f "$f"); fi; t="$f.$$"; trap \'rm -f "$t"\' EXIT; '
    'cp -p "$f" "$t"; '
)
# A key that is already listed is kept, because the other key's line, which would be copied, may be gone.
_ADD: Final = (
    _SCRIPT_PRELUDE
    + 'grep -qF "$2" "$f" || { { grep "" "$f"; grep -F "$3" "$f" | sed "s#$3#$2#"; } > "$t"; mv "$t" "$f"; }'
)
# 1 means that no line is left; any other status, that the new file is not whole, as on a full disk.
_REMOVE: Final = _SCRIPT_PRELUDE + '{ grep -vF "$2" "$f" || [ $? = 1 ]; } > "$t"; mv "$t" "$f"'

# Ends every session of the user but this one: a process of sshd that serves one is called "sshd: USER@pts/0", from
# OpenSSH 9.8 on "sshd-session: …".  Ancestors are this one's.  The second form of ps is busybox's.
_END_SESSIONS: Final = """
{ ps -A -o pid= -o ppid= -o args= 2>/dev/null || ps -o pid,ppid,args; } | awk -v own=$$ -v user="$(id -un)@" '
    { above[$1] = $2 }
    ($3 == "sshd:" || $3 == "sshd-session:") && index($4, user) == 1 { serving[$1] = 1 }
    END { for (; own > 1; own = above[own]) delete serving[own]; for (each in serving) print each }
' | while read -r each; do kill "$each" 2>/dev/null || :; done
"""


def make(means: Means) -> Flow[SshKeyDriver]:
    """Create the driver.

    Raises:
        ArgumentValueError: the option `host` does not tell where the key logs in.
    """
    yield from ()
    if "@" not in means.options.get("host", "") or means.options["host"].startswith("-"):
        raise ArgumentValueError(
            "the `ssh` driver needs the user and server that the key logs in to",
            hint="specify the user and server (options=host=USER@HOST)",
        )
    return SshKeyDriver(means)


class SshKeyDriver:
    """Rotates an SSH key by editing ``authorized_keys`` over ssh."""

    facts = Facts(overlap=True)

    def __init__(self, means: Means) -> None:
        options = means.options
        configured = options.get("option", ())
        words = [configured] if isinstance(configured, str) else configured
        default_options = (
            "BatchMode=yes",
            "IdentitiesOnly=yes",
            "IdentityAgent=none",
            "LogLevel=ERROR",
            "ControlPath=none",
        )
        self._ssh_args = [word for option in (*default_options, *words) for word in ("-o", option)]
        self._ssh_args += ["-F", "none", "-p", str(options.get("port", 22)), options["host"]]
        self._file = options.get("file", ".ssh/authorized_keys")
        self._means = means

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        value = _bytes(old)
        new: Secret = yield Work(lambda: Secret(new_ssh_key(value)), self._deadline)
        return new

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        if old is None:
            raise ConflictError("the server rejects the stored key, so a new key cannot be added")
        ours, theirs = _bytes(new), _bytes(old)
        for value in (theirs, ours):  # after an interruption either may be the one that logs in
            if (yield from self._run(value, _ADD, public_ssh_key(ours), public_ssh_key(theirs))):
                return
        raise ConflictError("the server accepts neither the old key nor the new one")

    def verify(self, value: Secret) -> Flow[bool]:
        return self._run(_bytes(value), "true")

    def drain(self, old: Secret) -> Flow[bool]:
        yield from ()
        return True

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        yield from self._run(_bytes(valid), _REMOVE, public_ssh_key(_bytes(value)))
        if sessions:  # of every key, since the server does not tell with which one a session began
            yield from self._run(_bytes(valid), _END_SESSIONS)

    # --- internals ----------------------------------------------------------------------------------

    @property
    def _deadline(self) -> Deadline:
        return Deadline(self._means.operations.timeout)

    def _run(self, key: bytes, script: str, *words: str) -> Flow[bool]:
        """Run a script on the server. Returns whether the key can log in."""
        logs_in: bool = yield Work(partial(self._run_blocking, key, script, words), self._deadline)
        return logs_in

    def _run_blocking(self, key: bytes, script: str, words: tuple[str, ...]) -> bool:
        environment = self._means.environment
        files = open_private_folder(environment)
        try:
            path = files.put("key", key, 0o600)
            remote_command = join(["sh", "-c", f"{script}\necho {_DONE_MARKER}", "sh", self._file, *words])
            argv = [find_program("ssh", environment), "-i", path, *self._ssh_args, remote_command]
            finished = RunProcess(Command(argv, environment, self._means.directory), self._deadline).perform()
        finally:
            files.close()
        if finished.status == _FAILED and _DENIED in finished.error_line:
            return False
        if finished.status:
            raise PlatformError(
                f"{self._ssh_args[-1]}: {finished.error_line or 'unknown error'}", native=finished.status
            )
        if _DONE_MARKER.encode() not in finished.output:
            raise ConflictError(
                f"{self._ssh_args[-1]} restricts this key to a forced command, so it cannot be rotated automatically",
                hint=f"replace the key in authorized_keys yourself, then store the new private key with "
                f"`{redirect_input('fw set NAME')}`",
            )
        return True


def _bytes(value: Secret) -> bytes:
    with value.bytes as view:
        return bytes(view)
