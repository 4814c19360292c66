"""A worker that measures hvac; with a name, a program that reads that entry and ends.  Arguments: SERVICE [NAME]."""

import os
import sys

sys.path.pop(0)  # this file has the name of the library that it measures

import hvac


def main(service: str, name: str | None = None) -> None:
    client = hvac.Client(os.environ["VAULT_ADDR"], os.environ["VAULT_TOKEN"])

    def get(entry: str) -> str:
        found = client.secrets.kv.v2.read_secret_version(f"{service}/{entry}", raise_on_deleted_version=True)
        return str(found["data"]["data"]["value"])

    if name is not None:
        get(name)
        return
    from factorywager.addons.bench.measure import Case, time_calls
    from factorywager.addons.bench.scratch import make_entry_names
    from factorywager.addons.bench.worker import serve

    entries = make_entry_names(50)
    serve(
        [
            Case("hvac.get", "OpenBao: one secret", "hvac", lambda count: time_calls(lambda: get(entries[0]), count)),
            Case(
                "hvac.get_50",
                "OpenBao: 50 secrets",
                "hvac",
                lambda count: time_calls(lambda: [get(each) for each in entries], count),
                secrets=50,
            ),
        ]
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
