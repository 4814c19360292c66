"""The `fw doctor` checks for the Keychain and for this Python's code signature."""

from collections.abc import Callable
from ctypes import byref, c_int64, c_void_p
from typing import Final, NamedTuple

from factorywager.errors import FactoryWagerError
from factorywager.flow import Flow
from factorywager.stores.abilities import Diagnosis

from .frameworks import Frameworks
from .items import find_default_keychain
from .pool import ReleasePool
from .translate import ERROR_SPECS, check_status

_SIGNING_INFORMATION: Final = 2  # kSecCSSigningInformation
_AD_HOC: Final = 2  # kSecCodeSignatureAdhoc
_SINT64: Final = 4  # kCFNumberSInt64Type

_SEALED_HINT = (
    "macOS identifies applications by their code signature, so it prompts once per secret and again after "
    "each Python update. Run `fw store init --mode sealed --move-projects` to put your projects' secrets behind a "
    "single Keychain item"
)
_LIST_HINT = (
    "add it with `security list-keychains -s`, or other applications such as Bun will not find its secrets "
    "(`security list-keychains` prints the current list)"
)


class ProgramSignature(NamedTuple):
    """The signature of this process's program.

    Attributes:
        identifier: the name it claims, or ``None`` without a signature.
        team: the developer team that signed it; ``None`` for an ad-hoc signature or Apple's own.
    """

    identifier: str | None
    team: str | None
    ad_hoc: bool


def read_signature(frameworks: Frameworks) -> ProgramSignature:
    """The signature of the code that this process runs."""
    cf, constant = frameworks.cf, frameworks.constant
    with ReleasePool(frameworks) as pool:
        code, information = c_void_p(), c_void_p()
        check_status(frameworks.sec.SecCodeCopySelf(0, byref(code)))
        own_code = pool.own(code.value)
        check_status(frameworks.sec.SecCodeCopySigningInformation(own_code, _SIGNING_INFORMATION, byref(information)))
        signing_info = pool.own(information.value)

        def text(name: str) -> str | None:
            value = cf.CFDictionaryGetValue(signing_info, constant(name))
            return pool.read_text(value) if pool.is_a(value, "CFString") else None

        flags = c_int64()
        number = cf.CFDictionaryGetValue(signing_info, constant("kSecCodeInfoFlags"))
        if pool.is_a(number, "CFNumber"):
            cf.CFNumberGetValue(number, _SINT64, byref(flags))
        return ProgramSignature(
            text("kSecCodeInfoIdentifier"), text("kSecCodeInfoTeamIdentifier"), bool(flags.value & _AD_HOC)
        )


def examine(run: Callable[[Callable[[Frameworks], Diagnosis]], Flow[Diagnosis]]) -> Flow[list[Diagnosis]]:
    """Examine the default keychain and this process's signature; reads no entry and shows no dialog.

    Args:
        run: runs a function with the frameworks.
    """
    findings: list[Diagnosis] = []
    for label, check in (("default keychain", _keychain_finding), ("signature", _signature_finding)):
        try:
            findings.append((yield from run(check)))
        except FactoryWagerError as error:
            findings.append(Diagnosis("problem", label, str(error), error.hint))
    return findings


def _keychain_finding(frameworks: Frameworks) -> Diagnosis:
    keychain = find_default_keychain(frameworks)
    if not keychain.unlocked:
        return Diagnosis("note", "default keychain", f"{keychain.path} is locked", ERROR_SPECS[-25308].hint)
    if not keychain.is_in_search_list:
        return Diagnosis("note", "default keychain", f"{keychain.path} is not in the search list", _LIST_HINT)
    return Diagnosis("ok", "default keychain", f"{keychain.path} is unlocked")


def _signature_finding(frameworks: Frameworks) -> Diagnosis:
    signature = read_signature(frameworks)
    if signature.identifier is None:
        return Diagnosis("note", "signature", "this Python is not signed", _SEALED_HINT)
    if signature.ad_hoc:
        return Diagnosis(
            "note", "signature", f"this Python ({signature.identifier}) has only an ad hoc signature", _SEALED_HINT
        )
    team = f" by team {signature.team}" if signature.team else ""
    return Diagnosis("ok", "signature", f"{signature.identifier}, signed{team}")
