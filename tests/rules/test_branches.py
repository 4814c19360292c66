"""Two branches that each add a secret merge without a conflict, unless the names are neighbours. git is the judge."""

import tomllib

import pytest

from factorywager.project.manifest.writing import add_declarations
from harness.runner import git

from .changed_values import NEW, OTHER, import_shop, start_app
from .user import User

MANIFESTS = {
    "lines": '[secrets]\nSTRIPE_KEY = {}\n# Ours\nAPI_TOKEN = { tags = [\n  "a",\n] }\nMAIL_PASSWORD.type = "url"\n',
    "tables": '# About\n[secrets.STRIPE_KEY]\n\n# Ours\n[secrets.API_TOKEN]\ntype = "url"\n\n[secrets.MAIL_PASSWORD]\n',
    "both": "[secrets]\nSTRIPE_KEY = {}\nMAIL_PASSWORD = {}\n# Ours\nAPI_TOKEN = {}\n\n[secrets.BIG]\n\n[dotenv]\n",
}


@pytest.mark.external
@pytest.mark.parametrize("newline", ["\n", "\r\n"], ids=["lf", "crlf"])
@pytest.mark.parametrize("form", MANIFESTS)
@pytest.mark.parametrize("names", [("A_TOKEN", "B_TOKEN"), ("OPENAI_KEY", "ZULIP_KEY"), ("DB_URL", "REDIS_URL")])
def test_git_merges_two_new_declarations(tmp_path, form, names, newline):
    base = MANIFESTS[form].replace("\n", newline)
    (tmp_path / "base").write_text(base, newline="")
    for name in names:
        (tmp_path / name).write_text(add_declarations(base, {name: {"required": False}}), newline="")
    merged = git(tmp_path, "merge-file -p", names[0], "base", names[1]).text
    added = {name: {"required": False} for name in names}
    assert tomllib.loads(merged)["secrets"] == tomllib.loads(base)["secrets"] | added
    assert "API_TOKEN" in merged.partition(f"# Ours{newline}")[2].splitlines()[0]
    assert merged.splitlines()[0] == base.splitlines()[0]


@pytest.mark.long
def test_the_app_gets_the_secrets_of_both_branches(tmp_path):
    ann = User(tmp_path / "ann")
    import_shop(ann)
    ann.shell("git branch start")
    for name, value in (("A_TOKEN", NEW), ("B_TOKEN", OTHER)):
        ann.shell(f"git checkout -qb with-{name} start")
        ann.fw(f"set {name}", stdin=value)
        ann.shell("git commit -qam Add")
    ann.shell("git merge -q --no-edit with-A_TOKEN")
    values, warnings = start_app(ann)
    assert (values["A_TOKEN"], values["B_TOKEN"], warnings) == (NEW, OTHER, "")
