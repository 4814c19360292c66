"""`HybridConfig` resolves a project's variable only if the manifest lets the library have it."""

import pytest

from factorywager.blocking import HybridConfig
from factorywager.errors import NotFoundError
from factorywager.model.settings import BROKER_ENV
from harness.in_process import fw


@pytest.mark.parametrize(("delivery", "has_broker"), [("get", False), ("never", False), ("get", True)])
def test_hybrid_config_raises_not_found_if_the_manifest_or_broker_withholds_the_secret(
    tmp_path, monkeypatch, delivery, has_broker
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    (tmp_path / "factorywager.toml").write_text(
        f'[project]\nname = "shop"\n[secrets.TIER_API_TOKEN]\nname = "other"\ndeliver = "{delivery}"\n'
    )
    fw("set TIER_API_TOKEN", stdin="example")
    if has_broker:
        monkeypatch.setenv(BROKER_ENV, "1")

    if delivery == "get" and not has_broker:
        assert HybridConfig().get_api_token() == "example"
    else:
        with pytest.raises(NotFoundError):
            HybridConfig().get_api_token()
