"""kubectl: an ``exec`` plug-in in the place of a user's token or key, in the form in which kubectl writes its file.

Every kubectl since 1.11 knows the protocol `v1beta1`, and only those from 1.22 on know `v1`, which says the same
(client-go, ``plugin/pkg/client/auth/exec``).
"""

import json
import os
import re
from base64 import b64decode, b64encode
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from factorywager.addons.integrations.helpers import kubectl as helper
from factorywager.errors import CorruptError, NotFoundError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.model.credential_request import CredentialRequest, FoundCredential, format_credential_name
lazy from factorywager.formats.structured.yaml_tree import read_documents
lazy from factorywager.system.files.reading import decode_file_text, encode_file_text

from .change import (
    Exists,
    LoginCall,
    ToolChange,
    ToolLogin,
    restore_windows_marks,
    setting_conflict_error,
    split_path_list,
    strip_windows_marks,
)
from .logins import StoredLogins
from .round_trip import should_keep_comment

PROGRAM: Final = "factorywager"
SETTING: Final = re.compile(r"^[^#\n]*\bcommand: .*factorywager", re.MULTILINE)
HAS_STANDALONE_FILES: Final = True  # each file that `KUBECONFIG` lists can also be used alone
RENAMING_HINT: Final = (
    "rename the user in the kubeconfig that you are adding, under `users` and `contexts`, then try again"
)

_USERS: Final = re.compile(r"^users:\n(?:(?:-| ).*\n?)*", re.MULTILINE)
_USER: Final = re.compile(
    r"^( *)- name: (\S+(?: +[^\s#]\S*)*)(?: +#.*)?\n\1  user:(?: \{\})?\n?((?:\1    .*(?:\n|\Z))*)", re.MULTILINE
)
_CLUSTER_FIELD: Final = re.compile(r"\b(server|proxy-url|tls-server-name|certificate-authority(?:-data)?): +(\S+)")
_COMMENT: Final = re.compile(r"(?:^|\s+)#.*")
_COMMENT_LINE: Final = re.compile(r"^ *#.*", re.MULTILINE)
_FIELD_COMMENT: Final = re.compile(r"""^( *)[\w-]+: +(?:"[^"\n]*"|'[^'\n]*'|[^\s"']\S*) +(#.*)""", re.MULTILINE)
_NO_SCALAR: Final = re.compile(r"^ *[\w-]+: +[&*!|>]", re.MULTILINE)  # an anchor, an alias, a tag or a block
_EMBEDDED_FIELDS: Final = ("token", "client-certificate-data", "client-key-data")
_CREDENTIALS: Final = (*_EMBEDDED_FIELDS, "tokenFile", "client-certificate", "client-key", "username", "auth-provider")
_SECRET_FIELDS: Final = ("token", "client-key-data", "password", "id-token", "refresh-token", "access-token")
_LAYOUT: Final = "kubectl's standard layout (YAML in UTF-8 with sorted keys, not JSON)"
_LAYOUT_FIX: Final = "replace the file with the output of `kubectl config view --raw --kubeconfig FILE`"
_EXEC: Final = re.compile(r"^( *)exec:\n(?:\1 .*(?:\n|\Z))*", re.MULTILINE)
_PEM: Final = re.compile(r"-----BEGIN .*?-----END [^-]*-----\s*", re.DOTALL)
_OWN_COMMAND: Final = "command: factorywager"
_V1_API: Final = re.compile(r"(?<=apiVersion: client\.authentication\.k8s\.io/)v1$", re.MULTILINE)
# With `--dry-run=client` kubectl reads the user's plug-in and sends nothing.  Google's kubectl also asks the server for
# its version: nothing can listen at port 0, so it gets no answer, and the token stays here.
_CHECK: Final = ("create", "configmap", "x", "--dry-run=client", "--output=name", "--server=https://127.0.0.1:0")
_ARGUMENTS: Final = re.compile(r"^ *args: \[(.*)\]$", re.MULTILINE)
_WORD: Final = re.compile(r'"(?:\\.|[^"\\])*"|[^\s,]+')
_INFO: Final = {  # as client-go writes it
    "kind": "ExecCredential",
    "apiVersion": "client.authentication.k8s.io/v1beta1",
    "spec": {"interactive": False},
}
_PLUGIN: Final = """exec:
  apiVersion: client.authentication.k8s.io/v1beta1
  args: [helper, kubectl, {name}]
  command: factorywager
  interactiveMode: IfAvailable
"""


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """The files of ``KUBECONFIG``, all of which kubectl reads."""
    if environment.get("APPDATA"):  # on Windows, the first home that has the file (client-go, util/homedir)
        homes = (environment.get("HOME"), environment.get("HOMEDRIVE", "") + environment.get("HOMEPATH", ""))
        home = next((folder for folder in homes if folder and exists(f"{folder}/.kube/config")), home)
    return split_path_list(environment.get("KUBECONFIG", ""), environment) or [f"{home}/.kube/config"]


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    plain = [*map(strip_windows_marks, texts)]
    planned = _move_credentials(paths, plain, places)
    unmoved = [] if places else _describe_unmoved(paths, planned.texts)
    if planned.texts == plain and not any(_OWN_COMMAND in (text or "") for text in plain):
        error = setting_conflict_error(paths[0], "no user has an embedded token or key without other settings")
        error.hint = "; ".join(unmoved) or "run `fw integrate kubectl USER` to set up a user without credentials"
        raise error
    return planned._replace(texts=[*map(restore_windows_marks, planned.texts, texts)], unmoved=unmoved)


def _move_credentials(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str]) -> ToolChange:
    users = _index_users(paths, texts)
    written = list(texts)
    values: dict[str, str] = {}
    needed_entry = None
    for name in places or users:
        if name not in users:
            raise NotFoundError(
                f"no user named {name} in {paths[0]}",
                hint=f"run `kubectl config get-users` to list the users; if it is among them, {_LAYOUT_FIX}",
            )
        file_number, user = users[name]
        text = written[file_number] or ""
        block = user[3]
        plugin, plugin_entry = _find_plugin(block)
        fields = _parse_user_fields(block.replace(plugin, ""))

        # `kubectl config set-credentials` writes newer credentials beside our plug-in, and those move too.
        has_newer = plugin_entry == name and _is_complete(fields)
        if _OWN_COMMAND in block and not has_newer:
            # Our earlier versions wrote the protocol `v1`, which kubectl before 1.22 does not know.
            written[file_number] = text.replace(block, _V1_API.sub("v1beta1", block))
            continue
        # A user without credentials is set up only on request, as in `fw integrate kubectl work`.
        if not fields and not places:
            continue
        # The plug-in replaces the whole block, so another field, such as `as: ada`, would be lost.
        if not fields.keys() <= set(_EMBEDDED_FIELDS) or _NO_SCALAR.search(block):
            if places:
                problem = f"user {name} uses an unsupported kind of credentials"
                raise setting_conflict_error(paths[file_number], problem)
            continue

        if fields:
            values[format_credential_name("kubectl", name)] = _build_credential(fields, name, paths[file_number])
        else:
            needed_entry = format_credential_name("kubectl", name)
        written[file_number] = _replace_with_plugin(text, user, name)

    return ToolChange(written, values, needed_entry)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    written = list(texts)
    for file_number, text in enumerate(texts):
        for user in _users(text or ""):
            plugin, name = _find_plugin(user[3])
            if not plugin:
                continue

            block = user[3].replace(plugin, "")
            if not _parse_user_fields(block).keys() & {*_CREDENTIALS}:
                fields = yield from _read_fields(format_credential_name("kubectl", name), logins)
                block = user[3].replace(
                    plugin, "".join(f"{user[1]}    {key}: {value}\n" for key, value in fields.items())
                )
            head = user[0].removesuffix(user[3])
            written[file_number] = (written[file_number] or "").replace(
                user[0], head + block if block else f"{head.rstrip()} {{}}\n", 1
            )
    return written


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    name = login.entry.removeprefix("kubectl:")
    users = (user for text in texts for user in _users(strip_windows_marks(text) or ""))
    block = next(user[3] for user in users if user[2].strip("\"'") == name)
    match = _ARGUMENTS.search(block)
    words = [json.loads(word) if word[0] == '"' else word for word in _WORD.findall(match[1] if match else "")]
    program = _COMMENT_LINE.sub("", block).partition("command: ")[2].partition("\n")[0]

    def check_output(output: str) -> bool:
        status = json.loads(output)["status"]
        parts = ["".join(text.split()) for key, text in status.items() if key != "expirationTimestamp"]
        compact = "".join(login.value.split())
        return sum(map(len, parts)) == len(compact) > 0 and all(part in compact for part in parts)

    return (
        LoginCall(("kubectl", *_CHECK, f"--user={name}"), lambda output: output.startswith("configmap/"), checks=True),
        LoginCall((program, *words), check_output, environment={"KUBERNETES_EXEC_INFO": json.dumps(_INFO)}),
    )


def uses_entry(text: str, name: str) -> bool:
    """Whether a kubeconfig has a user who gets this entry, and has no newer credentials in the file."""
    for user in _users(text):
        plugin, plugin_entry = _find_plugin(user[3])
        if not plugin or format_credential_name("kubectl", plugin_entry) != name:
            continue
        fields = _parse_user_fields(user[3].replace(plugin, ""))
        if fields.keys().isdisjoint(_CREDENTIALS):
            return True
    return False


def accepts_renewal(texts: Sequence[str], sources: Sequence[str], name: str, value: str) -> bool:
    """Whether the kubeconfigs have one and the same cluster, so that no other server gets the credentials."""
    # Behind a tunnel, different clusters have the same address, but not the same authority.
    first, *others = [sorted(_CLUSTER_FIELD.findall(text)) for text in (*texts, *sources)]
    # Each kubeconfig's folder may have its own `ca.crt`.
    if any(key == "certificate-authority" and not os.path.isabs(path) for key, path in first):
        return False
    servers = {address for key, address in first if key == "server"}
    return len(servers) == 1 and all(fields == first for fields in others)


def _describe_unmoved(paths: Sequence[str], texts: Sequence[str | None]) -> list[str]:
    """Return a warning for each user whose secret is left. It parses the files, so it sees users in any layout."""
    warnings = []
    earlier_names = set()
    for path in dict.fromkeys(paths):  # `KUBECONFIG` may list a file twice
        text = texts[paths.index(path)]
        try:
            users = _parse_users(text or "", path)
        except CorruptError:
            warnings.append(f"{path} is not valid YAML, so credentials in it may stay in plaintext")
            continue

        editable_names = {user[2].strip("\"'") for user in _users(text or "")}
        for name, fields in users:
            if name in earlier_names:
                reason = "kubectl takes an earlier user of that name"
            elif name in editable_names:
                reason = "it has other settings too, or a value on several lines"
            else:
                reason = f"it is not in {_LAYOUT}; {_LAYOUT_FIX}, and repeat this command"
            earlier_names.add(name)
            if _has_secret(fields):
                warnings.append(f"{path}: the credentials of user {name} stay in plaintext, because {reason}")
    return warnings


def _parse_users(text: str, path: str) -> list[tuple[str, object]]:
    """Return the name and the fields of each user of a kubeconfig.

    Raises:
        CorruptError: it is neither JSON nor YAML.
    """
    text = decode_file_text(encode_file_text(text))
    document: Any
    try:
        document = json.loads(text)  # PyYAML rejects JSON that is indented with tabs
    except ValueError:
        document = next(iter(read_documents(text, path)), None)
    users = document.get("users") if isinstance(document, dict) else None
    if not isinstance(users, list):
        return []
    return [(str(user.get("name")), user.get("user")) for user in users if isinstance(user, dict)]


def _has_secret(fields: object) -> bool:
    """Whether a user's fields hold a secret, also in a nested one such as ``auth-provider``."""
    if not isinstance(fields, dict):
        return False
    return any(map(fields.get, _SECRET_FIELDS)) or any(map(_has_secret, fields.values()))


def _parse_user_fields(block: str) -> dict[str, str]:
    """A user's credentials, by their keys; a comment is no part of a value."""
    fields = {}
    for line in block.splitlines():
        key, _, value = line.strip().partition(":")
        if key and not key.startswith("#"):
            value = value.strip()
            quote = value[:1]
            quoted = quote in ("'", '"') and quote in value[1:]
            fields[key] = value[1 : value.index(quote, 1)] if quoted else _COMMENT.sub("", value)
    return fields


def _is_complete(fields: Mapping[str, str]) -> bool:
    """Whether a user has an embedded token, or a certificate with its key."""
    return "token" in fields or fields.keys() >= {*_EMBEDDED_FIELDS[1:]}


def _find_plugin(block: str) -> tuple[str, str]:
    """The lines of our plug-in in a user's block, which kubectl reformats, and the name that it asks for."""
    match = _EXEC.search(block)
    if match and _OWN_COMMAND in match[0]:
        plugin = read_documents(match[0], "the kubeconfig")[0]["exec"]
        words = [str(word) for word in plugin.get("args") or ()]
        if words[:-1] == ["helper", "kubectl"] and not plugin.get("env"):
            return match[0], words[-1]
    return "", ""


def _read_fields(name: str, logins: StoredLogins) -> Flow[dict[str, str]]:
    """A stored credential as the fields of a user."""
    if (value := (yield from logins.read(name, multiline=True))) is None:
        return {}
    try:
        status = json.loads(
            helper.answer(CredentialRequest("kubectl", "get"), FoundCredential("", Secret(value))).data
        )["status"]
    except CorruptError as error:
        logins.omit(name, error.message)
        return {}

    fields = {}
    if "clientKeyData" in status:
        fields["client-certificate-data"] = b64encode(status["clientCertificateData"].encode()).decode()
        fields["client-key-data"] = b64encode(status["clientKeyData"].encode()).decode()
    if token := status.get("token"):
        fields["token"] = token if re.fullmatch(r"[A-Za-z][\w.+/=~-]{5,}", token) else json.dumps(token)
    return fields


def _replace_with_plugin(text: str, user: re.Match[str], name: str) -> str:
    """Return a kubeconfig with our plug-in in place of a user's fields."""
    indent, _, block = user.groups()
    plugin = "".join(f"{indent}    {line}\n" for line in _PLUGIN.format(name=json.dumps(name)).splitlines())
    # A user without fields is written as `user: {}`.
    head = user[0].removesuffix(block).rstrip("\n").removesuffix(" {}")
    # A comment may be the only copy of a spare token.
    comments = "".join(f"{line}\n" for line in _COMMENT_LINE.findall(block))
    for field_indent, comment in _FIELD_COMMENT.findall(block):
        if should_keep_comment(comment):
            comments += f"{field_indent}{comment}\n"

    before, _, after = text.partition(user[0])
    return f"{before}{head}\n{comments}{plugin}{after}"


def _index_users(paths: Sequence[str], texts: Sequence[str | None]) -> dict[str, tuple[int, re.Match[str]]]:
    """Return each user's file number and lines, by name. Raise if there is no user."""
    if all(text is None for text in texts):
        raise NotFoundError(
            f"file not found: {paths[0]}", hint="run `kubectl config set-credentials NAME` to create it with a user"
        )
    users: dict[str, tuple[int, re.Match[str]]] = {}
    for file_number, text in enumerate(texts):
        for user in _users(text or ""):
            # If two files have a user of the same name, kubectl takes the first.
            users.setdefault(user[2].strip("\"'"), (file_number, user))
    if not users:
        error = setting_conflict_error(paths[0], f"no users found in {_LAYOUT}")
        error.hint = f"{_LAYOUT_FIX}, then try again"
        raise error
    return users


def _users(text: str) -> Iterator[re.Match[str]]:
    section = _USERS.search(text)
    return _USER.finditer(text, *section.span()) if section else iter(())


def _build_credential(fields: Mapping[str, str], name: str, path: str) -> str:
    """A token, a certificate and its key in PEM, or both, as `helpers.kubectl` reads them.

    The key is the last, so that a reference in its place has an end.
    """
    try:
        texts = [
            b64decode(fields.get(field, ""), validate=True).decode(errors="replace") for field in _EMBEDDED_FIELDS[1:]
        ]
    except ValueError:
        raise CorruptError(
            f"{path}: the certificate or key of user {name} is not valid base64 of a PEM text",
            hint="fix the file, then try again",
        ) from None
    # kubectl skips the text around the blocks, such as OpenSSL's "Bag Attributes", which can be in any encoding
    pem = "".join("".join(_PEM.findall(text)) or text for text in texts)
    # `az aks get-credentials` writes both a token and a certificate, and kubectl sends both.
    return "\n".join(filter(None, (fields.get("token"), pem)))
