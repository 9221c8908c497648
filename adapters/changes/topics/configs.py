"""Whose settings: those of a topic, of one broker, of all brokers; and how a value is shown."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import replace
from decimal import Decimal, InvalidOperation
from functools import partial
from typing import Any, Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import Subject, SubjectKind
from ktui.adapters.changes.extras import UNKNOWN, best_effort
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue, ResourceType
from ktui.adapters.client.requests.topic_configs import describe_topic_configs_all
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.typed.duration_text import duration_text
from ktui.adapters.typed.fields import Field, OneOf, each_line, whole_number
from ktui.frozen import frozen

ALL_BROKERS: Final = ""
"""The name of what is set for all brokers at once (`ConfigResource`: the empty name of a broker)."""
SECRET: Final = "***"
_MOST_ASKED: Final = 3
_LOOKS_SECRET: Final = re.compile(r"password|secret|jaas\.config|credential|keystore\.key", re.IGNORECASE)


@frozen
class ConfigOwner:
    """A topic by name, a broker by id, or all brokers."""

    kind: ResourceType
    name: str

    @staticmethod
    def topic(name: str) -> ConfigOwner:
        return ConfigOwner(ResourceType.TOPIC, name)

    @staticmethod
    def broker(broker_id: int) -> ConfigOwner:
        return ConfigOwner(ResourceType.BROKER, str(broker_id))

    @staticmethod
    def all_brokers() -> ConfigOwner:
        return ConfigOwner(ResourceType.BROKER, ALL_BROKERS)

    @property
    def subject(self) -> Subject:
        if self.kind is ResourceType.TOPIC:
            return Subject.topics(self.name)
        return (
            Subject(SubjectKind.CLUSTER)
            if self.name == ALL_BROKERS
            else Subject(SubjectKind.BROKER, (self.name,))
        )

    @property
    def text(self) -> str:
        """`orders`, `broker 3`, `all brokers`"""
        if self.kind is ResourceType.TOPIC:
            return self.name
        return f"broker {self.name}" if self.name != ALL_BROKERS else "all brokers"

    @property
    def subject_text(self) -> str:
        """As the beginning of a sentence about what was done: `orders was`, `all brokers were`"""
        is_all = self.kind is ResourceType.BROKER and self.name == ALL_BROKERS
        return f"{self.text} {'were' if is_all else 'was'}"

    @property
    def words(self) -> tuple[str, ...]:
        """The options that name it, ours and those of kafka-configs."""
        if self.kind is ResourceType.TOPIC:
            return ("--topic", self.name)
        return ("--broker", self.name) if self.name != ALL_BROKERS else ("--broker-defaults",)

    @property
    def own_source(self) -> ConfigSource:
        """Where values come from that were set on it."""
        if self.kind is ResourceType.TOPIC:
            return ConfigSource.TOPIC
        return ConfigSource.BROKER_DEFAULT if self.name == ALL_BROKERS else ConfigSource.BROKER


SETTINGS: Final = Field("sets", "Other configs", metavar="KEY=VALUE...", is_needed=True, is_many=True, split=each_line,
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
              read=lambda text, now: whole_number(text.removeprefix("+"), now)),
        Field("broker_defaults", "all brokers", "Change the cluster-wide broker defaults.", option="--broker-defaults",
              is_flag=True),
    )),
)  # fmt: skip


def owners_of(way: str, value: Any) -> tuple[ConfigOwner, ...]:
    """Of the field `whose`: several topics, or one of the others."""
    if way == "topic":
        return tuple(map(ConfigOwner.topic, dict.fromkeys(value)))
    return (ConfigOwner.broker(value) if way == "broker" else ConfigOwner.all_brokers(),)


async def read_configs(
    admin: AdminClient, owner: ConfigOwner, *, with_documentation: bool = False
) -> Mapping[str, ConfigValue]:
    """All values in force, by key.

    Of all brokers: what was set for them at once, and what a broker has where nothing was; a value that was set on that
    broker alone is left out.
    """
    if owner.kind is ResourceType.TOPIC:
        return await admin.client.on_any_broker(
            ApiKey.DESCRIBE_CONFIGS,
            lambda link: describe_topic_configs_all(
                link, owner.name, include_documentation=with_documentation
            ),
        )

    async def ask(link: Link, broker: int | None) -> Mapping[str, ConfigValue]:
        return await describe_broker_configs(link, broker, include_documentation=with_documentation)

    if owner.name != ALL_BROKERS:
        return await admin.client.on_broker(
            ApiKey.DESCRIBE_CONFIGS, int(owner.name), partial(ask, broker=int(owner.name))
        )
    of_all = await admin.client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, partial(ask, broker=None))
    for broker in sorted((await admin.identity()).brokers)[:_MOST_ASKED]:
        of_one = await best_effort(
            admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, partial(ask, broker=broker))
        )
        if of_one is not UNKNOWN:
            break
    else:  # Without them it would look as if there were no such settings.
        raise NoResponseError("No broker returned its configs.")
    return {
        **{name: _not_set_live(value) for name, value in of_one.items()},
        **{name: replace(value, source=ConfigSource.BROKER_DEFAULT) for name, value in of_all.items()},
    }


def _not_set_live(value: ConfigValue) -> ConfigValue:
    if value.source in (ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT):
        return replace(value, value=None, source=ConfigSource.UNKNOWN)
    return value


def plain(value: str) -> tuple[str | Decimal, ...]:
    """A value, however it is written: brokers tell `01000` as 1000, `TRUE` as true and `a, b` as a,b."""
    return tuple(_plain(part.strip()) for part in value.split(","))


def _plain(text: str) -> str | Decimal:
    if text.lower() in ("true", "false"):
        return text.lower()
    try:
        number = Decimal(text)
    except InvalidOperation:
        return text
    return number if number.is_finite() else text


def shown(value: ConfigValue | None) -> str:
    """A value with where it comes from, for people; secrets as ***."""
    if value is None:
        return "unknown"
    text = SECRET if value.is_sensitive else "(none)" if value.value is None else value.value
    return f"{for_people(value.name, text)} ({value.source.value})"


def for_people(key: str, value: str) -> str:
    """`7d` for 604800000 ms. It is exact, and can be typed again; what is not whole seconds stays a number."""
    is_time = key.endswith(".ms") and value.isascii() and value.isdigit() and value.endswith("000")
    return duration_text(int(value)) if is_time else value


def hidden(key: str, value: str, secret_keys: Collection[str]) -> str:
    """The value, or *** for a key that is secret by the broker's word or by its name."""
    return SECRET if key in secret_keys or _LOOKS_SECRET.search(key) else value
