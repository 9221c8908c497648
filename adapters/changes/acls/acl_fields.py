"""The input fields of ACL changes, and the conversion between their values and ACLs.

As with kafka-acls, ACLs are given individually or by the role of an application.
"""

import contextlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.acls.model import (
    ALL_OPERATIONS,
    ANY_HOST,
    CLUSTER_NAME,
    AclEntry,
    AclPatternType,
    Permission,
    ResourceKind,
)
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext, OneOf, Values, split_single

type Operations = Sequence[str]
_OPERATION_NAMES: Final = {
    word.lower(): word for word in (ALL_OPERATIONS, *(member.value for member in AclOperation))
}
_ROLE_OPERATIONS: Final[Mapping[str, Mapping[ResourceKind, Operations]]] = {
    "consumer": {
        ResourceKind.TOPIC: (AclOperation.READ, AclOperation.DESCRIBE),
        ResourceKind.GROUP: (AclOperation.READ,),
    },
    "producer": {
        ResourceKind.TOPIC: (AclOperation.WRITE, AclOperation.DESCRIBE, AclOperation.CREATE),
        ResourceKind.TRANSACTIONAL_ID: (AclOperation.WRITE, AclOperation.DESCRIBE),
    },
    "idempotent": {ResourceKind.CLUSTER: (AclOperation.IDEMPOTENT_WRITE,)},
}
"""The ACLs of each role (`AclCommand.getProducerResourceFilterToAcls`, `getConsumerResourceFilterToAcls`)."""
_ROLE_COMBINATIONS: Final = (
    ("consumer",), ("producer",), ("producer", "idempotent"), ("consumer", "producer"),
    ("consumer", "producer", "idempotent"),
)  # fmt: skip
_RESOURCE_FIELDS: Final = {
    ResourceKind.TOPIC: "topic",
    ResourceKind.GROUP: "group",
    ResourceKind.TRANSACTIONAL_ID: "transactional_id",
    ResourceKind.DELEGATION_TOKEN: "delegation_token",
    ResourceKind.USER: "user_principal",
}


def parse_acl_operation(text: str) -> str:
    """Return the canonical name of an ACL operation, ignoring case, hyphens and underscores.

    Raises ValueError for an unknown operation.
    """
    operation = _OPERATION_NAMES.get(text.strip().lower().replace("-", "").replace("_", ""))
    if operation is None:
        raise ValueError(
            f"unknown operation {text!r}; valid operations are {', '.join(_OPERATION_NAMES.values())}"
        )
    return operation


def _parse_operation_field(text: str, now: FieldTimeContext) -> str:
    """Parse an ACL operation from an input field. Raises ValueError if it is unknown."""
    del now
    return parse_acl_operation(text)


ACL_FIELDS: Final = (
    OneOf("who", "Permission", (
        Field("allow_principal", "Allow", "Principal to allow, e.g. User:alice, or User:* for all users (repeatable).",
              option="--allow-principal", metavar="PRINCIPAL", is_many=True, split=split_single, hint="User:alice",
              value_label="Principal"),
        Field("deny_principal", "Deny", "Principal to deny (repeatable).", option="--deny-principal",
              metavar="PRINCIPAL",
              is_many=True, split=split_single, hint="User:* matches all users", value_label="Principal"),
    )),
    Field("operations", "Operations",
          "Operation, e.g. Read, Write, Describe or All (repeatable).", option="--operation", metavar="OP",
          read=_parse_operation_field,
          is_many=True, hint="Read, Write, Describe, …, All; or pick a role below"),
    Field("consumer", "Consumer",
          "Use the ACLs that a consumer needs: Read and Describe on its topics, and Read on its group.",
          option="--consumer", is_flag=True, hint="the topic and group ACLs that a consumer needs"),
    Field("producer", "Producer",
          "Use the ACLs that a producer needs: Write, Describe and Create on its topics, and Write and "
          "Describe on its transactional ID.", option="--producer", is_flag=True,
          hint="the topic ACLs that a producer needs"),
    Field("topic", "Topics", "Topic name (repeatable).", option="--topic", metavar="TOPIC", is_many=True,
          hint="* matches all"),
    Field("group", "Group",
          "Consumer group name (repeatable).", option="--group", metavar="GROUP", is_many=True, split=split_single,
          hint="* matches all"),
    Field("transactional_id", "Transactional ID", "Transactional ID (repeatable).", option="--transactional-id",
          metavar="ID", is_many=True, split=split_single, hint="for transactional producers"),
    Field("resource_pattern_type", "Pattern type", "Match resource names exactly or by prefix.",
          option="--resource-pattern-type", metavar="[literal|prefixed]", choices=tuple(AclPatternType),
          first=AclPatternType.LITERAL,
          hint="prefixed: match all names with this prefix"),
    Field("allow_host", "From host", "Allow only from this host (repeatable).", option="--allow-host", metavar="HOST",
          is_many=True, hint="IP address; empty: any host"),
    Field("deny_host", "From host", "Deny only from this host (repeatable).", option="--deny-host", metavar="HOST",
          is_many=True, is_for_shell=True),
    Field("cluster", "Cluster", "The cluster resource.", option="--cluster", is_flag=True,
          hint="for cluster-level operations"),
    Field("idempotent", "Idempotent",
          "With --producer, include IdempotentWrite on the cluster (needed before Kafka 2.8).",
          option="--idempotent", is_flag=True, hint="needed by producers before Kafka 2.8"),
    Field("delegation_token", "Delegation token", "Delegation token ID (repeatable).", option="--delegation-token",
          metavar="ID", is_many=True, split=split_single, hint="* matches all"),
    Field("user_principal", "User resource", "User resource for token operations, e.g. User:alice.",
          option="--user-principal", metavar="PRINCIPAL", is_many=True, split=split_single, hint="User:alice"),
)  # fmt: skip


def acls_from_values(values: Values) -> tuple[AclEntry, ...]:
    """Return the ACLs that the field values specify. Raises ConfigError if the values are incomplete or conflict."""
    choice, principals = values["who"]
    permission = Permission.ALLOW if choice == "allow_principal" else Permission.DENY
    named: dict[ResourceKind, Sequence[str]] = {kind: values[name] for kind, name in _RESOURCE_FIELDS.items()}
    named[ResourceKind.CLUSTER] = (CLUSTER_NAME,) if values["cluster"] else ()
    roles = [role for role in _ROLE_OPERATIONS if values[role]]
    if roles:
        if permission is Permission.DENY or values["operations"]:
            raise ConfigError(
                "The consumer and producer roles cannot be combined with an operation or with Deny."
            )
        wanted = _operations_for_roles(roles, named)
    else:
        wanted = {kind: values["operations"] for kind, names in named.items() if names}
        if not wanted or not values["operations"]:
            raise ConfigError(
                "Specify an operation and a resource, such as a topic, or use the consumer or producer role."
            )
    hosts = _hosts_from_values(values, permission)
    pattern = values["resource_pattern_type"]
    return tuple(
        AclEntry(
            principal, kind, name,
            AclPatternType.LITERAL if roles and kind is ResourceKind.CLUSTER else pattern, operation,
            permission, host,
        )
        for principal in _distinct(principals)
        for host in hosts
        for kind, operations in wanted.items()
        for name in named[kind]
        for operation in dict.fromkeys(operations)
    )  # fmt: skip


def _operations_for_roles(
    roles: Sequence[str], named: dict[ResourceKind, Sequence[str]]
) -> Mapping[ResourceKind, Operations]:
    """Return the operations that the roles need, by resource type. Raises ConfigError if the resources do not fit.

    For the idempotent role, this adds the cluster to `named`.
    """
    if "idempotent" in roles:
        if "producer" not in roles:
            raise ConfigError("The idempotent option requires the producer role.")
        named[ResourceKind.CLUSTER] = (CLUSTER_NAME,)
    if not named[ResourceKind.TOPIC]:
        raise ConfigError("The consumer and producer roles require a topic.")
    if "consumer" in roles and not named[ResourceKind.GROUP]:
        raise ConfigError("The consumer role requires a group.")
    wanted: dict[ResourceKind, list[str]] = {}
    for role in roles:
        for kind, operations in _ROLE_OPERATIONS[role].items():
            wanted.setdefault(kind, []).extend(operations)
    for kind, names in named.items():
        if names and kind not in wanted:
            raise ConfigError(
                f"A {roles[0]} does not need an ACL on {kind} {names[0]}. Remove that resource."
            )
    return wanted


def _hosts_from_values(values: Values, permission: Permission) -> tuple[str, ...]:
    """Return the hosts that the ACLs apply to. A form has one field for them, whatever the permission."""
    allowed = values["allow_host"]
    denied = values.get("deny_host")
    if "deny_host" in values and (denied if permission is Permission.ALLOW else allowed):
        raise ConfigError("Use --allow-host with --allow-principal, and --deny-host with --deny-principal.")
    return _distinct(allowed or denied or ANY_HOST)


def _distinct(names: str | Iterable[str]) -> tuple[str, ...]:
    """Return the names without duplicates, in order. A single string counts as one name."""
    return (names,) if isinstance(names, str) else tuple(dict.fromkeys(names))


def acl_command_args(entries: Iterable[AclEntry]) -> list[tuple[str, ...]]:
    """Return the options that specify exactly these ACLs, as one tuple per command and in as few commands as
    possible.

    The options work for both ktui and kafka-acls.
    """
    by_principal: dict[tuple[str, str], list[AclEntry]] = {}
    for entry in entries:
        by_principal.setdefault((entry.principal, entry.permission), []).append(entry)
    commands: dict[tuple[frozenset[AclEntry], tuple[str, ...]], tuple[list[AclEntry], list[str]]] = {}
    for (principal, _), principal_acls in by_principal.items():
        for acls, hosts in _group_by_hosts(principal_acls):
            commands.setdefault((_without_principal_and_host(acls), hosts), (acls, []))[1].append(principal)
    return [
        tuple(_option_args(_with_principals_and_hosts(values, principals, hosts)))
        for (_, hosts), (acls, principals) in commands.items()
        for values in _field_value_sets(acls)
    ]


def _group_by_hosts(entries: Iterable[AclEntry]) -> Iterator[tuple[list[AclEntry], tuple[str, ...]]]:
    """Group the hosts that have the same ACLs. Yields the ACLs of the first host, and all hosts of the group."""
    by_host: dict[str, list[AclEntry]] = {}
    for entry in entries:
        by_host.setdefault(entry.host, []).append(entry)
    groups: dict[frozenset[AclEntry], list[str]] = {}
    for host, host_acls in by_host.items():
        groups.setdefault(_without_principal_and_host(host_acls), []).append(host)
    return ((by_host[hosts[0]], tuple(hosts)) for hosts in groups.values())


def _without_principal_and_host(entries: Iterable[AclEntry]) -> frozenset[AclEntry]:
    """Return the ACLs with their principal and host cleared, so that they can be compared across both."""
    return frozenset(replace(entry, principal="", host="") for entry in entries)


def _with_principals_and_hosts(values: Values, principals: Sequence[str], hosts: tuple[str, ...]) -> Values:
    """Return the field values with their principals and hosts replaced."""
    choice, _ = values["who"]
    named_hosts = () if hosts == (ANY_HOST,) else hosts
    return {**values, "who": (choice, principals), choice.replace("principal", "host"): named_hosts}


def _field_value_sets(entries: Sequence[AclEntry]) -> Iterator[Values]:
    """Yield the sets of field values that together specify these ACLs of one principal and host.

    A role is used if one matches exactly. `acls_from_values` is the inverse.
    """
    patterns = [entry.pattern for entry in entries if entry.kind != ResourceKind.CLUSTER]
    base_values = _field_values(entries, (), next(iter(patterns), AclPatternType.LITERAL))
    for roles in _ROLE_COMBINATIONS:
        application = {**base_values, **dict.fromkeys(roles, True), "cluster": False}
        with contextlib.suppress(ConfigError):
            if {*acls_from_values(application)} == {*entries}:
                yield application
                return
    operations: dict[tuple[str, str, str], list[str]] = {}
    for entry in entries:
        operations.setdefault((entry.kind, entry.name, entry.pattern), []).append(entry.operation)
    grouped: dict[tuple[str, Operations], list[AclEntry]] = {}
    for entry in entries:
        resource_operations = tuple(operations[entry.kind, entry.name, entry.pattern])
        grouped.setdefault((entry.pattern, resource_operations), []).append(entry)
    for (pattern, group_operations), acls in grouped.items():
        yield _field_values(acls, group_operations, pattern)


def _field_values(entries: Sequence[AclEntry], operations: Operations, pattern: str) -> dict[str, Any]:
    """Return the field values for these operations on the resources of the ACLs, which share a principal and host."""
    names: dict[str, dict[str, None]] = {}
    for entry in entries:
        names.setdefault(entry.kind, {})[entry.name] = None
    verb = "deny" if entries[0].permission == Permission.DENY else "allow"
    return {
        "who": (f"{verb}_principal", (entries[0].principal,)),
        "operations": operations,
        **dict.fromkeys(_ROLE_OPERATIONS, False),
        **{name: tuple(names.get(kind, ())) for kind, name in _RESOURCE_FIELDS.items()},
        "cluster": ResourceKind.CLUSTER in names,
        "resource_pattern_type": pattern,
        "allow_host": (),
        "deny_host": (),
        f"{verb}_host": (entries[0].host,),
    }


def _option_args(values: Values) -> Iterator[str]:
    """Yield the command-line options for a set of field values, omitting empty and default values."""
    for field in ACL_FIELDS:
        value = values[field.name]
        if isinstance(field, OneOf):
            choice, value = value
            field = next(option for option in field.ways if option.name == choice)
        if not value or value == field.first:
            continue
        for item in value if field.is_many else (value,):
            yield field.option
            if not field.is_flag:
                yield item
