"""Print the JSON Schema for `factorywager.toml`.

Editors use the schema to complete and validate the manifest. With `--values`, prints a schema for this project's
variables instead, from which other tools can generate types. With `--documents`, prints the schema of each command's
`--json` output.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import ProjectOptions, flag
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
lazy from factorywager.cli.schemas import build_documents_schema
lazy from factorywager.project.manifest.schema import build_manifest_schema
lazy from factorywager.project.manifest.values import build_values_schema

if TYPE_CHECKING:
    from .documents import SchemaDocument


class Options(ProjectOptions):
    EXCLUSIVE = (("values", "documents"),)

    values: bool = flag("--values", help="print a schema for this project's variables")
    documents: bool = flag("--documents", help="print the schemas of the commands' --json output")


def run(session: Session, options: Options) -> Result[SchemaDocument]:
    if options.values:
        manifest = current.project(session).manifest
        return Result(lambda: build_values_schema(manifest), json=True)
    if options.documents:
        return Result(build_documents_schema, json=True)
    return Result(build_manifest_schema, json=True)
