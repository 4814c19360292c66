"""The guide's application, served; and background tasks."""

import asyncio
import re
from pathlib import Path
from typing import Any

import pytest
from fastapi import BackgroundTasks, FastAPI, Request
from fastapi.testclient import TestClient

from factorywager import AsyncSecrets, Secret
from factorywager.errors import NotFoundError
from factorywager.testing import IsolatedSecrets

pytestmark = pytest.mark.external

PAGE = Path(__file__).parents[2] / "docs" / "guides" / "frameworks.md"


def load_application(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FastAPI:
    """That of the page, in a project that declares what it needs."""
    (tmp_path / "factorywager.toml").write_text(
        '[project]\nname = "com.example.shop"\n[secrets.DATABASE_URL]\n'
        '[secrets.REGION]\nsecret = false\ndefault = "eu-north"\n'
    )
    monkeypatch.chdir(tmp_path)
    section = PAGE.read_text().partition("\n## FastAPI\n")[2].partition("\n## ")[0]
    (block,) = re.findall(r"^```python\n(.*?)^```", section, re.M | re.S)
    names: dict[str, Any] = {"__name__": "app"}
    exec(compile(block, PAGE.name, "exec", dont_inherit=True), names)
    return names["app"]


def test_app_loads_its_secrets_before_the_first_request(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, isolated_secrets: IsolatedSecrets
) -> None:
    with pytest.raises(NotFoundError, match="DATABASE_URL"):
        load_application(tmp_path, monkeypatch)
    isolated_secrets.secrets.set("com.example.shop", "database-url", "made up")
    application = load_application(tmp_path, monkeypatch)

    @application.get("/length")
    def length(request: Request) -> int:
        return len(request.state.config.database_url)

    with TestClient(application) as client:
        assert client.get("/length").json() == 7


def test_secret_in_a_response_is_masked() -> None:
    application = FastAPI()

    @application.get("/token")
    def token():  # without a type, FastAPI encodes by itself
        return {"token": Secret("made up")}

    with TestClient(application) as client:
        assert client.get("/token").json() == {"token": "**********"}


@pytest.mark.parametrize("cache", [None, 60])
def test_async_secrets_set_works_as_a_starlette_background_task(cache: float | None) -> None:
    """Starlette would otherwise call the verb on a thread, and drop the coroutine."""
    secrets = AsyncSecrets("memory", cache=cache)

    async def store_and_read() -> str | None:
        tasks = BackgroundTasks()
        tasks.add_task(secrets.set, "com.example", "n", "v")
        await tasks()
        return await secrets.get("com.example", "n")

    assert asyncio.run(store_and_read()) == "v"
