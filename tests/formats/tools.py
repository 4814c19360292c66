"""For each format a file as people have them, the tool's own reading of any such file, and which texts it can hold."""

import configparser
import json
import netrc
import os
import re
import subprocess
import tempfile
from base64 import b64decode, decodebytes, urlsafe_b64decode
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from factorywager.formats.document import join_key_path
from harness.parts import require

from .node import node

SAMPLES = Path(__file__).with_name("samples")
BOM = b"\xef\xbb\xbf"


class Tool(NamedTuple):
    """A format as its tool sees it.

    Attributes:
        samples: files of the format; every value in them is made up.
        read: the values by key; raises what the tool raises.
        holds: whether the format has any way to write this text for the value with this key.
    """

    format: str
    samples: tuple[bytes, ...]
    read: Callable[[bytes], dict[str, str]]
    holds: Callable[[str, str], bool]


def _in_a_file(read: Callable[[str], dict[str, str]]) -> Callable[[bytes], dict[str, str]]:
    """For tools that open their file themselves."""

    def of_bytes(raw: bytes) -> dict[str, str]:
        with tempfile.NamedTemporaryFile() as file:
            Path(file.name).write_bytes(raw)
            return read(file.name)

    return of_bytes


def flat(value: Any, *path: str | int) -> dict[str, str]:
    """Every text of nested values by its key."""
    if isinstance(value, dict):
        return {key: text for name, child in value.items() for key, text in flat(child, *path, str(name)).items()}
    if isinstance(value, list):
        return {key: text for at, child in enumerate(value) for key, text in flat(child, *path, at).items()}
    return {join_key_path(path): value} if isinstance(value, str) else {}


def _json(raw: bytes) -> dict[str, str]:
    return flat(json.loads(raw.decode("utf-8-sig"), parse_int=str))


def _dotenv(file: str) -> dict[str, str]:
    from dotenv import dotenv_values

    return {name: value or "" for name, value in dotenv_values(file).items()}


_BASH = r"""
before=" $(compgen -v | tr '\n' ' ') "
. "$1" >/dev/null 2>&1 </dev/null
for name in $(compgen -v); do
  case "$before before name PIPESTATUS " in *" $name "*) ;; *) printf '%s\0%s\0' "$name" "${!name}" ;; esac
done
"""


def _bash(file: str) -> dict[str, str]:
    """Every variable that bash has after it has run the file, and did not have before."""
    (program,) = require("bash")
    command = [program, "--norc", "--noprofile", "-c", _BASH, "bash", file]
    environment = {"PATH": os.defpath, "LC_ALL": "C.UTF-8"}
    shown = subprocess.run(command, capture_output=True, check=True, timeout=60, env=environment).stdout.decode()
    words = shown.split("\0")[:-1]
    return dict(zip(words[::2], words[1::2], strict=True))


def _fish(file: str) -> dict[str, str]:
    """Every variable that fish has after it has run the file, and did not have before."""
    (program,) = require("fish")
    script = (
        "set before (set -n); eval (string collect <$argv[1]); for name in (set -n | string match -r '^[A-Z].*');"
        r"contains $name $before; or printf '%s\0%s\0' $name $$name; end"
    )
    with tempfile.TemporaryDirectory() as home:
        environment = {"PATH": os.defpath, "LC_ALL": "C.UTF-8", "HOME": home}
        done = subprocess.run([program, "-Nc", script, file], capture_output=True, timeout=60, env=environment)
    assert not done.stderr, done.stderr
    words = done.stdout.decode().split("\0")[:-1]
    return dict(zip(words[::2], words[1::2], strict=True))


def _botocore(file: str) -> dict[str, str]:
    from botocore.configloader import raw_config_parse

    return flat(raw_config_parse(file, parse_subsections=False))


def _configparser(file: str) -> dict[str, str]:
    parser = configparser.RawConfigParser()
    parser.read(file)
    return flat({section: dict(parser.items(section)) for section in parser.sections()})


def python_keyring(file: str) -> dict[str, str]:
    """What `keyrings.alt.file_base.Keyring.get_password` returns for each service and user of the file."""
    parser = configparser.RawConfigParser()
    parser.read(file)

    def unescaped(name: str) -> str:
        return re.sub(rb"_([0-9A-Fa-f]{2})", lambda code: bytes([int(code[1], 16)]), name.encode()).decode()

    return {
        join_key_path((unescaped(section), unescaped(user))): decodebytes(text.encode()).decode()
        for section in parser.sections()
        for user, text in parser.items(section)
    }


def _rclone(file: str) -> dict[str, str]:
    """By the rules of rclone's `obscure.go`; `test_rclone.py` has what rclone itself writes."""
    from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

    key = bytes.fromhex("9c935b48730a554d6bfd7c63c886a92bd390198eb8128afbf4de162b8b95f638")
    found = _configparser(file)
    for name in [name for name in found if name.endswith((".pass", ".password"))]:
        data = urlsafe_b64decode(found[name] + "==")
        found[name] = Cipher(algorithms.AES256(key), modes.CTR(data[:16])).decryptor().update(data[16:]).decode()
    return found


def _netrc(file: str) -> dict[str, str]:
    found = {}
    for host, (login, account, password) in netrc.netrc(file).hosts.items():
        fields = {"login": login, "account": account, "password": password}
        found |= {join_key_path((host, field)): text for field, text in fields.items() if text}
    return found


def _docker(file: str) -> dict[str, str]:
    from docker.auth import load_config

    document = flat(json.loads(Path(file).read_text(), parse_int=str))
    accounts = load_config(file).auths
    for host, account in accounts.items():
        if join_key_path(("auths", host, "auth")) in document:
            document[join_key_path(("auths", host, "auth"))] = account["password"]
    return document


def _git(raw: bytes) -> dict[str, str]:
    """By the rules; `test_programs.py` asks git itself."""
    from urllib.parse import unquote, urlsplit

    found: dict[str, str] = {}
    for line in raw.decode().split("\n"):
        if "@" in line:
            url = urlsplit(line)
            found.setdefault(f"{url.scheme}://{url.username}@{line.partition('@')[2]}", unquote(url.password or ""))
    return found


def _pgpass(raw: bytes) -> dict[str, str]:
    """By the rules; `test_programs.py` asks psql itself."""
    found: dict[str, str] = {}
    for line in raw.decode().split("\n"):
        fields = re.split(r"(?<!\\):", line.rstrip("\r").replace(r"\\", "\0"))
        if len(fields) == 5 and not line.startswith("#"):
            password = fields[4].replace("\\", "").replace("\0", "\\")
            found.setdefault(":".join(fields[:4]).replace("\0", r"\\"), password)
    return found


def _pg_service(raw: bytes) -> dict[str, str]:
    """By the rules, as above."""
    found: dict[str, str] = {}
    service = ""
    for line in (line.strip("\t\v\f\r ") for line in raw.decode().split("\n")):
        if line.startswith("["):
            service = line[1:-1]
        elif line and line[0] != "#":
            found.setdefault(join_key_path((service, line.partition("=")[0])), line.partition("=")[2])
    return found


def _mariadb(file: str) -> dict[str, str]:
    """Every option after its group; an option without a value has no place."""
    (program,) = require("my_print_defaults")
    found: dict[str, str] = {}
    for group in dict.fromkeys(re.findall(rb"^ *\[(\w+)", Path(file).read_bytes(), re.MULTILINE)):
        command = [program, f"--defaults-file={file}", group.decode()]
        shown = subprocess.run(command, capture_output=True, check=True, timeout=60).stdout.decode()
        for option in re.split(r"(?:\A|\n)--", shown.removesuffix("\n"))[1:]:
            if "=" in option:
                found[join_key_path((group.decode(), option.partition("=")[0]))] = option.partition("=")[2]
    return found


def _ini_holds(key: str, text: str) -> bool:
    """Lines are stripped, those that begin like a comment are left out, and empty ones at the end."""
    lines = text.split("\n")
    return (
        "\r" not in text
        and all(line == line.strip() for line in lines)
        and not any(line.startswith(("#", ";")) for line in lines[1:])
        and (len(lines) == 1 or bool(lines[-1]))
    )


def _npm(raw: bytes) -> dict[str, str]:
    """By npm's own code, in one Node that stays for all the tests."""
    document = node().ask("npmrc", raw.decode("utf-8"))
    return {key: value for key, value in flat(document).items() if value not in ("true", "false", "null")}


def _npm_holds(key: str, text: str) -> bool:
    space = "\t\n\v\f\r \xa0\u1680\u2028\u2029\u202f\u205f\u3000\ufeff" + "".join(map(chr, range(0x2000, 0x200B)))
    if text != text.strip(space) or text in ("true", "false", "null"):
        return False
    # with a comment behind it a value cannot be quoted
    return "username" not in key or re.search("[\r\n\u2028\u2029]", text) is None


def _yaml(raw: bytes) -> dict[str, str]:
    """Every text as PyYAML's tree has it, and numbers and dates as they are written."""
    import yaml

    class AsWritten(yaml.SafeLoader):
        pass

    for kind in ("int", "float", "timestamp"):
        AsWritten.add_constructor(f"tag:yaml.org,2002:{kind}", lambda loader, node: node.value)
    return flat(yaml.load(raw, AsWritten))


def _kube(raw: bytes) -> dict[str, str]:
    """By its rules: of lists whose members have distinct names the name stands for the number."""
    found = {}
    every = _yaml(raw)
    for key, value in every.items():
        listed = re.match(r"(clusters|contexts|users)\[(\d)\]\.", key)
        if listed:
            title = every[f"{listed[0]}name"]
            if title != "twin":
                if key == f"{listed[0]}name":
                    continue
                key = f"{join_key_path((listed[1], title))}.{key[listed.end() :]}"
        if key.endswith("-data") and value.startswith("Znc6Ly"):  # base64 of fw:/
            value = b64decode(value).decode()
        found[key] = value
    return found


def _toml(raw: bytes) -> dict[str, str]:
    import tomllib

    def texts(value: Any) -> Any:
        if isinstance(value, dict):
            return {name: texts(child) for name, child in value.items()}
        if isinstance(value, list):
            return [texts(child) for child in value]
        return str(value) if isinstance(value, (int, float)) and not isinstance(value, bool) else value

    return flat(texts(tomllib.loads(raw.decode("utf-8-sig"))))


def _csv(raw: bytes) -> dict[str, str]:
    """For files with these columns."""
    import csv
    import io

    header, *rows = [row for row in csv.reader(io.StringIO(raw.decode(), newline="")) if row]
    titles = [row[0] for row in rows]
    found = {}
    for at, row in enumerate(rows):
        earlier = titles[:at].count(row[0])
        title = (at,) if not row[0] else (row[0],) if titles.count(row[0]) == 1 else (row[0], earlier)
        for column, text in list(enumerate(row))[1:]:
            found[join_key_path((*title, header[column] if column < len(header) else column))] = text
    return found


def _bitwarden(raw: bytes) -> dict[str, str]:
    """For the sample's names."""
    called = {
        "items[0]": "GitHub[0]", "items[1]": "GitHub[1]", "items[2]": "Card", "items[3]": "[3]",
        "GitHub[0].fields[0]": "GitHub[0].PAT", "GitHub[0].fields[1]": "GitHub[0][1]",
    }  # fmt: skip
    document = json.loads(raw, parse_int=str)
    for item in document["items"]:
        del item["name"]
        for field in item.get("fields", []):
            del field["name"]
    found = {}
    for key, value in flat(document).items():
        for prefix, name in called.items():
            if key.startswith(f"{prefix}.") and (".fields[" not in prefix or key.endswith(".value")):
                key = name + key[len(prefix) :]
        found[key] = value
    return found


def _samples(form: str) -> tuple[bytes, ...]:
    """The files of this format in `samples`, also with the line ends of Windows and a byte-order mark if it may be."""
    raws = [path.read_bytes() for path in sorted(SAMPLES.glob(f"{form}-*"))]
    variants = list(raws)
    if form not in ("git-credentials", "shell", "fish"):
        variants += [raw.replace(b"\n", b"\r\n") for raw in raws]
    if form in ("dotenv", "npmrc", "bitwarden", "json", "yaml", "csv"):
        variants += [BOM + raw.removeprefix(BOM) for raw in raws]
    return tuple(dict.fromkeys(variants))


def _tool(
    form: str, read: Callable[[bytes], dict[str, str]], holds: Callable[[str, str], bool] = lambda key, text: True
) -> Tool:
    return Tool(form, _samples(form), read, holds)


TOOLS = (
    _tool("dotenv", _in_a_file(_dotenv), lambda key, text: re.search(r"\$\{[^}:]*(:-[^}]*)?\}", text) is None),
    _tool("shell", _in_a_file(_bash)),
    _tool("fish", _in_a_file(_fish)),
    _tool("aws", _in_a_file(_botocore), _ini_holds),
    _tool("pypirc", _in_a_file(_configparser), _ini_holds),
    _tool("pip", _in_a_file(_configparser), _ini_holds),
    _tool("npmrc", _npm, _npm_holds),
    _tool("netrc", _in_a_file(_netrc), lambda key, text: re.search("[\r\n]", text) is None),
    _tool("docker", _in_a_file(_docker)),
    _tool("git-credentials", _git),
    _tool("pgpass", _pgpass, lambda key, text: "\n" not in text and not text.endswith("\r")),
    _tool("pg-service", _pg_service, lambda key, text: "\n" not in text and text == text.rstrip("\t\v\f\r ")),
    _tool("mysql", _in_a_file(_mariadb)),
    _tool("kube", _kube),
    _tool("cargo", _toml),
    _tool("gh", _yaml),
    _tool("bitwarden", _bitwarden),
    _tool("bundler", _yaml),
    _tool("keyring", _in_a_file(python_keyring)),
    _tool("rclone", _in_a_file(_rclone), lambda key, text: key.endswith("pass") or _ini_holds(key, text)),
    _tool("json", _json),
    _tool("yaml", _yaml),
    _tool("toml", _toml),
    _tool("csv", _csv),
)
