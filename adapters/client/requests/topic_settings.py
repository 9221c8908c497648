"""DescribeConfigs (32) for topics: the wire format, made for thousands of topics at once.

Most topics have identical settings, so the bytes after a topic's name are decoded once and only compared
afterwards. In ZooKeeper mode, every function here goes through the pool's `ConfigReader`.
"""

import asyncio
import struct
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey, negotiate_version
from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding, uvarint, uvarint_bytes
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.requests.config_reader import config_reader_for, convert_configs
from ktui.adapters.client.requests.config_values import (
    ConfigSource,
    ConfigSynonym,
    ConfigValue,
    decode_config_source,
    decode_config_type,
)
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import RequestError

type _Entry = tuple[str, str | None, bytes, int, str | None, tuple[ConfigSynonym, ...]]
"""A config's name, value, flags (read-only, source, sensitive), type code, documentation and synonyms."""

API_KEY: Final = 32
LOWEST: Final = 1
HIGHEST: Final = 4
_TOPIC: Final = 2
"""`ConfigResource.Type`."""
_TYPES_FROM: Final = 3
_FLEXIBLE_FROM: Final = 4
_MAX_CACHED_VARIANTS: Final = 32
"""The number of distinct settings to cache for comparison. Topics with any other settings are decoded in full."""


class TopicSettingsResponse(NamedTuple):
    """The settings, or the error in `refusals`, of each topic in a DescribeConfigs response."""

    settings: dict[str, TopicSettings]
    refusals: dict[str, RequestError]


async def fetch_topic_settings(
    link: Link, names: Sequence[str], keys: Sequence[str]
) -> TopicSettingsResponse:
    """Return the effective settings of these topics. Settings that are not in `keys` are None."""
    if (reader := await config_reader_for(link)) is not None:
        found = convert_configs(
            await reader.read(link, names, keys), lambda c: settings_from_configs(c.values())
        )
        return TopicSettingsResponse(
            {name: each for name, each in found.items() if isinstance(each, TopicSettings)},
            {name: each for name, each in found.items() if isinstance(each, RequestError)},
        )
    return TopicSettingsResponse(*await _describe(link, names, keys, _settings))


async def fetch_topic_overrides(
    link: Link, names: Sequence[str], keys: Sequence[str]
) -> Mapping[str, Mapping[str, ConfigValue] | RequestError]:
    """Return each topic's error, or those of `keys` that are set on the topic itself."""
    if (reader := await config_reader_for(link)) is not None:
        return convert_configs(
            await reader.read(link, names, keys),
            lambda configs: {key: each for key, each in configs.items() if each.source is ConfigSource.TOPIC},
        )
    overrides, refusals = await _describe(link, names, keys, _overrides)
    return {**overrides, **refusals}


async def fetch_parsed_configs[S](
    link: Link, names: Sequence[str], keys: Sequence[str], parse: Callable[[Mapping[str, str]], S]
) -> Mapping[str, S | RequestError]:
    """Return each topic's error, or what `parse` makes of its effective values. Equal values are parsed once."""
    if (reader := await config_reader_for(link)) is not None:
        return convert_configs(
            await reader.read(link, names, keys),
            lambda configs: parse(
                {key: each.value for key, each in configs.items() if each.value is not None}
            ),
        )
    parsed, refusals = await _describe(link, names, keys, lambda entries: parse(_texts(entries)))
    return {**parsed, **refusals}


async def fetch_config_values(
    link: Link,
    names: Sequence[str],
    keys: Sequence[str] | None = None,
    *,
    include_documentation: bool = False,
) -> Mapping[str, Mapping[str, ConfigValue] | RequestError]:
    """Return each topic's error, or its effective values for `keys` or for all. Equal topics share one mapping."""
    if (reader := await config_reader_for(link)) is not None:
        if include_documentation:
            return await reader.describe(link, names, keys, with_documentation=True)
        return await reader.read(link, names, keys)
    configs, refusals = await _describe(
        link, names, keys, _values, include_documentation=include_documentation
    )
    return {**configs, **refusals}


async def _describe[S](
    link: Link,
    names: Sequence[str],
    keys: Sequence[str] | None,
    build: Callable[[Sequence[_Entry]], S],
    *,
    include_documentation: bool = False,
) -> tuple[dict[str, S], dict[str, RequestError]]:
    """Send DescribeConfigs, and return what `build` makes of each topic's entries, and the other topics' errors."""
    denials = Denials(link, API_KEY, "topic", names)
    if denials.covers_all:
        return {}, dict(denials.remembered)
    version = await negotiate_version(link, ApiKey.DESCRIBE_CONFIGS, lowest=LOWEST, highest=HIGHEST)
    body = encode_request(version, denials.to_request, keys, include_documentation=include_documentation)
    response = await link.request(API_KEY, version, body, is_flexible=version >= _FLEXIBLE_FROM)
    # let a task that waits for the connection send its request before decoding starts
    await asyncio.sleep(0)
    with decoding("DescribeConfigs"):
        found, refusals = _SettingsDecoder(version, response, build).run()
    denials.record(refusals)
    return found, {**refusals, **denials.remembered}


def encode_request(
    version: int, names: Sequence[str], keys: Sequence[str] | None, *, include_documentation: bool = False
) -> bytes:
    """Encode a DescribeConfigs request for these configs of topics, or for all. Synonyms come with documentation."""
    is_flexible = version >= _FLEXIBLE_FROM
    end = b"\0" if is_flexible else b""
    wanted = _encode_array_length(-1 if keys is None else len(keys), is_flexible=is_flexible)
    wanted += b"".join(_encode_string(key, is_flexible=is_flexible) for key in keys or ()) + end
    parts = [_encode_array_length(len(names), is_flexible=is_flexible)]
    for name in names:
        parts += (bytes((_TOPIC,)), _encode_string(name, is_flexible=is_flexible), wanted)
    parts += (bytes((include_documentation,)) * (2 if version >= _TYPES_FROM else 1), end)
    return b"".join(parts)


def settings_from_configs(configs: Iterable[ConfigValue]) -> TopicSettings:
    """Return the typed view of a topic's described configs."""
    return topic_settings({config.name: config.value for config in configs if config.value is not None})


def _settings(entries: Sequence[_Entry]) -> TopicSettings:
    return topic_settings(_texts(entries))


def _texts(entries: Sequence[_Entry]) -> dict[str, str]:
    return {name: text for name, text, _, _, _, _ in entries if text is not None}


def _overrides(entries: Sequence[_Entry]) -> Mapping[str, ConfigValue]:
    return _values([entry for entry in entries if decode_config_source(entry[2][1]) is ConfigSource.TOPIC])


def _values(entries: Sequence[_Entry]) -> Mapping[str, ConfigValue]:
    return {
        name: ConfigValue(
            name=name,
            value=text,
            source=decode_config_source(source),
            is_sensitive=bool(sensitive),
            is_read_only=bool(read_only),
            type=decode_config_type(kind),
            documentation=documentation,
            synonyms=synonyms,
        )
        for name, text, (read_only, source, sensitive), kind, documentation, synonyms in entries
    }


class _SettingsDecoder[S]:
    """A decoder for one DescribeConfigs response, which reuses the result for topics with identical settings."""

    def __init__(self, version: int, data: bytes, convert: Callable[[Sequence[_Entry]], S]) -> None:
        self._convert: Final = convert
        self._version: Final = version
        self._wire: Final = WireReader(data, is_flexible=version >= _FLEXIBLE_FROM)
        self._head = b""
        """The bytes that precede the name in a topic entry without an error."""
        self._variants: Final[list[tuple[bytes, S]]] = []
        """The distinct byte sequences seen after topic names, each with its decoded settings."""
        self._settings: Final[dict[str, S]] = {}
        self._refusals: Final[dict[str, RequestError]] = {}

    def run(self) -> tuple[dict[str, S], dict[str, RequestError]]:
        """Decode all topics of the response."""
        wire = self._wire
        wire.int32()  # throttle time
        for _ in range(wire.array_length(item_bytes=6)):
            if not self._read_cached_topic():
                self._read_topic()
        wire.tags()
        wire.end_response()
        return self._settings, self._refusals

    def _read_cached_topic(self) -> bool:
        """Consume the next topic if its settings match an earlier topic's, and return whether they did."""
        wire = self._wire
        data = self._wire.data
        head = self._head
        if not head or not data.startswith(head, wire.position):
            return False
        start = wire.position + len(head)
        if wire.is_flexible:
            length, start = uvarint(data, start)
            length -= 1
        else:
            length = int.from_bytes(data[start : start + 2], "big")
            start += 2
        end = start + length
        for variant, settings in self._variants:
            if data.startswith(variant, end):
                self._settings[data[start:end].decode()] = settings
                wire.position = end + len(variant)
                return True
        return False

    def _read_topic(self) -> None:
        """Decode the next topic in full, and cache its settings for later topics."""
        wire = self._wire
        start = self._wire.position
        code = wire.int16()
        message = wire.nullable_string()
        wire.take(1)  # resource type
        head = wire.data[start : wire.position]
        name = wire.string()
        end = wire.position
        entries = [self._read_config() for _ in range(wire.array_length(item_bytes=5))]
        wire.tags()
        if code:
            self._refusals[name] = error_for_code(code, message, needs=f"DescribeConfigs on topic {name}")
            return
        settings = self._convert(entries)
        self._settings[name] = settings
        self._head = head
        if len(self._variants) < _MAX_CACHED_VARIANTS:
            self._variants.append((wire.data[end : wire.position], settings))

    def _read_config(self) -> _Entry:
        """Read one config entry."""
        wire = self._wire
        name = wire.string()
        text = wire.nullable_string()
        flags = wire.take(3)
        count = wire.array_length(item_bytes=4)
        synonyms = tuple(self._read_synonym() for _ in range(count)) if count else ()
        kind = 0
        documentation = None
        if self._version >= _TYPES_FROM:
            kind = wire.take(1)[0]
            documentation = wire.nullable_string()
        wire.tags()
        return name, text, flags, kind, documentation, synonyms

    def _read_synonym(self) -> ConfigSynonym:
        wire = self._wire
        synonym = ConfigSynonym(wire.string(), wire.nullable_string(), decode_config_source(wire.take(1)[0]))
        wire.tags()
        return synonym


def _encode_array_length(count: int, *, is_flexible: bool) -> bytes:
    return uvarint_bytes(count + 1) if is_flexible else struct.pack(">i", count)


def _encode_string(text: str, *, is_flexible: bool) -> bytes:
    data = text.encode()
    return (uvarint_bytes(len(data) + 1) if is_flexible else struct.pack(">h", len(data))) + data
