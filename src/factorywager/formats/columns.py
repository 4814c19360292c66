"""Identify the header row of a table, and the columns or fields that contain passwords.

The header row is recognized by a password column, either in one of many languages or specified by the user. A row is
named after its title, or else its site, or else its first column.

Some tables have labels next to the values instead. Enpass writes a row as ``TITLE,FIELD,VALUE,FIELD,VALUE``, with a
``*`` before the labels of secrets and an optional note at the end. Zoho Vault and LastPass write a login into one
field, as ``NAME:VALUE`` lines.
"""

import re
import unicodedata
from collections.abc import Container, Sequence
from typing import Final, NamedTuple

from factorywager.detection.names import classify_name as says_secret


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


def fold_name(text: str) -> str:
    """A name in lower case, without accents, punctuation and spaces: ``motdepasse`` for ``Mot de passe``."""
    decomposed = unicodedata.normalize("NFKD", text.casefold())
    return "".join(character for character in decomposed if character.isalnum())


def _names(text: str) -> frozenset[str]:
    return frozenset(fold_name(name) for name in text.split(","))


# "Password" in the languages in which browsers and password managers are used.
_PASSWORDS: Final = _names(
    "password,passwords,passwd,passphrase,pass phrase,passcode,pass,pwd,pw,personal password,"
    "Passwort,Kennwort,mot de passe,mdp,contraseña,clave,senha,palavra-passe,parola d'ordine,wachtwoord,lösenord,"
    "passord,adgangskode,kodeord,salasana,parool,hasło,heslo,jelszó,parolă,lozinka,zaporka,geslo,şifre,parola,"
    "slaptažodis,parole,lykilorð,κωδικός,κωδικός πρόσβασης,пароль,парола,лозинка,סיסמה,סיסמא,كلمة المرور,كلمة السر,"
    "رمز عبور,گذرواژه,पासवर्ड,รหัสผ่าน,mật khẩu,kata sandi,kata laluan,密码,密碼,口令,パスワード,비밀번호,암호"
)

# For tables without such a column: words in the headings of lists.
_COLUMN_WORDS: Final = _words(
    "access account action alias api apikey app application archived arn auth category changed client code comment "
    "console created credential credentials custom data database date db dbname description domain dsn element email "
    "entry env environment expires extra favorite fields folder form group header host hostname http icon id item key "
    "last link login mail mode modified name note notes origin otp owner pass passphrase passwd password path pin port "
    "private profile project public realm region role scope secret secretkey section server service signin sign in "
    "site ssh stage status string tag tags time title token totp type updated uri url used user userid username uuid "
    "value var variable vault version webhook website benutzer benutzername dienst kennwort konto notiz notizen "
    "passwort wert address phone street"
)
# Only these may precede "password" where the header row is still in doubt: `MyPassword` is more likely a value.
_QUALIFIERS: Final = _words("admin current initial master new old previous root temp temporary wifi")
# These words make a column a boolean, as in `HasPassword`.
_BOOLEAN_PREFIXES: Final = _words("has is no use uses needs require requires change reset show")
# 1Password 7 adds to the names of fields: `PIN(telephonePin)` on macOS, `2: PIN` on Windows.
_DECORATION: Final = re.compile(r"(?<=\S)\(\w+\)\Z|\A(?:\S+ )?[0-9]+: ")
_WORD: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+|[^\sA-Za-z0-9_.:/()-]+")
_MAX_NAME_LENGTH: Final = 40  # characters; no source but judgement
_VALUES: Final = ("value", "secret value")

_TITLES: Final = ("name", "title", "variable", "user name", "service", "account", "item", "site", "id")
# These columns name the rows only if another column holds the values; otherwise they hold the values.
_TITLES_BESIDE_VALUES: Final = ("key", "secret")
# "Title" in other languages, which names the rows rather than an account, a site or an identifier does
_WEAK_TITLES: Final = ("account", "site", "id")
_FOREIGN_TITLES: Final = _names(
    "Titel,Bezeichnung,titre,nom,título,nombre,nome,titolo,naam,namn,navn,nimi,nazwa,název,názov,név,nume,naziv,ad,"
    "название,имя,名称,名前,タイトル,サイト名,이름"
)
_LABELS: Final = _names("label,group title,entry name,item name,site name,password name,secret name,account name")
_NON_TITLE_COLUMNS: Final = _names("access key id")  # AWS's lists of keys have nothing else beside the secret
_SITE: Final = re.compile(r"(?!fw:)[a-z][a-z0-9+.-]*://(?:[^\s/?#@:]*@)?(?P<host>[^\s/?#@]+)(?:[/?#].*)?", re.DOTALL)


def is_password_name(name: str) -> bool:
    """Whether a column of this name has passwords: ``login_password``, ``Contraseña``."""
    if fold_name(name).rstrip("0123456789") in _PASSWORDS:
        return True
    words = [word.lower() for word in _WORD.findall(name)]
    return has_known_words(name) and not _PASSWORDS.isdisjoint(words) and words[-1] in (*_PASSWORDS, "value")


def strip_decoration(name: str) -> str:
    """A column's name as the user saw it in the password manager."""
    return _DECORATION.sub("", name)


def _is_password_column(name: str, *, is_header: bool) -> bool:
    """Like `is_password_name`, but also ``CurrentPassword``, and in a known header row ``base station password``."""
    name = strip_decoration(name)
    *before, last = [word.lower() for word in _WORD.findall(name)] or [""]
    is_qualified = _BOOLEAN_PREFIXES.isdisjoint(before) if is_header else _QUALIFIERS.issuperset(before)
    return is_password_name(name) or (
        last in ("password", "passphrase", "pwd") and is_qualified and looks_like_name(name)
    )


def has_known_words(name: str) -> bool:
    """Whether a name is made of words that are usual in headings."""
    words = [word.lower() for word in _WORD.findall(name)]
    return bool(words) and all(word in _COLUMN_WORDS or (word.isdigit() and len(word) == 1) for word in words)


def looks_like_name(name: str) -> bool:
    """Whether this looks like a name, and not like a value: letters with spaces, dashes and underscores."""
    letters = unicodedata.normalize("NFC", name).translate({ord(mark): None for mark in " _-"})
    return len(name) <= _MAX_NAME_LENGTH and letters.isalpha()


def is_header_row(cells: Sequence[str], chosen: Sequence[str] = ()) -> bool:
    """Whether a row is the one that names the columns.

    Args:
        chosen: the names of columns that the user gave.
    """
    filled_cells = list(filter(None, map(str.strip, cells)))
    if any(cell.casefold() in chosen for cell in filled_cells):
        return True

    # It is enough that most cells are usual headings, as in `name,url,token`.
    names = [strip_decoration(cell) for cell in filled_cells]
    if sum(map(has_known_words, names)) * 2 > len(names):
        return True

    # Other headings, as in `Sitio,Usuario,Contraseña`, need a password column, and must not look like a row of data.
    if not any(_is_password_column(name, is_header=False) for name in names):
        return False
    if any("://" in name for name in names):
        return False
    name_count = sum(has_known_words(name) or looks_like_name(name) for name in names)
    return name_count * 2 > len(names)


class Columns(NamedTuple):
    """The roles of a table's columns, as zero-based indexes.

    Attributes:
        names: the column names; empty for a column whose name is missing or unsafe to show.
        passwords: the password columns.
        password_metadata: columns that only describe a password, such as the name of its form field.
        title: the column that names the rows, if any.
        fallback_title: the column that names a row that has neither a title nor a site.
        headings: the header row as it is written; never shown.
        contents: the columns of notes, seeds and card numbers, which never name a row.
    """

    names: Sequence[str]
    passwords: frozenset[int]
    password_metadata: frozenset[int]
    title: int | None
    fallback_title: int | None
    headings: Sequence[str] = ()
    contents: frozenset[int] = frozenset()

    def find_row_title(self, cells: Sequence[str]) -> tuple[str, int | None]:
        """The name of a row, and the column that it stands in."""
        if self.title is not None and self.title < len(cells) and cells[self.title].strip():
            return cells[self.title], self.title
        for column, text in enumerate(cells):
            is_secret = column in self.passwords or column in self.contents
            if not is_secret and (site := _SITE.fullmatch(text.strip())) is not None:
                return site["host"], column
        if self.title is not None or self.fallback_title is None or self.fallback_title >= len(cells):
            return "", self.title
        return cells[self.fallback_title].strip(), self.fallback_title


def parse_header_row(cells: Sequence[str], chosen: Sequence[str], content_labels: Container[str]) -> Columns:
    """The columns of a table, from the row that names them.

    Args:
        content_labels: the folded names of `Columns.contents`.
    """
    names = [cell.strip() for cell in cells]
    chosen_indexes = {int(column) - 1 for column in chosen if column.isdecimal()}

    shown_names = []
    password_indexes = []
    for index, name in enumerate(names):
        is_chosen = name.casefold() in chosen or index in chosen_indexes
        if is_chosen or _is_password_column(name, is_header=True):
            password_indexes.append(index)
            shown_names.append(name)
        elif has_known_words(name) or looks_like_name(strip_decoration(name)):
            shown_names.append(name)
        else:
            # Any other text is not shown, because it may be a value.
            shown_names.append("")

    passwords = frozenset(password_indexes)
    contents = frozenset(
        index for index, name in enumerate(names) if fold_name(strip_decoration(name)) in content_labels
    )
    lowered = [name.lower() for name in names]
    return Columns(
        names=shown_names,
        passwords=passwords,
        # `password_element` has the name of a web form's field, and not a password.
        password_metadata=frozenset(
            index for index, name in enumerate(lowered) if name.endswith(("_element", " element"))
        ),
        title=_find_title_column(lowered),
        fallback_title=_find_first_plain_column(lowered, passwords | contents),
        headings=names,
        contents=contents,
    )


def make_numbered_columns(chosen: Sequence[str]) -> Columns | None:
    """The columns of a table in which no row names them; ``None`` if the user has given none by its number."""
    numbers = frozenset(int(column) - 1 for column in chosen if column.isdecimal() and int(column))
    if not numbers:
        return None
    names = ["password" if index in numbers else "" for index in range(max(numbers) + 1)]
    return Columns(names, numbers, frozenset(), None, _find_first_plain_column(names, numbers))


def _find_title_column(names: Sequence[str]) -> int | None:
    words = (*_TITLES, *(_TITLES_BESIDE_VALUES if any(word in names for word in _VALUES) else ()))
    title = next((names.index(word) for word in words if names.count(word) == 1), None)
    if title is None or names[title] in _WEAK_TITLES:
        title = next((index for index, name in enumerate(names) if fold_name(name) in _FOREIGN_TITLES), title)
    if title is None:
        title = next((index for index, name in enumerate(names) if fold_name(name) in _LABELS), None)
    return title


def _find_first_plain_column(names: Sequence[str], passwords: frozenset[int]) -> int | None:
    """The first column that has no secrets."""
    return next(
        (
            index
            for index, name in enumerate(names)
            if index not in passwords
            and not (name in _VALUES or fold_name(name) in _NON_TITLE_COLUMNS or says_secret(name, ""))
        ),
        None,
    )


_MARK: Final = "*"
_LINE: Final = re.compile(r"[^\r\n]+")
_LABELLED: Final = re.compile(r"(?P<label>[^\s:](?:[^:\r\n]{0,40}[^\s:])?):(?!//)[ \t]*(?P<value>[^\r\n]*)")
KIND_LABELS: Final = ("NoteType", "SecretType")  # then a line without a name continues the one before


class LabelledValue(NamedTuple):
    """A value's label and position.

    Attributes:
        label: empty for one that cannot be shown.
        begin, end: columns of a row, or characters of a field.
    """

    label: str
    begin: int
    end: int
    secret: bool


def find_first_pair_row(rows: Sequence[Sequence[str]]) -> int | None:
    """The first row of values in a table of pairs; ``None`` for any other table.  A title may stand above it."""
    begin = next((index for index, row in enumerate(rows) if sum(map(bool, row)) > 1), None)
    if begin is None:
        return None
    first_row, *other_rows = rows[begin:]

    # The table may have a header such as `Title,Field,Value,Field,Value`.
    if [cell.strip().lower() for cell in first_row[1:3]] == ["field", "value"]:
        return begin + 1

    # Enpass marks the labels of secrets: `GitHub,Username,alice,*Password,…`.
    labels = [cell.strip() for cell in _labels(first_row)]
    if any(label.startswith(_MARK) and is_password_name(label.lstrip(_MARK)) for label in labels):
        return begin

    # Without that mark, the row could be an ordinary header, unless all other rows repeat its labels.
    if not other_rows or len(labels) < 2:
        return None
    are_labels_repeated = all(_labels(row) == _labels(first_row) for row in other_rows)
    return begin if are_labels_repeated and any(map(is_password_name, labels)) else None


def parse_pair_row(row: Sequence[str]) -> list[LabelledValue]:
    """The values of a row of pairs, which begin after its title."""
    values = []
    for index, cell in enumerate(_labels(row)):
        name = cell.strip().lstrip(_MARK).strip()
        is_secret = cell.strip().startswith(_MARK) or is_password_name(name)
        shown = name if is_secret or has_known_words(name) or looks_like_name(name) else ""
        values.append(LabelledValue(shown, 2 * index + 2, 2 * index + 3, is_secret))
    if len(row) > 1 and len(row) % 2 == 0:
        values.append(LabelledValue("note", len(row) - 1, len(row), secret=False))
    return values


def parse_labelled_lines(text: str) -> list[LabelledValue]:
    """The values of a field that consists of ``LABEL: VALUE`` lines; none for any other text."""
    values: list[LabelledValue] = []
    for line in _LINE.finditer(text):
        has_kind = bool(values) and values[0].label in KIND_LABELS
        # LastPass ends an item with its notes, which may have any lines.
        is_in_notes = has_kind and values[0].label == "NoteType" and values[-1].label == "Notes"
        match = None if is_in_notes else _LABELLED.fullmatch(line[0])
        if match is not None:
            begin, end = (line.start() + offset for offset in match.span("value"))
            # A program wrote this entry, so a space after the colon is part of the value.
            if has_kind:
                begin = line.start() + match.end("label") + 1
            is_secret = is_password_name(match["label"]) or says_secret(match["label"], match["value"]) is True
            values.append(LabelledValue(match["label"], begin, end, is_secret))
        elif line[0].strip():
            if not has_kind:
                return []
            values[-1] = values[-1]._replace(end=line.end())
    return values


def _labels(row: Sequence[str]) -> Sequence[str]:
    return row[1 : len(row) - 1 : 2]
