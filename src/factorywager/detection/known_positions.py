"""Positions that always hold a credential: command options, call arguments and parts of documents.

The table has a `position.CredentialPosition` for each position that no secret-like name identifies. `assignments` finds
those that have such a name, like ``--password``.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from .heuristics import Appearance
from .position import KUBERNETES_SECRETS, QUOTED, VALUE, CredentialPosition, find_mark_ends

_COMMAND_DESCRIPTION: Final = "password of a command"
_OTHER_ARGUMENTS: Final = r"(?:\\\r?\n|[^\n]){0,400}?(?<=\s)"  # further arguments, also on lines of their own
_USER: Final = r"[\w.@\\/+-]{1,100}"
_BARE: Final = r"(?P<bare>[^\s\"']{4,200})"


def _option(commands: str, option: str, separator: str = r"[ =]{0,2}") -> CredentialPosition:
    """An option of these commands whose value is a password."""
    marks = tuple(f"{command} " for command in commands.split(", "))
    return CredentialPosition(_COMMAND_DESCRIPTION, marks, rf"{_OTHER_ARGUMENTS}{option}{separator}{VALUE}")


def _login(commands: str, options: str, separator: str) -> CredentialPosition:
    """An option of these commands whose value has a user and a password."""
    marks = tuple(f"{command} " for command in commands.split(", "))
    return CredentialPosition(
        _COMMAND_DESCRIPTION, marks, rf"{_OTHER_ARGUMENTS}(?:{options})[ =]?[\"']?{_USER}{separator}{_BARE}"
    )


# Commands that read a password from a pipe.
_STDIN_READERS: Final = (
    r"(?:--password-stdin|\bsudo\s[^|\n]{0,40}-S|--passphrase-fd|--with-token|--stdin|\bvault login -|\bcryptsetup"
    r"|\bsecret (?:set|put|create))"
)

# The commands are described in their own manuals.
COMMAND_POSITIONS: Final = (
    _login("curl, http, https, xh, wget, etcdctl", "-u|-U|-a|--user|--proxy-user|--auth", ":"),
    _login("smbclient, rpcclient, smbget, smbmap, net, wmic, winexe", "-U", "%"),
    _login("lftp", "-u", ","),
    _option("sshpass", "-p"),
    _option("mysql, mysqldump, mysqladmin, mysqlimport, mysqlsh, mariadb, mariadb-dump, mariadb-admin", "-p", ""),
    _option("redis-cli, valkey-cli", "-a"),
    _option("mongo, mongosh, mongodump, mongorestore, mongoexport, mongoimport", "-p"),
    _option("docker login, podman login, nerdctl login, skopeo login, buildah login, registry login, oras login", "-p"),
    _option("crane auth login, az login, oc login, cf login, acr login", "-p"),
    _option("ldapsearch, ldapadd, ldapmodify, ldapdelete, ldappasswd, ldapwhoami", "-w"),
    _option("sqlcmd, bcp, osql, ipmitool, mosquitto_pub, mosquitto_sub, zip", "-P"),
    _option("7z, 7za, rar", "-h?p", ""),
    _option("psexec, PsExec, psExec, PSEXEC, psexec.exe, PsExec.exe, PSEXEC.EXE, psexec64, PsExec64", "-p"),
    _option("cqlsh, rdesktop, evil-winrm, nxc, crackmapexec", "-p"),
    _option("pscp, psftp, plink, putty", "-pw"),
    _option("xfreerdp, cmdkey, schtasks, winscp, WinSCP", "/(?:p|pass|rp|RP|password)", "[: =]"),
    _option("snmpwalk, snmpget, snmpset, snmpbulkwalk", "-[AX]"),
    _option("keytool, jarsigner", "-(?:storepass|keypass|srcstorepass|deststorepass)"),
    _option("openssl", r"(?:[^\s]{0,20}pass:|-k )", ""),
    _option("net use", rf"/user:{_USER}", r"\s"),
    CredentialPosition(
        _COMMAND_DESCRIPTION,
        ("sqlplus ", "rman ", "expdp ", "impdp ", "sqlldr "),
        r"(?:[^\n]{0,100}?\s)?[\"']?[\w$#.]{1,64}/(?P<bare>[^\s@/\"']{4,200})@",
    ),
    CredentialPosition(
        _COMMAND_DESCRIPTION, ("add_user ", "change_password ", "wpa_passphrase ", "net user "), rf"{_USER}\s{VALUE}"
    ),
    CredentialPosition(
        _COMMAND_DESCRIPTION, ("htpasswd ",), rf"(?:-[a-zA-Z]{{1,8}}\s){{1,4}}(?:[^\s]{{1,200}}\s)?{_USER}\s{VALUE}"
    ),
    CredentialPosition(
        _COMMAND_DESCRIPTION,
        ("echo ", "printf "),
        rf"(?:-[neE]{{1,3}}\s|[\"']%s(?:\\n)?[\"']\s)?{VALUE}\s{{0,8}}\|[^\n]{{0,300}}?{_STDIN_READERS}",
    ),
    CredentialPosition(
        _COMMAND_DESCRIPTION,
        ("echo ", "printf "),
        rf"(?:-[neE]{{1,3}}\s)?[\"']?{_USER}:(?P<bare>[^\s\"'\\]{{4,200}})(?:\\n)?[\"']?\s{{0,8}}\|[^\n]{{0,100}}?chpasswd",
    ),
    CredentialPosition(
        _COMMAND_DESCRIPTION, ("--password-stdin", "--with-token", "--passphrase-fd"), rf"[^\n]{{0,100}}?<<<\s?{VALUE}"
    ),
)


_ARGUMENT: Final = r"[^,()\n]{0,160},\s{0,40}"


def _marks(functions: str, *between: str) -> tuple[str, ...]:
    """Build the literal markers for calls: each function name suffix, up to the opening parenthesis."""
    return tuple(f"{function}{infix}(" for function in functions.split() for infix in between or ("",))


_KEY: Final = r"[\"'`](?P<bare>[A-Za-z0-9+_=-]{20,200})[\"'`]"
_CLIENTS: Final = "lient API Api SDK Sdk ervice Auth Bot rovider ateway onnector Session"

CALL_POSITIONS: Final = (
    CredentialPosition(
        "password in a call",
        _marks("ogin ogon LOGIN ignIn ign_in uth uthenticate uthentication redential redentials", "", "=", " = "),
        rf"\s{{0,40}}{_ARGUMENT}{QUOTED}",
    ),
    CredentialPosition(  # one of the arguments is the password; which one differs
        "password in a call",
        _marks("onnection onnect mysqli PDO Sequelize ldap_bind ftp_login PlainAuth redentials"),
        r"(?P<arguments>[^()\n]{1,400})",
        min_appearance=Appearance.SHORT_RANDOM,
    ),
    CredentialPosition(
        "key in a call",
        _marks("jwt.sign jwt.verify jwt.encode jwt.decode JWT.encode JWT.decode createHmac hash_hmac"),
        rf"\s{{0,40}}{_ARGUMENT}{QUOTED}",
    ),
    CredentialPosition(
        "secret in a call",
        _marks(
            "SecretStr Secret Fernet hmac.new SecretKeySpec SymmetricSecurityKey HMACSHA256 unsafePlainText"
            " TokenCredential HTTPTokenAuth"
        ),
        rf"\s{{0,40}}[bB]?{QUOTED}",
    ),
    CredentialPosition("password in a call", ("ConvertTo-SecureString ",), rf"(?:-String\s)?{QUOTED}"),
    # the first argument of a client's constructor
    CredentialPosition(
        "key of a client",
        _marks(_CLIENTS, "", ".new", "::new", ".create", ".init"),
        rf"\s?{_KEY}\s?[,)]",
        min_appearance=Appearance.RANDOM,
    ),
    CredentialPosition(
        "key of a client", ("new ",), rf"[A-Z][A-Za-z.]{{1,40}}\(\s?{_KEY}\s?[,)]", min_appearance=Appearance.RANDOM
    ),
)


_LOGIN_NAME: Final = r"[\w.@\\$-]{1,64}"
_LINE: Final = r"(?m:^)[ \t]{0,8}"
# Hosts of blockchain nodes.
_CHAINS: Final = (
    "alchemy.com infura.io quiknode.pro ankr.com chainstack.com blastapi.io getblock.io tenderly.co drpc.org moralis.io"
    " nodereal.io onfinality.io nownodes.io helius-rpc.com"
)
_HOOKS: Final = "hook hooks webhook webhooks incoming build_hooks deploy_hook deploy_hooks deploy key"

DOCUMENT_POSITIONS: Final = (
    CredentialPosition(
        "password in SQL",
        ("IDENTIFIED ", "identified ", "Identified "),
        rf"(?i:with\s[\w\"']{{1,60}}\s)?(?i:by|as)\s(?i:password\s)?{VALUE}",
    ),
    CredentialPosition(
        "password in SQL",
        ("PASSWORD ", "PASSWORD(", "PASSWORD = ", "password ", "Password "),
        r"'(?P<single>[^\s'\\]{4,200})'",
    ),
    CredentialPosition("password of a login", ("login ",), rf"{_LOGIN_NAME}\s{{1,20}}password\s{{1,4}}{VALUE}"),
    CredentialPosition(
        "password of a login",
        (":5432:", ":5433:", ":6432:", ":*:"),
        r"[^\s:]{1,64}:[^\s:]{1,64}:(?P<bare>[^\s:]{4,200})(?m:$)",
        before=r"(?m:^)[^\s:#]{1,253}:[0-9*]{1,5}:",
    ),
    CredentialPosition(
        "password of a login",
        ("user ", "USER "),
        r"[\w.@-]{1,64}[ \t](?P<bare>[^\s]{8,200})(?m:$)",
        before=rf"{_LINE}(?:user|USER) ",
        min_appearance=Appearance.SHORT_RANDOM,
    ),
    CredentialPosition(  # curl's own file
        "password of a login",
        ("user = ", "user="),
        rf"\"?{_LOGIN_NAME}:{_BARE}",
        before=rf"{_LINE}user ?= ?",
        min_appearance=Appearance.SHORT_RANDOM,
    ),
    CredentialPosition(
        "password of a login",
        ("chpasswd:",),
        rf"\s(?:[^\n]{{0,80}}\n){{1,4}}?\s{{1,24}}(?:-\s)?{_LOGIN_NAME}:(?P<bare>[^\s\"']{{4,200}})",
    ),
    # alone, PWD is a shell's working directory
    CredentialPosition(
        "password of a login", (";PWD=", ";Pwd=", ";pwd=", "; PWD=", "; Pwd=", "; pwd=", "&pwd="), VALUE
    ),
    CredentialPosition("password of a login", ("pwd", "PWD"), rf"[\"']?\s{{0,3}}[:=]\s{{0,3}}{QUOTED}"),
    CredentialPosition(
        "password of a device",
        tuple(f"{name} {kind} " for name in ("password", "secret", "key") for kind in (0, 7)),
        VALUE,
    ),
    CredentialPosition(
        "password of a server", ("requirepass ", "masterauth ", "primaryauth "), rf"[ \t]{{0,8}}{VALUE}"
    ),
    CredentialPosition("password of a server", ("rootpw ",), rf"(?:--plaintext )?{VALUE}"),
    CredentialPosition("password of a server", ("AUTH ",), rf"(?:{_LOGIN_NAME} )?{VALUE}", before=rf"{_LINE}AUTH "),
    CredentialPosition(
        "password of a server", (" on >",), r"(?P<bare>[^\s]{4,200})", before=rf"{_LINE}user \S{{1,64}} on >"
    ),
    CredentialPosition(
        "password of a server",
        ('" "', '" * "'),
        r"(?P<bare>[^\s\"]{8,200})\"",
        before=r"(?m:^)\"[\w.@-]{1,64}\" (?:\* )?\"",
        min_appearance=Appearance.SHORT_RANDOM,
    ),
    CredentialPosition("password of a script", ('send "', 'send -- "'), r"(?P<bare>[^\s\"\\]{4,200})\\[rn]\""),
    CredentialPosition(
        "URL with a password",
        ("@tcp(", "@unix("),
        "",
        before=r"(?<![\w.])[\w.-]{1,64}:(?P<bare>[^\s\"'@]{4,200})@(?:tcp|unix)\(",
    ),
    CredentialPosition("URL with a password", (":thin:",), r"[\w.]{1,64}/(?P<bare>[^\s\"'@]{4,200})@"),
    # a key in the path of a URL, which alone gives access to the account
    CredentialPosition(
        "URL with a key",
        tuple(f"/{hook}/" for hook in _HOOKS.split()),
        r"(?:[\w-]{1,60}/){0,3}?(?P<bare>[A-Za-z0-9_-]{16,200})(?![\w.-])",
        before=r"https?://[^\s\"'<>]{3,300}",
        min_appearance=Appearance.RANDOM,
    ),
    CredentialPosition(
        "URL with a key",
        tuple(f"{chain}/" for chain in _CHAINS.split()),
        r"(?:[\w-]{1,30}/){0,4}?(?P<bare>[A-Za-z0-9_-]{20,200})(?![\w.-])",
    ),
    # messages between people
    CredentialPosition(
        "password in a text",
        tuple(
            f"{name}{link}"
            for name in ("assword", "assphrase", "asscode", "pw", "PW", "pwd", "pass", "oken", "ecret", "key")
            for link in (" is", " was", " ->", ":")
            if link != ":" or name in ("assphrase", "asscode", "pw", "PW")  # the others are names with a value
        ),
        rf"(?: now)?:? {{1,3}}{VALUE}",
    ),
    CredentialPosition(
        "password in a text", ("assword for ", "pw for ", "key for "), rf"[^\n:.,]{{1,50}}?(?: is:?|:) {VALUE}"
    ),
    CredentialPosition(
        "password in a text",
        ("redentials", "ogin", "creds", "ccess"),
        rf"(?:[^\n:=]{{0,30}}[:=]\s{{1,3}}{_LOGIN_NAME}\s?/\s?|\s{_LOGIN_NAME}\s/\s){VALUE}",
        before=r"(?:\A|[^A-Za-z])(?:[Cc]redentials|[Ll]ogin|creds|[Aa]ccess)",
    ),
)


POSITIONS: Final[tuple[CredentialPosition, ...]] = (
    *COMMAND_POSITIONS,
    *CALL_POSITIONS,
    *DOCUMENT_POSITIONS,
    *KUBERNETES_SECRETS,
)


def find_in_positions(data: bytes, ends: Iterable[tuple[int, int]] | None = None) -> Iterator[tuple[str, int, int]]:
    """Each credential in such a position: the kind of position, and the span.

    Args:
        ends: the number of each position whose mark was found, and the end of the mark; by default, the data is
            searched for all marks.
    """
    mark_ends = _find_mark_ends(data) if ends is None else ends
    for number, end in mark_ends:
        for begin, stop in POSITIONS[number].find_secret_spans(data, end):
            yield POSITIONS[number].description, begin, stop


def _find_mark_ends(data: bytes) -> Iterator[tuple[int, int]]:
    for number, position in enumerate(POSITIONS):
        for end in find_mark_ends(position.marks, data):
            yield number, end
