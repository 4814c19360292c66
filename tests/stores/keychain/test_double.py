"""The mock is strict: each of these mistakes, which Apple's libraries might tolerate, aborts the process."""

import os
import signal
import subprocess
import sys
import textwrap

import pytest

from harness.platforms.keychain import KeychainDouble

pytestmark = pytest.mark.external

_PROLOGUE = """
import ctypes, sys
from ctypes import byref, c_void_p
from factorywager.stores.keychain.frameworks import load
from factorywager.stores.keychain.pool import ReleasePool
ctypes.CDLL(sys.argv[2]).double_open(sys.argv[3].encode(), b"made-up")
frameworks = load(sys.argv[1], sys.argv[2])
cf, sec, constant, pool = frameworks.cf, frameworks.sec, frameworks.constant, ReleasePool(frameworks)
entry = {
    constant("kSecClass"): constant("kSecClassGenericPassword"),
    constant("kSecAttrService"): pool.create_string("s"),
    constant("kSecAttrAccount"): pool.create_string("a"),
}
"""

MISTAKES = {
    "a double release": ("text = pool.create_string('x'); cf.CFRelease(text); cf.CFRelease(text)", "released for good"),
    "use after release": (
        "text = pool.create_string('x'); cf.CFRelease(text); cf.CFStringGetLength(text)",
        "released for good",
    ),
    "the release of a constant": ("cf.CFRelease(constant('kSecClass'))", "a constant"),
    "the release of what is borrowed": (
        "d = pool.create_dictionary(entry); s = cf.CFDictionaryGetValue(d, constant('kSecAttrService'))\n"
        "cf.CFRelease(s); cf.CFRelease(s)\npool.release()",
        "released for good",
    ),
    "a wrong type": ("cf.CFDataGetLength(pool.create_string('x'))", "type 7, not 20"),
    "a NULL": ("cf.CFRelease(None)", "NULL"),
    "a key that a call does not take": (
        "sec.SecItemDelete(pool.create_dictionary(entry | {constant('kSecReturnData'): frameworks.true}))",
        "the key kSecReturnData",
    ),
    "an unclean query": (
        "sec.SecItemUpdate(pool.create_dictionary(entry | {constant('kSecValueData'): pool.create_string('x')}), "
        "pool.create_dictionary({}))",
        "the key kSecValueData",
    ),
    "a value of the wrong type": (
        "sec.SecItemAdd(pool.create_dictionary(entry | {constant('kSecValueData'): pool.create_string('x')}), None)",
        "type 7, not 20",
    ),
    "a deletion of more than one": (
        "entry.pop(constant('kSecAttrAccount')); sec.SecItemDelete(pool.create_dictionary(entry))",
        "more than one",
    ),
}


def _run(keychain: KeychainDouble, code: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-c", _PROLOGUE + textwrap.dedent(code), *keychain.paths, str(keychain.directory)],
        env={"PATH": os.environ["PATH"]},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )


@pytest.mark.parametrize("mistake", MISTAKES)
def test_mock_aborts_the_process_on_api_misuse(keychain: KeychainDouble, mistake: str) -> None:
    code, words = MISTAKES[mistake]
    done = _run(keychain, code)
    assert done.returncode == -signal.SIGABRT, done.stderr
    assert f"keychain double: {words}" in done.stderr or words in done.stderr


def test_mock_rejects_return_data_with_match_limit_all_like_macos(keychain: KeychainDouble) -> None:
    code = """
        query = {constant("kSecReturnData"): frameworks.true, constant("kSecMatchLimit"): constant("kSecMatchLimitAll")}
        print(sec.SecItemCopyMatching(pool.create_dictionary(entry | query), byref(c_void_p())))
    """
    assert _run(keychain, code).stdout == "-50\n"


def test_releasing_a_core_foundation_pool_twice_frees_each_object_once(keychain: KeychainDouble) -> None:
    code = """
        with pool: pool.create_string("x")
        pool.release()
        pool.release()
        print(ctypes.CDLL(sys.argv[1]).double_live())
    """
    assert _run(keychain, code).stdout.split()[-1] == "0"
