"""Reads and formats the configs of a topic, a group, a broker or the cluster-wide broker defaults."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ktui.adapters.changes.change import ChangeSubject, SubjectKind
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigSource, ConfigValue
from ktui.adapters.client.requests.group_configs import NEEDS_KAFKA_4, describe_group_configs
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError, NotSupportedError
from ktui.adapters.common.parsing.duration_text import format_exact_duration
from ktui.adapters.common.parsing.fields import Field, OneOf, parse_whole_number, split_lines
from ktui.frozen import frozen

ALL_BROKERS: Final = ""
"""The resource name of the cluster-wide broker defaults: an empty broker name in `ConfigResource`."""
SECRET: Final = "***"
_MAX_BROKERS_TRIED: Final = 3
_SECRET_KEY_PATTERN: Final = re.compile(
    r"password|secret|jaas\.config|credential|keystore\.key", re.IGNORECASE
)


@frozen
class ConfigOwner:
    """A resource that has configs: a topic, a group, one broker, or the defaults for all brokers."""

    kind: ConfigResourceType
    name: str

    @staticmethod
    def topic(name: str) -> ConfigOwner:
        """Create the owner for a topic's configs."""
        return ConfigOwner(ConfigResourceType.TOPIC, name)

    @staticmethod
    def group(name: str) -> ConfigOwner:
        """Create the owner for a group's configs. Raises ConfigError if the name is empty."""
        if not name:
            raise ConfigError("Specify a group name.")
        return ConfigOwner(ConfigResourceType.GROUP, name)

    @staticmethod
    def broker(broker_id: int) -> ConfigOwner:
        """Create the owner for one broker's configs."""
        return ConfigOwner(ConfigResourceType.BROKER, str(broker_id))

    @staticmethod
    def all_brokers() -> ConfigOwner:
        """Create the owner for the cluster-wide broker defaults."""
        return ConfigOwner(ConfigResourceType.BROKER, ALL_BROKERS)

    @property
    def subject(self) -> ChangeSubject:
        """Return this resource as the subject of a change."""
        if self.kind is ConfigResourceType.TOPIC:
            return ChangeSubject.topics(self.name)
        if self.kind is ConfigResourceType.GROUP:
            return ChangeSubject(SubjectKind.GROUP, (self.name,))
        return (
            ChangeSubject(SubjectKind.CLUSTER)
            if self.name == ALL_BROKERS
            else ChangeSubject(SubjectKind.BROKER, (self.name,))
        )

    @property
    def text(self) -> str:
        """Return a short description, such as `orders`, `broker 3` or `all brokers`."""
        if self.kind is ConfigResourceType.TOPIC:
            return self.name
        if self.kind is ConfigResourceType.GROUP:
            return f"group {self.name}"
        return f"broker {self.name}" if self.name != ALL_BROKERS else "all brokers"

    @property
    def subject_text(self) -> str:
        """Return the resource with its verb, to start a sentence: `orders was` or `all brokers were`."""
        is_all = self.kind is ConfigResourceType.BROKER and self.name == ALL_BROKERS
        return f"{self.text} {'were' if is_all else 'was'}"

    @property
    def option_args(self) -> tuple[str, ...]:
        """Return the options that select this resource, for both ktui and kafka-configs."""
        if self.kind is ConfigResourceType.TOPIC:
            return ("--topic", self.name)
        if self.kind is ConfigResourceType.GROUP:
            return ("--group", self.name)
        return ("--broker", self.name) if self.name != ALL_BROKERS else ("--broker-defaults",)

    @property
    def own_source(self) -> ConfigSource:
        """Return the config source that brokers report for values set directly on this resource."""
        if self.kind is ConfigResourceType.TOPIC:
            return ConfigSource.TOPIC
        if self.kind is ConfigResourceType.GROUP:
            return ConfigSource.GROUP
        return ConfigSource.BROKER_DEFAULT if self.name == ALL_BROKERS else ConfigSource.BROKER


SETTINGS: Final = Field("sets", "Other "
"configs", metavar="KEY=VALUE...", is_needed=True, is_many=True, split=split_lines,
                        hint="NAME=VALUE, one per line; ctrl+n completes")  # fmt: skip
SETTING_FIELDS: Final = (
    SETTINGS,
    Field("deletes", "Reset",
          "Remove this override in the same change (repeatable).", option="--delete-config", metavar="KEY",
          is_many=True),
    OneOf("whose", "For", (
        Field("topic", "topics",
              "Change the configs of this topic (repeatable).", option="--topic", metavar="TOPIC", is_many=True,
              value_label="Topics"),
        Field("broker", "a broker",
              "Change the configs of this broker.", option="--broker", metavar="ID", value_label="Broker",
              read=lambda text, now: parse_whole_number(text.removeprefix("+"), now)),
        Field("broker_defaults", "all brokers", "Change the cluster-wide broker defaults.", option="--broker-defaults",
              is_flag=True),
        Field("group", "a group", "Change the configs of this group (Kafka 4.0 or later).", option="--group",
              metavar="GROUP", value_label="Group"),
    )),
)  # fmt: skip


def config_owners_from_field(way: str, value: Any) -> tuple[ConfigOwner, ...]:
    """Return the resources that the `whose` field selects: several topics, a group, one broker or all brokers."""
    if way == "group":
        return (ConfigOwner.group(value),)
    if way == "topic":
        return tuple(map(ConfigOwner.topic, dict.fromkeys(value)))
    return (ConfigOwner.broker(value) if way == "broker" else ConfigOwner.all_brokers(),)


async def read_configs(
    admin: BrokerAdmin, owner: ConfigOwner, *, with_documentation: bool = False
) -> Mapping[str, ConfigValue]:
    """Return the effective configs of a resource, by key.

    For all brokers, these are the cluster-wide defaults, plus one broker's values for the keys that have none.
    A value that was set dynamically on only that broker is reported as unknown.
    """
    if owner.kind is ConfigResourceType.TOPIC:
        return await admin.client.topic_configs(owner.name, with_documentation=with_documentation)
    if owner.kind is ConfigResourceType.GROUP:
        # A console withholds the request in ZooKeeper mode, so no broker would report that it is unsupported.
        if (await admin.identity()).mode is Mode.ZOOKEEPER:
            raise NotSupportedError(NEEDS_KAFKA_4)
        describe = partial(describe_group_configs, name=owner.name, include_documentation=with_documentation)
        return await admin.client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, describe)

    async def ask(link: Link, broker: int | None) -> Mapping[str, ConfigValue]:
        return await describe_broker_configs(link, broker, include_documentation=with_documentation)

    if owner.name != ALL_BROKERS:
        return await admin.client.on_broker(
            ApiKey.DESCRIBE_CONFIGS, int(owner.name), partial(ask, broker=int(owner.name))
        )
    cluster_defaults = await admin.client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, partial(ask, broker=None))
    for broker in sorted((await admin.identity()).brokers)[:_MAX_BROKERS_TRIED]:
        broker_configs = await best_effort(
            admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, partial(ask, broker=broker))
        )
        if broker_configs is not UNKNOWN:
            break
    else:  # Without a broker's values, those configs would appear not to exist.
        raise NoResponseError("No broker returned its configs.")
    return {
        **{name: _without_dynamic_value(value) for name, value in broker_configs.items()},
        **{
            name: replace(value, source=ConfigSource.BROKER_DEFAULT)
            for name, value in cluster_defaults.items()
        },
    }


def _without_dynamic_value(value: ConfigValue) -> ConfigValue:
    """Return a broker config with its value replaced by unknown if it was set dynamically."""
    if value.source in (ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT):
        return replace(value, value=None, source=ConfigSource.UNKNOWN)
    return value


def format_config_with_source(value: ConfigValue | None) -> str:
    """Format a config's value and source for display, masking secrets as ***."""
    if value is None:
        return "unknown"
    text = SECRET if value.is_sensitive else "(none)" if value.value is None else value.value
    return f"{humanize_config_value(value.name, text)} ({value.source.value})"


def humanize_config_value(key: str, value: str) -> str:
    """Format a `.ms` value as a duration, such as `7d` for 604800000.

    The result is exact and is valid as input. Other values, and those that are not whole seconds, are
    unchanged.
    """
    is_time = key.endswith(".ms") and value.isascii() and value.isdigit() and value.endswith("000")
    return format_exact_duration(int(value)) if is_time else value


def mask_secret_config(key: str, value: str, secret_keys: Collection[str]) -> str:
    """Return *** if the key is in `secret_keys` or its name suggests a secret, and otherwise the value."""
    return SECRET if key in secret_keys or _SECRET_KEY_PATTERN.search(key) else value


async def read_topic_values(
    admin: BrokerAdmin, topics: Collection[str], keys: Sequence[str]
) -> dict[str, Mapping[str, str] | Unread]:
    """Return each topic's effective values of these keys, or why they cannot be read. It never fails."""
    if not topics:
        return {}
    found = await read_evidence(admin.client.configs_of_topics(sorted(topics), keys), "", "")

    def values_of(topic: str) -> Mapping[str, str] | Unread:
        what = f"the configs of {topic}"
        permission = f"DescribeConfigs on topic {topic}"
        if isinstance(found, Unread):
            return replace(found, what=what, permission=permission)
        if (configs := found.get(topic)) is None:
            return Unread.unreported(what, permission)
        if isinstance(configs, AdapterError):
            return Unread.from_error(configs, what, permission)
        return {key: one.value for key, one in configs.items() if key in keys and one.value is not None}

    return {topic: values_of(topic) for topic in sorted(topics)}
