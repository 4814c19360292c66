"""Backups: a store's entries, with all that belongs to them, in one encrypted file, and back.

`gathering` reads the store, `merging` combines two versions of an entry, `restoring` writes the result, `file` encrypts
and checks, and `lines` is the text within: lines of JSON that other programs can read::

    {"factorywager-backup": 1, "store": "vault", "made": "2026-11-02T09:30:00.000000+00:00", "program": "1.4.0"}
    {"room": "rotations", "service": "ledger", "name": "journal/…", "written": "…", "value": "…"}
    {"service": "com.example.tool", "name": "token", "written": "…", "value": "the value before"}
    {"service": "com.example.tool", "name": "token", "written": "…", "current": true, "created": "…", "value": "…"}
    {"folder": "~/shop", "service": "local.shop"}
    {"lines": 5}

A value that is not text is ``base64`` instead.
"""
