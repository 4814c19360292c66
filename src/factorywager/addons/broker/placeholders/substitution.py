"""`Substitution`: a text that the broker replaces in requests: a whole placeholder, or one of its parts."""

from functools import lru_cache
from typing import Final, NamedTuple
from urllib.parse import unquote_to_bytes

from factorywager.addons.broker.credential import BrokerCredential

from .parts import PATH, URL, USER, find_parts

_MIN_PART_LENGTH: Final = 16  # characters; a shorter part, such as the id in a Telegram token, could appear by chance


class Substitution(NamedTuple):
    """A whole placeholder or one of its parts, as the broker looks for it in requests.

    Attributes:
        text: as a client sends it, without URL escapes.
        place: see `parts.SecretSpan`; empty for the whole placeholder.
        server: the host and port, if the placeholder is a URL.
        prefix: that URL's path, up to this part if it is in the path.
    """

    text: bytes
    place: str = ""
    server: tuple[str, int] | None = None
    prefix: str = ""

    def read_value(self, credential: BrokerCredential) -> bytes | None:
        """What replaces the text; ``None`` if the value is not stored or has no such part."""
        if not self.place or credential.value is None:
            return credential.value
        value = credential.value.decode("latin-1").strip()
        placeholders = [
            substitution.text
            for substitution in list_substitutions(credential.placeholder)
            if substitution.place == self.place
        ]
        parts = [value[begin:end].encode("latin-1") for place, begin, end in find_parts(value) if place == self.place]
        if len(parts) != len(placeholders):
            return None
        part = parts[placeholders.index(self.text)]  # a query can repeat a parameter
        if self.server is None or self.place == PATH:
            return part
        return unquote_to_bytes(part.replace(b"+", b" ") if self.place.startswith("?") else part)

    def is_own_parameter(self, host: str, port: int, path: str, parameter: str) -> bool:
        """Whether the stored URL itself has this part in this query parameter."""
        if self.server != (host, port):
            return False
        if self.place == USER:
            return parameter == "sentry_key"  # where Sentry's JavaScript SDKs put the user of a DSN
        return self.place == f"?{parameter}" and f"{path}/".startswith(f"{self.prefix.rstrip('/')}/")


@lru_cache(maxsize=1024)
def list_substitutions(placeholder: str) -> tuple[Substitution, ...]:
    """The whole placeholder first, then its parts."""
    substitutions = [Substitution(placeholder.encode())]
    url = URL.fullmatch(placeholder)
    for place, begin, end in find_parts(placeholder):
        if end - begin < _MIN_PART_LENGTH:
            continue
        substitution = Substitution(placeholder[begin:end].encode(), place)
        if url is not None:
            prefix = placeholder[url.start("path") : begin] if place == PATH else url["path"] or ""
            substitution = substitution._replace(server=(url["host"].lower(), int(url["port"] or 443)), prefix=prefix)
        substitutions.append(substitution)
    return tuple(substitutions)
