"""Checks the warnings and the manifest after a value has changed."""

PROFILES = {".env": "KEY=dev # comment", ".env.production": "KEY=live # comment"}


def assert_warns(warnings, *words):
    """There is one warning for each word."""
    assert len(warnings) == len(words), warnings
    assert all(word in warning for word, warning in zip(words, warnings, strict=True)), warnings


def read_manifest(shop):
    return (shop.root / "factorywager.toml").read_text()
