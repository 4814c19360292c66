"""Keep a monorepo's shared secrets from the tests of an app that has its own values, but no manifest."""

import os
from typing import TYPE_CHECKING

from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.survey.scripts.tested_apps import find_app, list_app_test_files

from .routing import describe_withheld

if TYPE_CHECKING:
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver

    from .routing import VariableRouter


def withhold_from_app_tests(
    resolver: Resolver, request: DeliveryRequest, router: VariableRouter, plain: dict[str, str]
) -> None:
    """Remove the plain variables that the ``.env.test`` of such an app sets. The command must run tests."""
    # A selected profile's values hold for tests too.
    if resolver.manifest.has_selected_profile:
        return
    root = resolver.project.directory
    layouts = resolver.dotenv.layouts
    reader = layouts[-1] if layouts else DotenvLayout(DotenvTable(root, [], []), root)
    # The router has decided on the files of a layout, and `MemberVariables` does on those of a member.
    decided = {file.path for layout in layouts for file in layout.files}

    for path in list_app_test_files(root):
        app = find_app(os.path.dirname(path), root)
        if path in decided or app == root or os.path.isfile(os.path.join(app, "factorywager.toml")):
            continue
        file = reader.read_file(path)
        if file is None or not router.command.may_start_app(app, root):
            continue
        if any(layout.may_override(file) for layout in layouts):
            continue

        for name in plain.keys() & file.lines.keys():
            if name in request.requested or request.environment.get(name) == plain[name]:
                continue
            del plain[name]
            if not router.command.starts_only_app(app, root):
                request.warn(describe_withheld(name, path, "; for another app, run `fw run` in its folder"))
