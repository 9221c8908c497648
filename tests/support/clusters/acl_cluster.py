"""Extends the in-memory brokers with an authorizer, whose settings are hidden as they are in Kafka."""

from __future__ import annotations

from typing import Any, Final

from ktui.adapters.acls.evaluate import OPERATIONS, AccessDecision, evaluate_access
from ktui.adapters.acls.model import CLUSTER_NAME, AclEntry, ResourceKind
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.admin_cluster import AdminCluster, Values

CALLER: Final = "User:admin"
_OPERATION_CODES: Final = {"All": 2, **{operation: code for code, operation in enumerate(AclOperation, 3)}}
_KIND_CODES: Final = {kind: code for code, kind in enumerate(ResourceKind, 2)}


class AclCluster(AdminCluster):
    """Three KRaft brokers, to which `CALLER` connects from 10.0.0.1."""

    def __init__(self) -> None:
        super().__init__()
        for api in (ApiKey.DESCRIBE_ACLS, ApiKey.DESCRIBE_CLUSTER, ApiKey.LIST_TRANSACTIONS):
            self.versions[api] = VersionRange(1, 1)
        self.acls: list[AclEntry] = []
        self.allow_everyone: bool | None = None
        self.super_users: set[str] = set()
        self.inter_broker_protocol = "SASL_SSL"
        self.transactional_ids: list[str] = []

    async def respond(self, broker: int, api: int, request: Any, timeout_s: float) -> Values:
        if api == ApiKey.DESCRIBE_ACLS:
            return {"resources": [_resource(acl) for acl in self.acls]}
        if api == ApiKey.DESCRIBE_CLUSTER:
            bits = self._authorized(ResourceKind.CLUSTER, CLUSTER_NAME)
            return {"cluster_id": "fake", "cluster_authorized_operations": bits}
        if api == ApiKey.DESCRIBE_CONFIGS:
            return {"results": [self._broker_configs()]}
        if api == ApiKey.LIST_TRANSACTIONS:
            return {"transaction_states": [{"transactional_id": name} for name in self.transactional_ids]}
        return await super().respond(broker, api, request, timeout_s)

    def _allows(self, operation: AclOperation, kind: ResourceKind, name: str) -> bool:
        acls = [acl for acl in self.acls if acl.kind == kind]  # Kafka reports no indirect grants.
        answer = evaluate_access(acls, CALLER, operation, kind, name, host="10.0.0.1").answer
        is_open = answer is AccessDecision.NO_RULE and bool(self.allow_everyone)
        return CALLER in self.super_users or is_open or answer is AccessDecision.ALLOWED

    def _authorized(self, kind: ResourceKind, name: str) -> int:
        return sum(1 << _OPERATION_CODES[one] for one in OPERATIONS[kind] if self._allows(one, kind, name))

    def _describe(self, name: str) -> Values:
        if not self._allows(AclOperation.DESCRIBE, ResourceKind.TOPIC, name):
            return {"name": name, "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
        return {
            **super()._describe(name),
            "topic_authorized_operations": self._authorized(ResourceKind.TOPIC, name),
        }

    def _broker_configs(self) -> Values:
        if not self._allows(AclOperation.DESCRIBE_CONFIGS, ResourceKind.CLUSTER, CLUSTER_NAME):
            return {"error_code": ErrorCode.CLUSTER_AUTHORIZATION_FAILED}
        values: dict[str, str | None] = {
            "principal.builder.class": "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL",
            "security.inter.broker.protocol": self.inter_broker_protocol,
        }
        if self.allow_everyone is not None:
            values["allow.everyone.if.no.acl.found"] = None
        if self.super_users:
            values["super.users"] = None
        return {"configs": [{"name": name, "value": value} for name, value in values.items()]}


def _resource(acl: AclEntry) -> Values:
    entry = {
        "principal": acl.principal,
        "host": acl.host,
        "operation": _OPERATION_CODES[acl.operation],
        "permission_type": 3 if acl.permission == "Allow" else 2,
    }
    return {
        "resource_type": _KIND_CODES[ResourceKind(acl.kind)],
        "resource_name": acl.name,
        "pattern_type": 3 if acl.pattern == "literal" else 4,
        "acls": [entry],
    }
