"""Notes, attachments, seeds and deleted items in the exports of Bitwarden and 1Password, built in their layouts."""

import io
import json
import zipfile

from factorywager.formats.classification import judge_found_value
from factorywager.formats.recognition import detect_format

SEED = "JBSWY3DPEHPK3PXP"


def _sort_values(raw: bytes, file: str) -> tuple[dict[str, str], dict[str, str]]:
    """The secrets that `migrate` takes, and the reasons for the values that it cannot take."""
    found_values = detect_format(raw, file).read(raw, file, {})
    taken = {
        found.key: found.value
        for found in found_values
        if judge_found_value(found).suspicion and not judge_found_value(found).must_stay
    }
    return taken, {
        found.key: judge_found_value(found).exclusion_reason
        for found in found_values
        if judge_found_value(found).must_stay
    }


def test_bitwarden_export_yields_notes_and_seeds_and_skips_trash_and_attachments() -> None:
    items = [
        {"name": "Old", "deletedDate": "2024-01-01T00:00:00.000Z", "login": {"password": "thrown away"}},
        {"name": "Codes", "deletedDate": None, "notes": "1111 2222", "attachments": [{"fileName": "id_rsa"}]},
        {"name": "Game", "login": {"totp": f"steam://{SEED}"}},
    ]
    for export in ({"encrypted": False, "items": items}, items):
        taken, skipped = _sort_values(json.dumps(export).encode(), "bitwarden.json")
        assert taken == {"Codes.notes": "1111 2222", "Game.login.totp": f"steam://{SEED}"}
        assert skipped["Old.login.password"] == "in the trash"
        assert "attachment" in skipped["Codes.attachments[0].fileName"]


def test_1password_export_yields_notes_seeds_and_small_text_attachments() -> None:
    def attach(name: str) -> dict[str, object]:
        return {"title": name, "value": {"file": {"fileName": name, "documentId": name}}}

    fields = [{"title": "otp", "value": {"totp": SEED}}, attach("photo"), attach("book"), attach("absent")]
    details = {
        "notesPlain": "1111 2222",
        "documentAttributes": {"fileName": "id_rsa", "documentId": "abc"},
        "sections": [{"fields": fields}],
    }
    export = {"accounts": [{"vaults": [{"items": [{"overview": {"title": "Shop"}, "details": details}]}]}]}
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as archive:
        archive.writestr("export.data", json.dumps(export))
        for name, content in {"abc__id_rsa": b"key\n", "photo__photo": b"\xff", "book__book": b"x" * 40_000}.items():
            archive.writestr(f"files/{name}", content)
    taken, skipped = _sort_values(stream.getvalue(), "a.1pux")
    assert taken == {"Shop.notes": "1111 2222", "Shop.otp": SEED, "Shop.attachments.id_rsa": "key\n"}
    for name, why in {"photo": "binary", "book": "larger than 32 KiB", "absent": "not in this file"}.items():
        assert why in skipped[f"Shop.attachments.{name}"]


def test_csv_export_yields_notes_and_totp_seeds() -> None:
    text = f"type,name,notes,login_password,login_totp\nnote,Codes,1111 2222,,\nlogin,Game,,,steam://{SEED}\n"
    assert _sort_values(text.encode(), "a.csv")[0] == {"Codes.notes": "1111 2222", "Game.login_totp": f"steam://{SEED}"}
