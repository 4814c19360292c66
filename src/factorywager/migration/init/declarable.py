"""Which variable names a manifest can declare."""

from factorywager.formats.names import may_be_secret
from factorywager.model.settings import DELIVERED_VARIABLE
from factorywager.project.survey.env_reads.env_read import VARIABLE_NAME


def is_declarable(name: str) -> bool:
    """Whether a manifest can declare a variable of this name; dotenvx, sops and `export` add data of their own."""
    return (
        VARIABLE_NAME.fullmatch(name) is not None
        and not name.startswith(("DOTENV_", "sops_"))
        and name != DELIVERED_VARIABLE
        and not may_be_secret(name)
    )
