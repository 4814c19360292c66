"""`overview`: made-up entries of a made-up project, for pictures and for tests of what shows them."""

from collections import Counter
from datetime import UTC, datetime, timedelta
from typing import Any

from factorywager.addons.diagnostics.attention import FixableDetail
from factorywager.addons.diagnostics.overview.details import EntryDetails
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.diagnostics.overview.usage import EntryUsage
from factorywager.model import Info, Ref, Version

NOW = datetime(2026, 11, 30, 9, 30, tzinfo=UTC)
SHOP, SHARED, CLOUD = "com.example.shop", "com.factorywager.cli", "com.example.cloud"

# by service: name, days since it was set, days until it expires, and the program that reads it, so often a day
_ENTRIES: dict[str, list[tuple[str, int, int | None, str, int]]] = {
    SHOP: [
        ("database-url", 41, None, "node", 6),
        ("github-token", 88, 3, "git", 2),
        ("mail-password", 12, 78, "node", 1),
        ("payment-key", 64, None, "node", 3),
        ("search-key", 203, None, "", 0),
        ("session-key", 19, None, "node", 6),
        ("webhook-secret", 64, None, "node", 3),
    ],
    SHARED: [("npm-token", 30, 60, "npm", 1), ("registry-password", 151, None, "docker", 1)],
    CLOUD: [("access-key", 7, 83, "terraform", 2), ("state-password", 7, None, "terraform", 2)],
}


def overview(**parts: Any) -> Overview:
    """Everything that is known about them."""
    infos, usage = [], {}
    for service, entries in _ENTRIES.items():
        for name, days, left, program, often in entries:
            modified = NOW - timedelta(days=days)
            expires = None if left is None else NOW + timedelta(days=left)
            infos.append(Info(service, name, "vault", modified, modified, expires))
            if program:
                reads = {day: often * (1 + day * 7 % 5) for day in range(min(days, 90)) if (day + 2) % 7 > 1}
                usage[Ref(service, name)] = EntryUsage(
                    NOW - timedelta(hours=3 * often), program, reads, Counter({program: sum(reads.values())})
                )
    token, payment, search = Ref(SHOP, "github-token"), Ref(SHOP, "payment-key"), Ref(SHOP, "search-key")
    request = "POST api.example.com/refunds"
    made: dict[str, Any] = {
        "store": "vault",
        "services": (SHOP,),
        "is_everywhere": True,
        "project": "shop",
        "service": SHOP,
        "entries": infos,
        "variables": {
            Ref(SHOP, name): name.upper().replace("-", "_") for name, *_ in _ENTRIES[SHOP] if name != "mail-password"
        },
        "leaked": {
            token: FixableDetail("leaked on 2026-11-29 (notes.md:3)", "fw rotate GITHUB_TOKEN --leaked", "replace")
        },
        "refused": [
            (
                payment,
                FixableDetail(f"{request} was blocked twice", f"fw agent rule add PAYMENT_KEY '{request}'", "allow"),
            ),
        ],
        "usage": usage,
        "unused": {search: "not read since 2026-09-01"},
    }
    return Overview(NOW, **{**made, **parts})


DETAILS = EntryDetails(
    versions=[
        Version(3, NOW - timedelta(days=88), True),
        Version(2, NOW - timedelta(days=178), False),
        Version(1, NOW - timedelta(days=268), False),
    ],
    sources=["env", "store (vault: com.example.shop/github-token)"],
    places=["factorywager.toml:9"],
    rotation=["updates github", "the old value stays valid for 1h"],
)
