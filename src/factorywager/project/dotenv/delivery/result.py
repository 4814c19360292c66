"""`Delivery`: what a program gets from a project whose dotenv files were imported."""

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.model.named_tuple import NamedTuple

if TYPE_CHECKING:
    from factorywager.project.dotenv.grouping import VariableWarning

    from .arrivals import Undelivered


class Delivery(NamedTuple):
    """The result of `deliver`.

    Attributes:
        variables: the plain variables of the declarations, and those that get values past a loader.
        settings: the plain variables that are not declared.
        carriers: those of ``variables`` that repeat a profile's value for a loader, each with that value's variable.
        unset: the caller's variables to remove. They are stale: a shell has loaded the dotenv file without the
            secrets, so they hold an empty text or an unexpanded reference.
        argv: the command to start; Compose may get one more file.
        modes: the modes whose files gave plain variables, because the command evidently runs in them.
        services: for each plain variable that comes from a member, the service under which that member stores secrets.
        declared_elsewhere: the names that other profiles and members declare.
        protected: the protected secrets that were skipped, because the shell hook cannot prompt to unlock them.
        secrets: the names and values that were read or escaped besides those of the outcomes.
        undelivered, conflicts: what a monorepo's members lack; see `Arrivals` and `MemberVariables`.
        loader_secrets: for a start hook, the variables that the program's own loader may give a secret.
        loader_values: for a start hook, what that loader will probably set.
    """

    variables: Mapping[str, str]
    settings: Mapping[str, str]
    carriers: Mapping[str, str]
    unset: Sequence[str]
    argv: Sequence[str]
    modes: Collection[str]
    services: Mapping[str, str]
    declared_elsewhere: Collection[str]
    protected: Sequence[str]
    secrets: Sequence[tuple[str, str]]
    undelivered: Sequence[Undelivered]
    conflicts: Sequence[VariableWarning]
    loader_secrets: Collection[str] = ()
    loader_values: Mapping[str, str] = {}

    def __repr__(self) -> str:
        return f"Delivery({len(self.variables)} variables, {len(self.settings)} settings)"

    def list_secrets_to_mask(self, taken: Collection[str]) -> dict[str, str]:
        """Return `secrets`, each under a unique label, for masking.

        The label is the variable's name. If that is in use, it gets a number, as in ``API_KEY_2``.

        Args:
            taken: the labels that are in use already.
        """
        secret_by_label: dict[str, str] = {}
        for name, value in dict.fromkeys(self.secrets):
            label = name
            number = 1
            while label in secret_by_label or label in taken:
                number += 1
                label = f"{name}_{number}"
            secret_by_label[label] = value
        return secret_by_label
