"""A start hook gets secrets only in a checkout that is recorded with the services that its manifests name."""

import os
import shutil
from pathlib import Path

import pytest

from factorywager.model import __version__
from factorywager.model.settings import BROKER_ENV
from factorywager.project.folder_services import MIGRATED, SET_UP, plan_service_record
from factorywager.project.ownership.claims import claim_service
from factorywager.project.project import Project, load_project
from factorywager.project.start_hooks.checkouts import (
    is_in_own_checkout,
    is_own_project,
    plan_checkout_record,
    plan_project_records,
)
from harness.command_line import CommandLine
from migration.importing.workshop import commit

_MONOREPO = "shop=shop shop/api=shop.api shop/web=shop.web"
_APPS = "shop/api=shop.api shop/web=shop.web"


def locate(folder: str) -> str:
    path = Path.home() / folder
    path.mkdir(parents=True, exist_ok=True)
    return str(path)


def create(manifests: str, repositories: str = "shop", records: str = "", kind: str = SET_UP) -> None:
    """Manifests and records are words such as ``FOLDER=SERVICE``. The folders api and web are members."""
    for folder in repositories.split():
        locate(f"{folder}/.git")
    for folder, service in (word.split("=") for word in manifests.split()):
        members = [name for name in ("api", "web") if f"{folder}/{name}=" in manifests]
        text = f'[project]\nname = "shop"\nservice = "{service}"\nmembers = {members}\n'
        Path(locate(folder), "factorywager.toml").write_text(text)
    for folder, service in (word.split("=") for word in records.split()):
        plan_service_record(locate(folder), service, kind).write()


def load(folder: str) -> Project:
    return load_project(locate(folder), (), os.environ, __version__)


# The manifests, the repositories, the records, and the folder in which a program starts.
_OWN = {
    "one project": ("shop=shop", "shop", "shop=shop", "shop/src"),
    "top of recorded apps": (_MONOREPO, "shop", _APPS, "shop"),
    "recorded app": (_MONOREPO, "shop", _APPS, "shop/api"),
    "new app": (_MONOREPO, "shop", "shop=shop", "shop/api"),
    "app with its own name": ("shop=shop shop/api=api", "shop", "shop=shop shop/api=api", "shop/api"),
    "app in a submodule": ("shop=shop shop/api=shop.api", "shop shop/api", "shop/api=shop.api", "shop"),
    "without git": (_MONOREPO, "", _APPS, "shop"),
    "home in git": ("shop=shop", ".", "shop=shop", "shop"),
}
_NOT_OWN = {
    "no record": ("shop=shop", "shop", "", "shop"),
    "changed service": ("shop=blog", "shop", "shop=shop", "shop"),
    "app names its sibling": ("shop=shop shop/api=shop.web shop/web=shop.web", "shop", _APPS, "shop/api"),
    "member names its sibling": ("shop=shop shop/api=shop.web shop/web=shop.web", "shop", _APPS, "shop"),
    "top names a shorter service": ("shop=sho", "shop", _APPS, "shop"),
    "top names its own parent": ("shop=shop shop/api=shop.api", "shop", "shop=shop.old", "shop/api"),
    "top names a neighbor's parent": ("shop/a=shop", "shop", "shop/b/api=shop.api", "shop/a"),
    "new app names another service": ("shop=shop shop/api=shopping", "shop", "shop=shop", "shop/api"),
    "record of a nested repository": ("shop=shop", "shop shop/vendor", "shop/vendor=shop", "shop"),
    "copy without git": ("shop=shop copy=shop", "", "shop=shop", "copy"),
    "copy with the home in git": ("shop=shop copy=shop", ".", "shop=shop", "copy"),
    "copy below a manifest in the home": (".=shop copy=shop", "", "shop=shop", "copy"),
}


@pytest.mark.parametrize("case", _OWN | _NOT_OWN)
def test_is_own_project_requires_the_manifest_s_services_to_be_recorded(case: str) -> None:
    *layout, folder = (_OWN | _NOT_OWN)[case]
    create(*layout)
    assert is_own_project(load(folder)) == (case in _OWN)


@pytest.mark.parametrize("kind", [MIGRATED, SET_UP])
def test_is_own_project_ignores_a_checkout_record_made_by_an_agent(monkeypatch: pytest.MonkeyPatch, kind: str) -> None:
    with monkeypatch.context() as agent:
        agent.setenv(BROKER_ENV, "1")
        create("shop=shop", records="shop=shop", kind=kind)
        assert plan_checkout_record(locate("blog"), "blog") is None
    assert not is_own_project(load("shop"))
    plan_checkout_record(locate("shop"), "shop").write()
    assert is_own_project(load("shop"))


def test_imported_checkout_is_trusted_by_start_hooks_without_a_separate_checkout_record() -> None:
    create("shop=shop", records="shop=shop", kind=MIGRATED)
    assert is_own_project(load("shop"))
    assert plan_checkout_record(locate("shop"), "shop") is None
    assert plan_checkout_record(locate("shop"), "blog") is not None
    assert plan_checkout_record(locate("shop/api"), "shop") is not None


def test_is_own_project_ignores_the_record_of_a_deleted_folder() -> None:
    create("shop=shop", records="shop/old=shop")
    shutil.rmtree(locate("shop/old"))
    assert not is_own_project(load("shop"))


@pytest.mark.parametrize("is_left", [False, True])
@pytest.mark.parametrize("folder", ["shop", "shop/backend", "shop/web"])
def test_is_own_project_follows_a_renamed_app(folder: str, is_left: bool) -> None:
    create("shop=shop shop/api=api shop/web=web", records="shop=shop shop/api=api shop/web=web")
    os.rename(locate("shop/api"), Path.home() / "shop/backend")
    if is_left:  # a pull leaves the ignored files
        Path(locate("shop/api"), ".env").touch()
    assert is_own_project(load(folder))


def test_an_unlisted_app_with_an_unknown_service_gets_no_secrets_and_stops_no_other_app() -> None:
    create(f"{_MONOREPO} shop/new=blog", records=_MONOREPO)
    assert [is_own_project(load(folder)) for folder in ("shop", "shop/new", "shop/api")] == [True, False, True]
    assert locate("shop/new") not in load("shop").list_member_folders()


def test_an_unknown_service_among_the_apps_stops_the_root() -> None:
    create("shop=shop shop/apps/api=shop.api shop/apps/new=blog", records="shop=shop shop/apps/api=shop.api")
    manifest = Path(locate("shop"), "factorywager.toml")
    manifest.write_text(manifest.read_text().replace("[]", "['apps/api']"))
    folders = ("shop", "shop/apps/new", "shop/apps/api")
    assert [is_own_project(load(folder)) for folder in folders] == [False, False, True]


@pytest.mark.parametrize("folder", ["shop", "shop/api"])
def test_setup_records_the_repository_root_and_its_apps(folder: str) -> None:
    create("shop=shop shop/api=api")
    for change in plan_project_records(load(folder)):
        change.write()
    assert is_own_project(load("shop"))


def test_is_in_own_checkout_is_true_only_for_a_recorded_project() -> None:
    create("shop/api=changed blog=blog", "shop blog notes", "shop/api=shop notes=notes")
    create("old=old old/api=old.api", "", "old=old tool=tool")
    Path(locate("tool"), "pyproject.toml").write_text('[tool.factorywager.project]\nname = "tool"\n')
    folders = ("shop", "blog", "notes", "old/api", "tool", "downloads")
    assert [folder for folder in folders if is_in_own_checkout(locate(folder))] == ["shop", "old/api", "tool"]


def test_is_own_project_ignores_a_monorepo_app_whose_folder_is_missing() -> None:
    create(_MONOREPO, records="shop=shop")
    shutil.rmtree(locate("shop/api"))
    assert is_own_project(load("shop"))


@pytest.mark.external
def test_a_checkout_is_not_trusted_with_a_service_that_another_repository_claimed(command: CommandLine) -> None:
    create("shop=local.shop other=local.shop", "", "other=local.shop")
    for folder in ("shop", "other"):
        command.directory = Path(locate(folder))
        (command.directory / folder).touch()
        commit(command, folder)
    claim_service(locate("shop"), "local.shop")
    assert not is_own_project(load("other"))
    assert not is_in_own_checkout(locate("other"))
    with Path(locate("other"), "factorywager.toml").open("a") as manifest:  # it no longer reads the user's store
        manifest.write('[secrets.KEY]\nchain = ["env"]\n')
    assert is_in_own_checkout(locate("other"))
