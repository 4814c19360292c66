"""Leases from a Kubernetes cluster: tokens of a service account, through kubectl.

A token that is bound to an object ends with it: the API server looks the object up whenever the token is used
(``pkg/serviceaccount/claims.go`` of Kubernetes).  So each lease has an empty Secret object of its own, whose name is
recorded before it is created, and deleting that revokes the token.  A user who may not create Secrets gets a token
that nobody can revoke.
"""

import os
import time
from collections.abc import Mapping
from json import dumps, loads
from typing import Any, Final
from urllib.parse import quote

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    CorruptError,
    FactoryWagerError,
    NotFoundError,
    PlatformError,
    StoreError,
)
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.stores.kubernetes.cluster import Kubectl
from factorywager.stores.kubernetes.translate import translate
from factorywager.stores.store import Terms

from .lease import ExpiringLeaseIssuer, LeaseGrant

_DEFAULT_LIFETIME: Final = 3600  # seconds
_MIN_LIFETIME: Final = 600  # seconds (`MinTokenAgeSec` in pkg/apis/authentication/validation/validation.go)


class KubernetesLeaseIssuer(ExpiringLeaseIssuer):
    """A `LeaseIssuer` for Kubernetes service account tokens.

    The lease's key names the Secret object, or holds the expiry time of a token that has none.
    """

    def __init__(self, known: Mapping[str, Any], environment: Mapping[str, str]) -> None:
        self._config = known
        self._lifetime: int = known.get("duration", _DEFAULT_LIFETIME)
        self._is_unbound = False  # whether there is no object, because the user may not create one
        super().__init__("without permission to create Secrets, Kubernetes", self._lifetime)

    def begin(self, terms: Terms) -> Flow[Secret]:
        if not self._config.get("account"):
            raise ArgumentValueError(
                "the Kubernetes lease is missing `account` (the service account)",
                hint='add it in factorywager.toml, for example: kubernetes = { account = "deployer" }',
            )
        if self._lifetime < _MIN_LIFETIME:
            raise ArgumentValueError(
                f"Kubernetes tokens must be valid for at least {_MIN_LIFETIME // 60} minutes",
                hint='set `duration` to "10m" or more',
            )

        try:
            place = yield from Kubectl(self._config.get("context", "")).resolve_context(terms)
        except ArgumentValueError as error:
            error.hint = "run `kubectl config get-contexts` to list the contexts, and set `context` to one of them"
            raise
        where = {**place._asdict(), "namespace": self._config.get("namespace") or place.namespace}
        return self._key({**where, "name": f"factorywager-lease-{os.urandom(8).hex()}"}, self._lifetime)

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        key_data = loads(key.reveal())
        cluster = Kubectl(key_data["context"])
        metadata = {"name": key_data["name"], "labels": {"app.kubernetes.io/managed-by": "factorywager"}}
        manifest = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": "Opaque"}
        secret_object, reason = yield from cluster.call("create", _get_secrets_path(key_data), terms, manifest)
        self._is_unbound = reason == "Forbidden"
        if reason is not None and not self._is_unbound:
            raise self._translate_error(reason, key_data["namespace"])

        spec: dict[str, Any] = {"audiences": self._config.get("audiences", []), "expirationSeconds": self._lifetime}
        if secret_object is not None:
            uid = secret_object["metadata"]["uid"]
            spec["boundObjectRef"] = {"kind": "Secret", "apiVersion": "v1", "name": key_data["name"], "uid": uid}
        request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": spec}
        url = f"{_get_namespace_path(key_data)}/serviceaccounts/{quote(self._config['account'], safe='')}/token"
        answer, reason = yield from cluster.call("create", url, terms, request)
        if answer is None:
            raise self._translate_error(reason or "", key_data["namespace"])

        try:
            # the time that the cluster has granted; the end is by its clock, which may differ from this one
            token, seconds = answer["status"]["token"], float(answer["spec"]["expirationSeconds"])
        except KeyError, TypeError, ValueError:
            raise CorruptError(
                "the response from the cluster does not contain a token",
                hint="check the cluster's version with `kubectl version`",
            ) from None

        granted = self._build_grant({"token": token}, seconds)
        return granted if self._is_unbound else granted._replace(key=self._key(key_data, seconds))

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        key_data = loads(key.reveal())
        if isinstance(key_data, int):
            yield from super().revoke(key, terms)
        elif not self._is_unbound:
            try:
                yield from self._delete(key_data, terms)
            except StoreError:
                if key_data["ends"] > time.time():
                    raise

    def _delete(self, key_data: Mapping[str, Any], terms: Terms) -> Flow[None]:
        cluster = Kubectl(key_data["context"])
        _, reason = yield from cluster.call("delete", f"{_get_secrets_path(key_data)}/{key_data['name']}", terms)
        if reason == "NotFound":  # it has been deleted, or this is another cluster
            if (yield from cluster.resolve_context(terms)).server != key_data["server"]:
                raise PlatformError(
                    f"the kubectl context {key_data['context']} now points to a different cluster",
                    hint=f"set KUBECONFIG to the configuration that you used for {key_data['server']}",
                )
        elif reason == "Forbidden":
            raise AccessDeniedError(
                f"permission denied to delete Secrets in namespace {key_data['namespace']}, so the token stays valid "
                f"until it expires",
                hint="grant the `delete` verb on secrets in that namespace",
            )
        elif reason is not None:
            raise translate(reason)

    def _key(self, key_data: Mapping[str, Any], seconds: float) -> Secret:
        return Secret(dumps({**key_data, "ends": int(time.time() + seconds)}))

    def _translate_error(self, reason: str, namespace: str) -> FactoryWagerError:
        account = self._config["account"]
        if reason == "Forbidden":
            return AccessDeniedError(
                f"permission denied to create a token for service account {account} in namespace {namespace}",
                hint="grant the `create` verb on serviceaccounts/token in that namespace",
            )
        if reason == "NotFound":
            return NotFoundError(
                f"service account {account} not found in namespace {namespace}",
                hint=f"run `kubectl get serviceaccounts -n {namespace}` to list the service accounts",
            )
        if reason == "Invalid":
            return ArgumentValueError("the cluster rejected the token's `duration` or `audiences`")
        return translate(reason)


def _get_namespace_path(key_data: Mapping[str, Any]) -> str:
    return f"/api/v1/namespaces/{quote(key_data['namespace'], safe='')}"


def _get_secrets_path(key_data: Mapping[str, Any]) -> str:
    return f"{_get_namespace_path(key_data)}/secrets"
