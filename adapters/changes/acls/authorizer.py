"""Infers the authorizer's hidden settings: who may use a resource without ACLs, and who is a super user.

DescribeConfigs lists `allow.everyone.if.no.acl.found` and `super.users` only if they are set, and never with a
value. The rest follows from comparing what the brokers let the caller do with what the ACLs allow.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.acls.evaluate import OPERATIONS, AccessDecision, evaluate_access
from ktui.adapters.acls.model import ANY_NAME, CLUSTER_NAME, AclEntry, ResourceKind
from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.steps import run_steps
from ktui.frozen import frozen

ALLOW_EVERYONE: Final = "allow.everyone.if.no.acl.found"
_SUPER_USERS: Final = "super.users"
_KEYS: Final = (
    ALLOW_EVERYONE,
    _SUPER_USERS,
    "inter.broker.listener.name",
    "security.inter.broker.protocol",
    "controller.listener.names",
    "listener.security.protocol.map",
    "principal.builder.class",
)
_UNUSED_TOPIC: Final = "ktui-acl-probe"
_MAX_PROBED: Final = 3
"""Kafka logs each denial, so only a few of the topics that have ACLs are probed."""


@frozen
class AuthorizerSettings:
    """What a broker's configs reveal. A field is None if it is unknown."""

    sets_allow_everyone: bool | None = None
    has_super_users: bool | None = None
    broker_principal: str | None = None


@frozen
class Observation:
    """The operations that the brokers grant and refuse the caller on one resource."""

    kind: ResourceKind
    name: str
    granted: frozenset[AclOperation] = frozenset()
    refused: frozenset[AclOperation] = frozenset()


@frozen
class Authorizer:
    """What is proven about the authorizer and the caller. A field is None if it is unknown."""

    settings: AuthorizerSettings
    allows_everyone: bool | None
    caller: str | None
    is_caller_super: bool | None


async def fetch_settings(admin: BrokerAdmin, brokers: Mapping[int, str]) -> AuthorizerSettings:
    """Read the settings of one of these brokers. Raises AuthorizationError without DescribeConfigs on Cluster."""

    async def connected_broker(link: Link) -> int:
        # That broker has just responded, and needs no new connection.
        return min(brokers, key=lambda broker: brokers[broker] != str(link.address))

    broker = await admin.client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, connected_broker)
    describe = partial(describe_broker_configs, broker_id=broker, keys=_KEYS)
    configs = await admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, describe)
    values = {key: config.value or "" for key, config in configs.items()}
    return AuthorizerSettings(ALLOW_EVERYONE in values, _SUPER_USERS in values, _broker_principal(values))


def _broker_principal(configs: Mapping[str, str]) -> str | None:
    """Return the brokers' principal if they do not authenticate. Kafka hides their credentials otherwise."""
    if not configs.get("principal.builder.class", "").endswith(".DefaultKafkaPrincipalBuilder"):
        return None
    pairs = configs.get("listener.security.protocol.map", "").upper().replace(" ", "").split(",")
    between = configs.get("inter.broker.listener.name") or configs.get("security.inter.broker.protocol", "?")
    listeners = filter(None, (between, *configs.get("controller.listener.names", "").split(",")))
    is_plaintext = all(f"{name.strip().upper()}:PLAINTEXT" in pairs for name in listeners)
    return "User:ANONYMOUS" if is_plaintext else None


async def observe_cluster(admin: BrokerAdmin) -> list[Observation]:
    granted = await admin.authorized_operations(SubjectKind.CLUSTER, CLUSTER_NAME)
    return [_reported(ResourceKind.CLUSTER, CLUSTER_NAME, granted)] if granted else []


async def observe_topics(
    admin: BrokerAdmin, acls: Iterable[AclEntry], caller: str | None
) -> list[Observation]:
    """Ask for the caller's access to a topic without ACLs, and to a few whose ACLs are for other principals.

    Kafka authorizes a name before it looks for the topic, so the topics need not exist.
    """
    others = (one for one in acls if one.kind == ResourceKind.TOPIC and one.principal != caller)
    covered = dict.fromkeys(one.name for one in others if one.name != ANY_NAME)
    valid = [name for name in covered if topic_name_error(name) is None]
    names = list(dict.fromkeys((_UNUSED_TOPIC, *valid[:_MAX_PROBED])))
    raw = await admin.client.on_any_broker(
        ApiKey.METADATA, partial(fetch_metadata, topics=names, include_operations=True)
    )
    response = await run_steps(MetadataDecoder().decode_named(raw))
    describe = frozenset({AclOperation.DESCRIBE})
    observations = []
    for name in names:
        code = response.topic_errors.get(name, 0)
        if code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            observations.append(Observation(ResourceKind.TOPIC, name, refused=describe))
        elif code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            observations.append(Observation(ResourceKind.TOPIC, name, granted=describe))
        elif not code and (granted := response.operations.get(name)):
            observations.append(_reported(ResourceKind.TOPIC, name, granted))
    return observations


def _reported(kind: ResourceKind, name: str, granted: frozenset[AclOperation]) -> Observation:
    return Observation(kind, name, granted, frozenset(OPERATIONS[kind]) - granted)


def infer_authorizer(
    settings: AuthorizerSettings,
    observations: Collection[Observation],
    acls: Sequence[AclEntry],
    caller: str | None,
) -> Authorizer:
    """Conclude what the settings and the caller's access prove."""
    without_acls = [one for one in observations if not any(acl.covers(one.kind, one.name) for acl in acls)]
    exceeds_acls = any(_exceeds_acls(one, acls, caller) for one in observations)
    is_super: bool | None = True if exceeds_acls else None
    if settings.has_super_users is False or any(one.refused for one in observations):
        is_super = False
        if exceeds_acls:  # The brokers know the caller by another name, such as the owner of its token.
            caller = None
    allows_everyone = None
    if settings.sets_allow_everyone is False or any(one.refused for one in without_acls):
        allows_everyone = False
    elif is_super is False and any(one.granted for one in without_acls):
        allows_everyone = True
    return Authorizer(settings, allows_everyone, caller, is_super)


def _exceeds_acls(seen: Observation, acls: Sequence[AclEntry], caller: str | None) -> bool:
    """Return whether the caller may do something that the resource's ACLs rule out, from whichever host."""
    covering = [acl for acl in acls if acl.covers(seen.kind, seen.name)]
    principals = {caller} if caller else {acl.principal for acl in covering}

    def may_be_allowed(principal: str, operation: AclOperation) -> bool:
        verdict = evaluate_access(covering, principal, operation, seen.kind, seen.name)
        return verdict.answer is AccessDecision.ALLOWED or bool(verdict.elsewhere)

    return bool(covering) and any(
        not any(may_be_allowed(principal, operation) for principal in principals)
        for operation in seen.granted
    )
