"""The ACLs of an ordinary application. They do not include DescribeConfigs, or anything on the cluster."""

from typing import Final

from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.acl_grants import PRINCIPAL
from tests.support.clients.independent import retry_on_controller

_TOPIC_PREFIX: Final = "prod."
_GROUP_PREFIX: Final = "order-"
KAFKA_ACLS_OPTIONS: Final = (
    f"--consumer --producer --topic {_TOPIC_PREFIX} --group {_GROUP_PREFIX} --resource-pattern-type prefixed"
)
_GRANTS: Final = (
    (ResourceType.TOPIC, _TOPIC_PREFIX, AclOperation.READ),
    (ResourceType.TOPIC, _TOPIC_PREFIX, AclOperation.WRITE),
    (ResourceType.TOPIC, _TOPIC_PREFIX, AclOperation.DESCRIBE),
    (ResourceType.TOPIC, _TOPIC_PREFIX, AclOperation.CREATE),
    (ResourceType.GROUP, _GROUP_PREFIX, AclOperation.READ),
)
"""What `kafka-acls.sh --add` grants for `KAFKA_ACLS_OPTIONS`."""


def grant_application_acls(sandbox: Sandbox) -> None:
    """Grant the ACLs to the guest user of a secured sandbox."""
    admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
    for kind, prefix, operation in _GRANTS:
        acl = AclBinding(
            kind, prefix, ResourcePatternType.PREFIXED, PRINCIPAL, "*", operation, AclPermissionType.ALLOW
        )
        retry_on_controller(lambda acl=acl: admin.create_acls([acl])[acl])
