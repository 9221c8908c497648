"""Accounts for every client property: ktui applies it, knows it to be irrelevant, or reports that it is ignored."""

import re
from collections.abc import Mapping
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.client.authentication.property_aliases import FILE_PROPERTIES, JAVA_NAMES
from ktui.adapters.client.authentication.tls_restrictions import parse_restrictions
from ktui.adapters.common.java_properties import PropertyEntry, normalize_key


class Use(StrEnum):
    """What ktui does with a property."""

    APPLIED = "applied"
    IRRELEVANT = "irrelevant"
    IGNORED = "ignored"


class Activity(StrEnum):
    """The work to which a property can be limited."""

    READING = "reading"
    WRITING = "writing"


class PropertyUse(NamedTuple):
    """The use of one property. It has no value, because that may be a secret."""

    name: str
    use: Use
    advice: str = ""
    activities: frozenset[Activity] = frozenset()
    """The work for which an ignored property matters. If it is empty, the property always matters."""

    def __str__(self) -> str:
        return f"{self.name} ({self.advice})" if self.advice else self.name


class _Ignored(NamedTuple):
    """Properties that would change what an existing script does."""

    names: re.Pattern[str]
    advice: str
    activities: tuple[Activity, ...] = ()
    usual: str = ""
    """A pattern for the values that describe what ktui does anyway."""


def _names(text: str) -> re.Pattern[str]:
    """Compile a list of names, in which `*` stands for any text."""
    return re.compile("|".join(text.replace(".", r"\.").replace("*", ".*").split()))


_ADDRESSES: Final = _names("bootstrap.servers metadata.broker.list bootstrap-servers")
_RESTRICTIONS: Final = _names(
    "ssl.(protocol|enabled.protocols|cipher.suites|crl.location|curves.list|sigalgs.list)"
)
_APPLIED: Final = _names("""
    security.protocol client.rack config.providers* ssl.endpoint.identification.algorithm ssl.key.password
    (schema.registry|kafka.connect).ssl.endpoint.identification.algorithm
    ssl.truststore.(location|password|type|certificates)
    ssl.keystore.(location|password|type|alias|key|certificate.chain)
    sasl.(mechanism|jaas.config|username|password) sasl.kerberos.(service.name|keytab|principal)
    sasl.oauthbearer.(token.endpoint.url|scope|header.urlencode|assertion.file|client.credentials.client.(id|secret))
""")
_IRRELEVANT: Final = _names("""
    group.* session.timeout.ms heartbeat.interval.ms max.poll.* partition.assignment.strategy coordinator.* share.*
    enable.auto.* auto.commit.* offset.store.* enable.partition.eof allow.auto.create.topics exclude.internal.topics
    fetch.* max.partition.fetch.bytes queued.* queue.* check.crcs *.buffer.bytes *message.max.bytes
    acks request.required.acks *retries retry.* enable.idempotence max.in.flight* linger.ms batch.* buffer.memory
    max.block.ms max.request.size transaction.timeout.ms delivery.report.* compression.*level sticky.partitioning.*
    partitioner.(adaptive|availability).* reconnect.* connections.max.idle.ms socket.* metadata.* topic.metadata.*
    client.dns.lookup client.software.* broker.(address|version).* api.version.* debug log[_.]* metrics?.*
    enable.metrics.push auto.include.jmx.reporter statistics.interval.ms application.(id|server) state.dir
    num.(stream.threads|standby.replicas) commit.interval.ms processing.guarantee replication.factor default.*.serde
    auto.register.schemas use.latest.version specific.* basic.auth.* bearer.auth.* schema.registry.*
    security.providers ssl.(providers?|keymanager.algorithm|trustmanager.algorithm|secure.random.implementation)
    ssl.client.auth sasl.login.(refresh|retry|connect|read).* sasl.oauthbearer.method
    sasl.kerberos.(kinit.cmd|min.time.before.relogin|ticket.renew.*)
""")
"""Consumer groups, which ktui never joins, the tuning of other clients, and details of a property that is reported."""
_READING = (Activity.READING,)
_WRITING = (Activity.WRITING,)
_PLAIN_FORMAT: Final = r".*\.(String|ByteArray|Bytes)(De)?serializer"
_IGNORED: Final = (
    _Ignored(_names("isolation.level"), "use tail --isolation-level", _READING, "read_committed"),
    _Ignored(_names("auto.offset.reset"), "use tail --from", _READING),
    _Ignored(_names("key.deserializer"), "use tail --key-format", _READING, _PLAIN_FORMAT),
    _Ignored(
        _names("value.deserializer"), "use tail --value-format or --schema-registry", _READING, _PLAIN_FORMAT
    ),
    _Ignored(_names("(key|value).serializer"), "use produce --schema-registry", _WRITING, _PLAIN_FORMAT),
    _Ignored(
        _names("*.subject.name.strategy"),
        "use produce --key-subject or --value-subject",
        _WRITING,
        r".*\.TopicNameStrategy",
    ),
    _Ignored(
        _names("partitioner(.class)?"),
        "use produce --partitioner",
        _WRITING,
        r"murmur2_random|.*\.DefaultPartitioner",
    ),
    _Ignored(_names("partitioner.ignore.keys"), "use produce --partition", _WRITING, "false"),
    _Ignored(_names("compression.(type|codec)"), "only oversized batches are compressed", _WRITING, "none"),
    _Ignored(_names("transactional.id"), "it would fence the application", _WRITING),
    _Ignored(_names("(delivery|message).timeout.ms"), "use --timeout", _WRITING),
    _Ignored(_names("schema.registry.url"), "use --schema-registry", _READING + _WRITING),
    _Ignored(
        _names("(schema.registry.)?basic.auth.user.info"),
        "put USER:PASSWORD@ in the registry's URL",
        _READING + _WRITING,
    ),
    _Ignored(
        _names("(schema.registry.)?bearer.auth.(token|client.id)"),
        "ktui sends no token to the registry",
        _READING + _WRITING,
    ),
    _Ignored(_names("schema.registry.ssl.*.location"), "the brokers' stores apply", _READING + _WRITING),
    _Ignored(
        _names("interceptor.classes plugin.library.paths"), "ktui loads no plugins", _READING + _WRITING
    ),
    _Ignored(_names("(request|default.api|socket).timeout.ms"), "use --timeout"),
    _Ignored(_names("client.id"), "the client ID is always ktui", usual="ktui"),
    _Ignored(_names("bootstrap.controllers"), "use --bootstrap-controller"),
    _Ignored(_names("enable.ssl.certificate.verification"), "certificates are always verified", usual="true"),
    _Ignored(_names("sasl.oauthbearer.extensions"), "use extension_NAME in sasl.jaas.config"),
    _Ignored(
        _names("(sasl|ssl).*.class"),
        "ktui loads no plugins",
        usual=r"(org\.apache\.kafka|software\.amazon\.msk)\..*",
    ),
)
_PROPERTY_NAME: Final = re.compile(r"[a-z]{1,20}(?:[._-][a-z]{1,20}){1,9}")


def classify_properties(
    entries: Mapping[str, PropertyEntry], *, supplies_brokers: bool = True
) -> tuple[PropertyUse, ...]:
    """Return the use of each property, under the name that it was written with."""
    values = {normalize_key(key): entry.value.strip() for key, entry in entries.items()}
    protocol = values.get("security.protocol", "").upper()
    literal = {name: value for name, value in values.items() if "${" not in value}
    unenforced = dict(parse_restrictions(literal.get).unenforced)
    uses = []
    for key, entry in entries.items():
        name = normalize_key(key)
        if _ADDRESSES.fullmatch(name) and not supplies_brokers:
            uses.append(PropertyUse(name, Use.IGNORED, "use the profile's bootstrap_servers"))
        elif (use := _classify(name, values[name], protocol, unenforced)) is not None:
            uses.append(use)
        else:
            # A stray line can be part of a password or a key.
            is_name = values[name] and _PROPERTY_NAME.fullmatch(name)
            uses.append(PropertyUse(name if is_name else f"line {entry.line}", Use.IGNORED))
    return tuple(uses)


def _classify(name: str, value: str, protocol: str, unenforced: Mapping[str, str]) -> PropertyUse | None:
    """Return the use of a property, or None if it is unknown."""
    java = JAVA_NAMES.get(name) or FILE_PROPERTIES.get(name) or name.removeprefix("topic.")
    is_restriction = _RESTRICTIONS.fullmatch(java)
    # Stores need no protocol, because they also apply to HTTPS.
    needs = "SASL" if java.startswith("sasl.") else "SSL" if is_restriction else ""
    if needs and not protocol:
        return PropertyUse(name, Use.IGNORED, "set security.protocol")
    if needs not in protocol and "${" not in protocol:
        return PropertyUse(name, Use.IRRELEVANT)
    if name in unenforced:
        return PropertyUse(name, Use.IGNORED, unenforced[name])
    if is_restriction or _APPLIED.fullmatch(java) or _ADDRESSES.fullmatch(java):
        return PropertyUse(name, Use.APPLIED)
    for rule in _IGNORED:
        if rule.names.fullmatch(java):
            if not value or re.fullmatch(rule.usual, value, re.IGNORECASE):
                return PropertyUse(name, Use.APPLIED)
            return PropertyUse(name, Use.IGNORED, rule.advice, frozenset(rule.activities))
    return PropertyUse(name, Use.IRRELEVANT) if _IRRELEVANT.fullmatch(java) else None
