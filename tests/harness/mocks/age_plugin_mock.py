"""`age-plugin-mock`: an age plugin that stands in for hardware. It shares no code with the product.

Like real plugins, it encrypts to a public key without the device. Its identity holds either an X25519 key that the TPM
of `TPM2TOOLS_TCTI` has sealed under a PIN, or the key itself. `MOCK_PLUGIN` selects a behaviour, and each start is
logged to `MOCK_PLUGIN_LOG`.
"""

import base64
import hashlib
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

PIN = "471100"
_ALPHABET = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"


def encode_bech32(prefix: str, raw: bytes) -> str:
    bits = "".join(f"{byte:08b}" for byte in raw)
    data = [int(bits[at : at + 5].ljust(5, "0"), 2) for at in range(0, len(bits), 5)]
    check = 1
    for value in [*(ord(c) >> 5 for c in prefix), 0, *(ord(c) & 31 for c in prefix), *data, *[0] * 6]:
        top, check = check >> 25, (check & 0x1FFFFFF) << 5 ^ value
        for at, term in enumerate((0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3)):
            check ^= term * (top >> at & 1)
    data += [(check ^ 1) >> 5 * at & 31 for at in reversed(range(6))]
    return f"{prefix}1{''.join(_ALPHABET[each] for each in data)}"


def _decode_bech32(text: str) -> bytes:
    bits = "".join(f"{_ALPHABET.index(c):05b}" for c in text.lower().rpartition("1")[2][:-6])
    return bytes(int(bits[at : at + 8], 2) for at in range(0, len(bits) - 7, 8))


def generate_key(tcti: str | None = None) -> tuple[str, str]:
    """Return an identity file and its public key."""
    key = X25519PrivateKey.generate()
    point, private = key.public_key().public_bytes_raw(), key.private_bytes_raw()
    if tcti is not None:
        with tempfile.TemporaryDirectory() as folder:
            _run_tpm(tcti, folder, "createprimary -G ecc -c parent").check_returncode()
            _run_tpm(tcti, folder, f"create -C parent -i - -p str:{PIN} -u u -r r", private).check_returncode()
            private = Path(folder, "u").read_bytes() + Path(folder, "r").read_bytes()
    public = encode_bech32("age1mock", point)
    identity = encode_bech32("age-plugin-mock-", point + private).upper()
    return f"#       Serial: 1, Slot: 1\n#    Recipient: {public}\n\n{identity}\n", public


def _run_tpm(tcti: str, folder: str, line: str, given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    env = {**os.environ, "TPM2TOOLS_TCTI": tcti}
    done = subprocess.run(f"tpm2_{line}".split(), input=given, capture_output=True, cwd=folder, env=env, check=False)
    subprocess.run(["tpm2_flushcontext", "-t"], capture_output=True, env=env, check=False)
    return done


def _send(head: str, body: bytes = b"") -> None:
    text = _encode(body)
    print(f"-> {head}", *(text[at : at + 64] for at in range(0, len(text) + 1, 64)), sep="\n", flush=True)


def _encode(raw: bytes) -> str:
    return base64.b64encode(raw).decode().rstrip("=")


def _receive() -> tuple[list[str], bytes]:
    head, text = input().split()[1:], ""
    while len(line := input()) == 64:
        text += line
    return head, base64.b64decode(f"{text}{line}==")


def _ask(head: str, body: bytes = b"") -> tuple[list[str], bytes]:
    _send(head, body)
    return _receive()


def _make_cipher(private: X25519PrivateKey, point: bytes) -> ChaCha20Poly1305:
    return ChaCha20Poly1305(hashlib.sha256(private.exchange(X25519PublicKey.from_public_bytes(point))).digest())


def _unseal(blob: bytes) -> bytes:
    tcti, size = os.environ["TPM2TOOLS_TCTI"], 2 + int.from_bytes(blob[:2])
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "u").write_bytes(blob[:size])
        Path(folder, "r").write_bytes(blob[size:])
        if _run_tpm(tcti, folder, "createprimary -G ecc -c parent").returncode:
            raise LookupError("no TPM found")
        pin = _ask("request-secret", b"Enter the PIN:")[1]
        done = _run_tpm(tcti, folder, "load -C parent -u u -r r -c key")
        done = done if done.returncode else _run_tpm(tcti, folder, f"unseal -c key -p hex:{pin.hex()}")
    if done.returncode:
        raise LookupError("the TPM is locked out" if b"lockout" in done.stderr else "wrong PIN")
    return done.stdout


def _get_private_key(blob: bytes, behaviour: str) -> bytes | None:
    if len(blob) > 32:
        return _unseal(blob)
    if behaviour == "pin" and (pin := _ask("request-secret", b"Enter the PIN:")[1].decode()) != PIN:
        raise LookupError(f"wrong PIN {pin}")
    if behaviour == "touch":
        _ask("msg", b"Touch your key\x1b[2J")
    if behaviour == "unplugged":
        answer, _ = _ask(f"confirm {_encode(b'Plugged in')} {_encode(b'Skip')}", b"Insert your key")
        return blob if answer == ["ok", "yes"] else None
    return blob


def main() -> None:
    behaviour = os.environ.get("MOCK_PLUGIN", "")
    with open(os.environ.get("MOCK_PLUGIN_LOG", os.devnull), "a") as log:
        print(sys.argv[1], file=log)
    if behaviour == "hang":
        signal.pause()
    if behaviour in ("crash", "garbage"):
        print("Segmentation fault\n" * (behaviour == "garbage"), end="")
        sys.exit(1)
    said = list(iter(_receive, (["done"], b"")))
    keys = [_decode_bech32(head[1]) for head, _ in said if head[0] in ("add-recipient", "add-identity")]
    assert _ask("grease-x y", b"z")[0] == ["unsupported"]
    try:
        for head, body in said:
            for key in keys:
                tag = key[:4].hex()
                if head[0] == "wrap-file-key":
                    share = X25519PrivateKey.generate()
                    sealed = _make_cipher(share, key[:32]).encrypt(bytes(12), body, None)
                    _ask(f"recipient-stanza 0 mock {tag} {share.public_key().public_bytes_raw().hex()}", sealed)
                elif head[2:4] == ["mock", tag] and (private := _get_private_key(key[32:], behaviour)):
                    cipher = _make_cipher(X25519PrivateKey.from_private_bytes(private), bytes.fromhex(head[4]))
                    _ask("file-key 0", cipher.decrypt(bytes(12), body, None))
    except (LookupError, InvalidTag) as error:
        _ask("error internal", str(error).encode())
    _send("done")


def install_plugin(directory: Path) -> Path:
    """Put the plugin in a directory, and return its path."""
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / "age-plugin-mock"
    path.write_text(f'#!/bin/sh\nexec "{sys.executable}" -I "{__file__}" "$@"\n')
    path.chmod(0o755)
    return path


if __name__ == "__main__":
    main()
