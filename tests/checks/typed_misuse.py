"""Not run: every line that ends with `refused` must be an error to mypy --strict and to pyright, and no other line."""

import factorywager
from factorywager import AsyncSecrets, HybridConfig, Secret, Secrets, SecretsManager, blocking


async def _made() -> str:
    return "made"


def misspelt_names() -> None:
    from factorywager import Secretz  # noqa: F401  # refused
    from factorywager.aio import secrest  # noqa: F401  # refused
    from factorywager.blocking import resolv  # noqa: F401  # refused
    from factorywager.model import Secert  # noqa: F401  # refused
    from factorywager.testing import isolate  # noqa: F401  # refused

    factorywager.secrest.get("com.example", "token")  # refused


def blocking_facade(own: Secrets) -> None:
    own.get()  # refused
    own.get(5, "token")  # refused
    own.get(b"com.example", "token")  # refused
    own.get("com.example", "token", "extra")  # refused
    own.get(service="com.example")  # refused
    own.get({"service": "com.example", "nmae": "token"})  # refused
    own.get({"service": 5, "name": "token"})  # refused
    own.get({"name": "token"}, "extra")  # refused
    own.get("com.example", nmae="token")  # refused
    own.set()  # refused
    own.set("token")  # refused
    own.set("com.example", "token", b"bytes")  # refused
    own.set("com.example", "token", None)  # refused
    own.set("com.example", "token", "value", persist="session")  # refused
    own.set("com.example", "token", "value", expires="90d")  # refused
    own.set("com.example", "token", "value", "local")  # refused
    own.set({"name": "token", "value": 5})  # refused
    own.delete()  # refused
    own.delete(Secret("token"))  # refused
    own.exists(None)  # refused
    own.safe_get([])  # refused
    own.get_or_create("token")  # refused
    own.get_or_create("com.example", "token", "not a function")  # refused
    own.get_or_create("com.example", "token", lambda: 5)  # refused
    own.get_or_create("com.example", "token", _made)  # refused
    own.get_many("com.example", 5)  # refused
    own.get_many(5)  # refused
    own.set_many()  # refused
    own.set_many("com.example")  # refused
    own.set_many("com.example", {"token": 5})  # refused
    own.set_many("com.example", ["token"])  # refused
    own.list(5)  # refused
    own.get_version("token")  # refused
    own.get_version("token", 1)  # refused
    own.restore("token", number="1")  # refused
    own.get("token").upper()  # refused
    own.get_or_create("token", lambda: "made").upper()


async def asynchronous_facade(own: AsyncSecrets) -> None:
    await own.get()  # refused
    await own.get(5, "token")  # refused
    await own.set("token")  # refused
    await own.get_or_create("com.example", "token", "not a function")  # refused
    (await own.get("token")).upper()  # refused
    own.get("token").upper()  # refused
    (await own.get_or_create("token", lambda: "made")).upper()


async def guide(manager: SecretsManager, config: HybridConfig, other: blocking.HybridConfig) -> None:
    await manager.store_securely("token")  # refused
    await config.resolve()  # refused
    await config.resolve("token", default=5)  # refused
    await config.resolve_many("token", "other")  # refused
    other.get_database_url("postgres")  # refused
    (await config.get_database_url()).upper()
    other.resolve_many(["token"]).keys()
