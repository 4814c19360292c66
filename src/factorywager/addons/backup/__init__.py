"""Back up a store's secrets, versions and journals to one encrypted file, and restore them.

`collector` reads the store, and `restorer` writes to it, with `merging` for entries that are in both. `file` encrypts
and checks the backup, and `saving` and `retention` keep the older ones that are still needed. `lines` is its plaintext:
lines of JSON that other programs can read::

    {"factorywager-backup": 1, "store": "vault", "made": "2026-11-02T09:30:00.000000+00:00", "program": "1.4.0"}
    {"room": "rotations", "service": "ledger", "name": "journal/…", "written": "…", "value": "…"}
    {"service": "com.example.tool", "name": "token", "written": "…", "value": "the value before"}
    {"service": "com.example.tool", "name": "token", "written": "…", "current": true, "created": "…", "value": "…"}
    {"folder": "~/shop", "service": "local.shop"}
    {"lines": 5}

A value that is not text is ``base64`` instead. A current value that the user keeps from their team has ``personal``,
and under ``overrides`` the date and the line's ID of the team's value that it has replaced.
"""
