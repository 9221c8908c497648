"""The configs of topics, brokers, groups and loggers, with their inheritance."""

from collections import defaultdict
from typing import Any, Final

from ktui.adapters.acls.model import CLUSTER_NAME, ResourceKind
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import NoResponseError
from tests.support.clusters.simulated.acls import Acls
from tests.support.clusters.simulated.calls import Call, Values, serves

Levels = dict[str, list[tuple[str, str | None, int]]]
"""The name, value and source of each config on each level that has it, in order of precedence."""

DAY_MS: Final = 86_400_000
_TOPIC_RESOURCE: Final = 2
_LOGGER_RESOURCE: Final = 8
_GROUP_RESOURCE: Final = 32
_TOPIC, _BROKER, _CLUSTER, _STATIC, _DEFAULT, _LOGGER, _CLIENT_METRICS, _GROUP = range(1, 9)
_DELETE: Final = 1
_APPEND: Final = 2
_INHERITED: Final = {
    "retention.ms": ("log.retention.ms", str(7 * DAY_MS)),
    "retention.bytes": ("log.retention.bytes", "-1"),
    "local.retention.ms": ("log.local.retention.ms", "-2"),
    "cleanup.policy": ("log.cleanup.policy", "delete"),
    "min.insync.replicas": ("min.insync.replicas", "1"),
    "unclean.leader.election.enable": ("unclean.leader.election.enable", "false"),
    "segment.index.bytes": ("log.index.size.max.bytes", "10485760"),
    "max.message.bytes": ("message.max.bytes", "1048588"),
}
"""The broker config and the default of each topic config."""
_BROKER_DEFAULTS: Final = {
    **dict(_INHERITED.values()),
    "num.partitions": "1",
    "auto.create.topics.enable": "true",
    "delete.topic.enable": "true",
    "max.connections": "2147483647",
    "max.connections.per.ip": "2147483647",
    "max.connection.creation.rate": "2147483647",
}
_GROUP_DEFAULTS: Final = {"consumer.session.timeout.ms": "45000", "share.auto.offset.reset": "latest"}


class Configs(Acls):
    def __init__(self) -> None:
        super().__init__()
        self.broker_configs: dict[str, dict[str, str]] = defaultdict(dict)
        """The dynamic configs by broker ID. The empty ID holds the cluster-wide defaults."""
        self.properties: dict[str, str] = {"default.replication.factor": "3", "sasl.password": ""}
        """The properties file that all nodes share."""
        self.own_properties: dict[int, dict[str, str]] = defaultdict(dict)
        """What each node's own properties file adds."""
        self.group_configs: dict[str, dict[str, str]] = {}
        self.loggers: dict[str, str | None] = {
            "root": "INFO",
            "kafka": None,
            "kafka.log": None,
            "kafka.request.logger": "WARN",
        }
        """The level of each logger, or None if it is inherited."""
        self.sensitive_configs = {"sasl.password"}
        self.read_only = {"node.id"}
        self.rejected_configs: dict[str, int] = {}
        """The error code that a config change returns, by the name of the resource."""
        self.silent_configs: set[int] = set()
        """The brokers that do not respond when their own configs are requested."""

    def log_level(self, logger: str) -> str:
        return self.loggers.get(logger) or self.log_level(logger.rpartition(".")[0] or "root")

    @serves(ApiKey.DESCRIBE_CONFIGS, "results")
    def _describe_configs(self, call: Call) -> Values:
        return {"results": [self._resource(call, one) for one in call.request.resources]}

    @serves(ApiKey.INCREMENTAL_ALTER_CONFIGS, "responses", is_change=True)
    def _alter_configs(self, call: Call) -> Values:
        return {"responses": [self._alter(call, one) for one in call.request.resources]}

    def _resource(self, call: Call, resource: Any) -> Values:
        names = {"resource_type": resource.resource_type, "resource_name": resource.resource_name}
        if code := self._config_error(resource):
            return {**names, "error_code": code}
        levels = self._levels(call.broker, resource.resource_type, resource.resource_name)
        keys = [
            key for key in levels if not resource.configuration_keys or key in resource.configuration_keys
        ]
        return {**names, "configs": [self._config(call.request, key, levels[key]) for key in keys]}

    def _config(self, request: Any, key: str, levels: list[tuple[str, str | None, int]]) -> Values:
        is_sensitive = key in self.sensitive_configs
        synonyms = [
            {"name": name, "value": None if is_sensitive else value, "source": source}
            for name, value, source in levels
        ]
        return {
            "name": key,
            "value": synonyms[0]["value"],
            "config_source": synonyms[0]["source"],
            "is_sensitive": is_sensitive,
            "read_only": key in self.read_only,
            "synonyms": synonyms if request.include_synonyms else (),
            "documentation": f"What {key} does."
            if getattr(request, "include_documentation", False)
            else None,
        }

    def _config_error(self, resource: Any) -> int:
        if resource.resource_type == _GROUP_RESOURCE:
            return ErrorCode.INVALID_REQUEST if self.is_before("4.0") else 0
        if resource.resource_type != _TOPIC_RESOURCE:
            is_allowed = self._allows(AclOperation.DESCRIBE_CONFIGS, ResourceKind.CLUSTER, CLUSTER_NAME)
            return 0 if is_allowed else ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        if self._is_hidden(resource.resource_name):
            return ErrorCode.TOPIC_AUTHORIZATION_FAILED
        return 0 if resource.resource_name in self.topics else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION

    def _levels(self, broker: int, kind: int, name: str) -> Levels:
        if kind == _TOPIC_RESOURCE:
            of_broker = self._broker_levels(broker)
            levels = {key: of_broker[parent] for key, (parent, _) in _INHERITED.items()}
            # A broker config without a value, as `log.retention.ms` usually is, is not listed as a synonym.
            levels = {key: values for key, values in levels.items() if values[0][1] is not None}
            levels["remote.storage.enable"] = [("remote.storage.enable", "false", _DEFAULT)]
            return _stack(levels, (self.configs.get(name, {}), _TOPIC))
        if kind == _GROUP_RESOURCE:
            return _stack({}, (_GROUP_DEFAULTS, _DEFAULT), (self.group_configs.get(name, {}), _GROUP))
        if kind == _LOGGER_RESOURCE:
            return {logger: [(logger, self.log_level(logger), _LOGGER)] for logger in self.loggers}
        if not name:
            return _stack({}, (self.broker_configs.get("", {}), _CLUSTER))
        if broker in self.silent_configs:
            raise NoResponseError(f"broker {broker} did not respond")
        return self._broker_levels(broker)

    def _broker_levels(self, broker: int) -> Levels:
        static = {"node.id": str(broker), **self.properties, **self.own_properties.get(broker, {})}
        # Brokers list the authorizer's settings if they are set, but never their values.
        if self.allow_everyone is not None:
            static["allow.everyone.if.no.acl.found"] = None
        if self.super_users:
            static["super.users"] = None
        return _stack(
            {},
            (_BROKER_DEFAULTS, _DEFAULT),
            (static, _STATIC),
            (self.broker_configs.get("", {}), _CLUSTER),
            (self.broker_configs.get(str(broker), {}), _BROKER),
        )

    def _alter(self, call: Call, resource: Any) -> Values:
        name = resource.resource_name
        code = self.rejected_configs.get(name) or self._config_error(resource)
        if call.applies and not code:
            owners = {_TOPIC_RESOURCE: self.configs, _GROUP_RESOURCE: self.group_configs}
            if resource.resource_type == _LOGGER_RESOURCE:
                self.loggers |= {config.name: config.value for config in resource.configs}
            else:
                _apply(owners.get(resource.resource_type, self.broker_configs).setdefault(name, {}), resource)
        return {"resource_type": resource.resource_type, "resource_name": name, "error_code": code}


def _stack(levels: Levels, *layers: tuple[Values, int]) -> Levels:
    """Put each layer's values on top of the earlier ones."""
    for values, source in layers:
        for key, value in values.items():
            levels[key] = [(key, value, source), *levels.get(key, ())]
    return levels


def _apply(values: dict[str, str], resource: Any) -> None:
    for config in resource.configs:
        if config.config_operation == _DELETE:
            values.pop(config.name, None)
        elif config.config_operation == _APPEND:
            # Brokers from 2.6 to 3.2 also add the comma if the list is null.
            values[config.name] = f"{values.get(config.name, '')},{config.value}"
        else:
            values[config.name] = config.value
