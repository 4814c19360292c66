"""Writes that are rejected because they would lose a secret or its key."""

import os

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from factorywager.flow.blocking import run
from factorywager.middleware.audit.checkpoint_storage import save_to_openbao
from factorywager.middleware.protection.key_files import wrap_to_key_file
from factorywager.operations import Operations
from factorywager.stores.memory import MemoryStore
from harness.backups import KEY

SERVICE = "com.example.shop"


class _ForgetfulStore(MemoryStore):
    def _write(self, ref, value, options):
        pass


def test_get_or_create_rejects_an_empty_generated_value():
    secrets = Secrets(MemoryStore(), service=SERVICE)
    with pytest.raises(ArgumentValueError, match="not empty"):
        secrets.get_or_create("key", make=lambda: "")
    assert secrets.get("key") is None


def test_get_or_create_raises_if_the_store_keeps_losing_the_generated_value():
    with pytest.raises(PlatformError, match="disappeared each time"):
        Secrets(_ForgetfulStore(), service=SERVICE).get_or_create("key", make=lambda: "made-up")


def test_saving_an_audit_checkpoint_to_openbao_refuses_to_overwrite_a_secret():
    server = Secrets(MemoryStore(), service=SERVICE)
    server.set("key", "made-up")
    with pytest.raises(ConflictError, match="something other than a checkpoint"):
        run(save_to_openbao(server.operations, Operations(MemoryStore()), f"{SERVICE}/key", "audit/1\n"))
    assert server.get("key") == "made-up"


@pytest.mark.linux("/dev/fd")
def test_wrap_to_key_file_rejects_an_identity_file_that_is_a_pipe():
    reader, writer = os.pipe()
    os.write(writer, f"{KEY}\n".encode())
    os.close(writer)
    with open(reader), pytest.raises(ArgumentValueError, match="not a regular file"):
        wrap_to_key_file(bytes(32), f"/dev/fd/{reader}", None, print)
