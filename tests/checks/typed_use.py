"""Not run: read by mypy --strict and pyright, which must see exactly these types; see also `typed_misuse.py`."""

from typing import assert_type

from factorywager import (
    AsyncSecrets,
    Change,
    FactoryWagerConfig,
    FactoryWagerSecretsManager,
    HybridConfig,
    Info,
    Secret,
    Secrets,
    SecretsManager,
    Version,
    blocking,
    migrate_from_env_file,
    secrets,
)
from factorywager.model.partial_values import PartialValues


async def names_of_the_bun_guide() -> None:
    assert_type(await FactoryWagerConfig().get_api_token(), str)
    assert_type(await FactoryWagerSecretsManager().safe_get("token"), str | None)
    assert_type(await migrate_from_env_file(), dict[str, str])
    assert_type(blocking.FactoryWagerConfig().get_api_token(), str)
    assert_type(blocking.migrate_from_env_file(), dict[str, str])


def blocking_facade(own: Secrets) -> None:
    assert_type(own.get("com.example", "token"), str | None)
    assert_type(own.get(service="com.example", name="token"), str | None)
    assert_type(own.get({"service": "com.example", "name": "token"}), str | None)
    assert_type(own.delete("com.example", "token"), bool)
    assert_type(own.exists("com.example", "token"), bool)
    assert_type(own.safe_get("com.example", "token"), str | None)
    assert_type(own.list(), list[Info])
    assert_type(own.get_many("com.example"), PartialValues[str])
    assert_type(own.get_many("com.example", ["a"]), PartialValues[str])
    assert_type(own.get_or_create("com.example", "token", lambda: "made"), str)
    assert_type(own.versions("com.example", "token"), list[Version])
    assert_type(own.get_version("com.example", "token", number=1), str | None)
    own.restore("com.example", "token", number=1)
    own.set("com.example", "token", "value")
    own.set("com.example", "token", Secret("value"), persist="local", allow_unrestricted_access=True)
    own.set_many("com.example", {"token": "value", "other": Secret("value")})
    with own.lease("com.example", "token") as view:
        assert_type(view, memoryview)
    for change in own.watch("com.example"):
        assert_type(change, Change)
    with own as same:
        assert_type(same, Secrets)
    assert_type(blocking.secrets, Secrets)


async def _made() -> str:
    return "made"


async def asynchronous_facade(own: AsyncSecrets) -> None:
    assert_type(await own.get("com.example", "token"), str | None)
    assert_type(await own.get({"service": "com.example", "name": "token"}), str | None)
    assert_type(await own.delete("com.example", "token"), bool)
    assert_type(await own.exists("com.example", "token"), bool)
    assert_type(await own.safe_get("com.example", "token"), str | None)
    assert_type(await own.list(), list[Info])
    assert_type(await own.get_many("com.example"), PartialValues[str])
    assert_type(await own.get_or_create("com.example", "token", lambda: "made"), str)
    assert_type(await own.get_or_create("com.example", "token", _made), str)
    assert_type(await own.versions("com.example", "token"), list[Version])
    assert_type(await own.get_version("com.example", "token", number=1), str | None)
    await own.restore("com.example", "token", number=1)
    await own.set("com.example", "token", "value")
    await own.set_many("com.example", {"token": "value"})
    async with own.lease("com.example", "token") as view:
        assert_type(view, memoryview)
    async for change in own.watch("com.example"):
        assert_type(change, Change)
    async with own as same:
        assert_type(same, AsyncSecrets)
    assert_type(secrets, AsyncSecrets)


async def guide(manager: SecretsManager, config: HybridConfig) -> None:
    assert_type(await manager.retrieve_securely("token"), str | None)
    assert_type(await manager.safe_get("token"), str | None)
    await manager.store_securely("token", "value")
    assert_type(await config.get_api_token(), str)
    assert_type(await config.resolve("token", env="TOKEN"), str)


def blocking_guide(manager: blocking.SecretsManager, config: blocking.HybridConfig) -> None:
    assert_type(manager.retrieve_securely("token"), str | None)
    assert_type(config.get_api_token(), str)


def bound_facade(own: Secrets) -> None:
    """The forms of a facade with a service of its own."""
    assert_type(own.get("token"), str | None)
    assert_type(own.get(name="token"), str | None)
    assert_type(own.get({"name": "token"}), str | None)
    own.set("token", "value")
    own.set("token", Secret("value"), persist="local")
    own.set(name="token", value="value")
    own.set({"service": "com.example", "name": "token", "value": "v", "persist": "local"})
    own.set({"name": "token", "value": "v", "allowUnrestrictedAccess": True}, expires=None)
    assert_type(own.delete("token"), bool)
    assert_type(own.exists("token"), bool)
    assert_type(own.get_or_create("token", lambda: "made"), str)
    assert_type(own.get_or_create({"name": "token", "make": lambda: Secret("made")}), str)
    assert_type(own.get_or_create({"name": "token"}, make=lambda: "made"), str)
    assert_type(own.get_many(), PartialValues[str])
    assert_type(own.get_many(["a", "b"]), PartialValues[str])
    assert_type(own.get_many(names=(name for name in "ab")), PartialValues[str])
    own.set_many({"token": "value"})
    own.set_many(values={"token": Secret("value")})
    assert_type(own.versions("token"), list[Version])
    assert_type(own.get_version("token", number=1), str | None)
    assert_type(own.get_version({"name": "token"}, number=1), str | None)


def values(secret: Secret) -> None:
    hash(secret)
    assert_type(secret.reveal(), str)
    with secret.lease() as view:
        assert_type(view, memoryview)
