"""Sets and deletes individual configs of a topic, a broker or all brokers, leaving other configs untouched."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field, replace
from decimal import Decimal
from functools import partial

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import (
    YES,
    Change,
    Confirmation,
    DocumentedChange,
    Grant,
    Need,
    Subject,
    SubjectKind,
)
from ktui.adapters.changes.endings import Evidence, Proof
from ktui.adapters.changes.extras import best_effort, or_none
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.plan import Draft, Impact, Plan
from ktui.adapters.changes.reassignments.throttle import RATES
from ktui.adapters.changes.sentences import refusal_error, words_of
from ktui.adapters.changes.topic_checks import still_the_same, topic_there
from ktui.adapters.changes.topics.configs import (
    ALL_BROKERS,
    ConfigOwner,
    for_people,
    hidden,
    plain,
    read_configs,
    shown,
)
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.topic_settings import BROKER_NAMES
from ktui.adapters.client.requests.alter_configs import ConfigStep, alter_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue, ResourceType
from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.typed.duration_text import duration_text
from ktui.frozen import frozen

_RISKY = {
    "cleanup.policy": "Changing the cleanup policy may permanently delete or compact old records.",
    "retention.ms": "Records older than the new limit will be permanently deleted.",
    "retention.bytes": "The oldest records beyond the new size limit will be permanently deleted.",
    "min.insync.replicas": "Writes with acks=all will be rejected whenever the ISR is smaller than this value.",
    "unclean.leader.election.enable": "An unclean leader election can lose acknowledged records.",
    "max.message.bytes": "Larger records will be rejected. Consumers must be able to fetch records of this size.",
}
_RETENTION = frozenset({"retention.ms", "retention.bytes"})
_HARMLESS = {"retention.ms": "-1", "retention.bytes": "-1", "unclean.leader.election.enable": "false"}
_Value = tuple[str | Decimal, ...] | None
"""A config value as normalized by `plain`, or None if the value is inherited."""


def _topics_name(key: str) -> str:
    """Return the topic-level name of a broker config that provides a default for topics."""
    if key == "message.max.bytes":
        return "max.message.bytes"
    return BROKER_NAMES[key][0] if key in BROKER_NAMES else key


@frozen
class AlterConfig(Change):
    """A request to change the configs of one topic, one broker or all brokers.

    `sets` maps keys to their new values. `deletes` lists the keys that revert to their inherited values.
    """

    owner: ConfigOwner
    sets: Mapping[str, str] = field(default_factory=dict)
    deletes: tuple[str, ...] = ()
    topic_id: bytes | None = None
    secret_keys: frozenset[str] = frozenset()
    """The keys whose values must never be shown or logged. Set during planning."""
    new_secrets: frozenset[str] = frozenset()
    """The secret keys that had no override before the change."""


class AlterConfigOperation(Operation[AlterConfig]):
    """The operation that changes configs with IncrementalAlterConfigs and reads them back to verify."""

    name = "alter-config"
    change = AlterConfig
    uses = (
        DocumentedChange(
            "change topic configs",
            "config set, config delete",
            Grant(AclOperation.ALTER_CONFIGS, SubjectKind.TOPIC),
            Grant(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
        DocumentedChange(
            "change broker configs",
            "config set --broker",
            Grant(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER),
        ),
    )
    done = "changed"

    def check(self, change: AlterConfig) -> None:
        if not change.sets and not change.deletes:
            raise ConfigError(
                "No changes specified. Pass NAME=VALUE to set a config, or a config name to delete."
            )
        both = sorted(change.sets.keys() & set(change.deletes))
        if both:
            raise ConfigError(f"Cannot both set and delete {both[0]}.")

    def subject(self, change: AlterConfig) -> Subject:
        return change.owner.subject

    def needs(self, change: AlterConfig) -> tuple[Need, ...]:
        """Return the AlterConfigs permission required on the topic, or on the cluster for broker configs."""
        of_topic, of_brokers = self.uses
        use = of_topic if change.owner.kind is ResourceType.TOPIC else of_brokers
        return use.rights[0].on((change.owner.name,))

    def confirmation(self, change: AlterConfig) -> Confirmation:
        return YES

    def words(self, change: AlterConfig) -> tuple[str, ...]:
        return config_words(change.owner.words, change)

    def kafka_words(self, change: AlterConfig) -> tuple[str, ...]:
        words = ["kafka-configs.sh", "--alter", *change.owner.words]
        if change.sets:
            pairs = (f"{k}=[{v}]" if "," in v else f"{k}={v}" for k, v in _shown(change).items())
            words += ["--add-config", ",".join(pairs)]
        if change.deletes:
            words += ["--delete-config", ",".join(change.deletes)]
        return tuple(words)

    async def plan(self, context: PlanContext, change: AlterConfig) -> Draft:
        return (await draft_and_way_back(context, change))[0]

    def parameters(self, plan: Plan, change: AlterConfig) -> Mapping[str, object]:
        return {"set": _shown(change), "delete": list(change.deletes)}

    async def recheck(self, admin: AdminClient, change: AlterConfig) -> None:
        if change.owner.kind is ResourceType.TOPIC:
            await still_the_same(admin, change.owner.name, change.topic_id)

    async def validate(self, admin: AdminClient, change: AlterConfig, timeout_s: float) -> ChangeResult:
        answer = await _ask(admin, change, timeout_s, validate_only=True)
        if answer.code:
            raise refusal_of(change, answer)
        return answer

    async def apply(self, context: ApplyContext, plan: Plan, change: AlterConfig) -> Evidence:
        context.sent(plan)
        answer, lost = await context.answer(
            _ask(context.admin, change, context.timeout_s, validate_only=False)
        )
        if answer is not None and answer.code:
            raise refusal_of(change, answer)
        if lost is None:
            context.waiting("Change accepted. Waiting for the brokers to report it.")
        owner = change.owner.text
        return Evidence(
            lost,
            await context.sees(proof_of(context.admin, change, is_taken=lost is None)),
            done=f"Changed {owner}: {done_text(change)}.",
            unknown=f"It is unknown whether {change.owner.subject_text} changed: the new values could not be read "
            "back.",
            unseen=f"The change to {owner} was accepted, but the brokers do not report it yet.",
        )


async def draft_and_way_back(context: PlanContext, change: AlterConfig) -> tuple[Draft, AlterConfig | None]:
    """Plan a config change, and return the draft and a change that restores the current values.

    The second item is None if any of the current values is unknown.
    """
    owner, impact = change.owner, None
    if owner.kind is ResourceType.TOPIC:
        topic = await topic_there(context.admin, owner.name, change.topic_id)
        impact = Impact(len(topic.partitions), None, topic_id=topic.id, is_internal=topic.is_internal)
        change = replace(change, topic_id=topic.id)
    now = or_none(await best_effort(read_configs(context.admin, owner)))
    known = now or {}
    secret = frozenset(key for key, value in known.items() if value.is_sensitive)
    new = frozenset(key for key in secret if known[key].source is not owner.own_source)
    change = replace(change, secret_keys=secret, new_secrets=new)
    _refuse_what_cannot_be(change, now)
    draft = Draft(
        change,
        request=f"IncrementalAlterConfigs: {owner.text}, {what_text(change)}",
        undo=_undo(change, now),
        facts=tuple(_differences(change, known)),
        warnings=(*_warnings(change, now), *_of_protected(change, context.target.protected_topics)),
        receiver=owner.text if owner.subject.kind is SubjectKind.BROKER else None,
        impact=impact,
    )
    return draft, _way_back(change, now)


def config_words(owners: Sequence[str], change: AlterConfig) -> tuple[str, ...]:
    """Return the `config set` or `config delete` command line for a change.

    `owners` holds the options that select the topics or brokers.
    """
    if not change.sets:
        return ("config", "delete", *owners, *change.deletes)
    deletes = [word for key in change.deletes for word in ("--delete-config", key)]
    return ("config", "set", *owners, *_pairs(change), *deletes)


def steps_of(change: AlterConfig) -> list[tuple[str, ConfigStep, str | None]]:
    """Return the (key, operation, value) entries to send in IncrementalAlterConfigs."""
    sets = [(key, ConfigStep.SET, value) for key, value in change.sets.items()]
    return [*sets, *((key, ConfigStep.DELETE, None) for key in change.deletes)]


def proof_of(admin: AdminClient, change: AlterConfig, *, is_taken: bool) -> Proof[dict[str, _Value]]:
    """Return a `Proof` that reads the configs back and compares them with the requested values.

    `is_taken` says whether the cluster acknowledged the change.
    """
    asked = {**{key: plain(value) for key, value in change.sets.items()}, **dict.fromkeys(change.deletes)}
    return Proof(asked, partial(_values, admin, change, is_taken=is_taken))


async def _ask(
    admin: AdminClient, change: AlterConfig, timeout_s: float, *, validate_only: bool
) -> ChangeResult:
    """Send IncrementalAlterConfigs to the affected broker, or to the controller for topics and cluster-wide defaults."""
    owner = change.owner

    async def send(link: Link) -> ChangeResult:
        resource = (owner.kind, owner.name)
        told = await alter_configs(link, {resource: steps_of(change)}, validate_only=validate_only)
        return told[resource]

    if owner.kind is ResourceType.BROKER and owner.name != ALL_BROKERS:
        return await admin.client.on_broker(ApiKey.INCREMENTAL_ALTER_CONFIGS, int(owner.name), send)
    return await admin.client.on_controller(send, timeout_s)


async def _values(admin: AdminClient, change: AlterConfig, *, is_taken: bool) -> dict[str, _Value]:
    """Return the current override for each key in the change, with None for inherited values.

    Brokers only report that a secret is set. It is assumed to have the requested value if the change was
    accepted or the key was not set before.
    """
    now, found = await read_configs(admin, change.owner), dict[str, _Value]()
    for key in (*change.sets, *change.deletes):
        value = now.get(key)
        if value is None or value.source is not change.owner.own_source:
            found[key] = None
        elif value.is_sensitive and (is_taken or key in change.new_secrets):
            found[key] = plain(change.sets.get(key, ""))
        else:
            found[key] = plain(value.value or "")
    return found


def _refuse_what_cannot_be(change: AlterConfig, now: Mapping[str, ConfigValue] | None) -> None:
    """Raise RequestError if a key is read-only or is not a valid topic config."""
    if not now:
        return
    for key in (*change.sets, *change.deletes):
        value = now.get(key)
        if value is None and change.owner.kind is ResourceType.TOPIC:
            raise _refused(change, f"{key} is not a topic config")
        if value is not None and value.is_read_only and not _is_set_while_running(value):
            raise _refused(
                change, f"{key} is read-only. Set it in the broker's properties file and restart the broker"
            )


def _is_set_while_running(value: ConfigValue) -> bool:
    """Return whether a broker config can be changed at runtime, even if it is reported as read-only.

    Brokers before 4.4 report the throttle rates as read-only, although they accept changes at any time.
    """
    return value.source in (ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT) or value.name in RATES


def _refused(change: AlterConfig, why: str) -> RequestError:
    """Return an INVALID_CONFIG error with the given reason."""
    return RequestError(
        ErrorCode.INVALID_CONFIG, "INVALID_CONFIG", f"{change.owner.subject_text} not changed: {why}."
    )


def refusal_of(change: AlterConfig, answer: ChangeResult) -> RequestError:
    """Convert a failed IncrementalAlterConfigs result into a RequestError."""
    undone = f"{change.owner.subject_text} not changed"
    own = (
        f"{undone}: the value is invalid{words_of(answer)}"
        if answer.code == ErrorCode.INVALID_CONFIG
        else None
    )
    is_topic = change.owner.subject.kind is SubjectKind.TOPIC
    needs = f"AlterConfigs on {f'topic {change.owner.name}' if is_topic else 'Cluster'}"
    return refusal_error(answer, undone, own, needs=needs)


def _differences(change: AlterConfig, now: Mapping[str, ConfigValue]) -> Iterator[str]:
    """Yield an "old → new" plan line for each changed key."""
    for key, value in _shown(change).items():
        yield f"{key}   {_before(change, now.get(key))} → {for_people(key, value)}"
    for key in change.deletes:
        inherited = "each broker's own value" if change.owner.name == ALL_BROKERS else "inherited value"
        yield f"{key}   {_before(change, now.get(key))} → {inherited}"


def _before(change: AlterConfig, value: ConfigValue | None) -> str:
    """Format a config's current value for the plan.

    Without a cluster-wide default, each broker may have a different value, so none is shown.
    """
    is_set = value is not None and value.source is change.owner.own_source
    return "no cluster-wide default" if change.owner.name == ALL_BROKERS and not is_set else shown(value)


def _warnings(change: AlterConfig, now: Mapping[str, ConfigValue] | None) -> Iterator[str]:
    """Yield warnings about unreadable configs, risky new values and deletions that have no effect."""
    if now is None:
        yield "The current configs are unknown: DescribeConfigs was denied, returned no configs or got no response."
    for key in (*change.sets, *change.deletes):
        name = _topics_name(key)
        is_harmless = (name in _HARMLESS and change.sets.get(key) == _HARMLESS[name]) or (
            name in _RETENTION and (_only_compacts(change, now) or _keeps_as_much(change, key, now))
        )
        if name in _RISKY and not is_harmless:
            yield f"{key}: {_limit_words(key, change.sets.get(key)) or _RISKY[name]}"
    for key in change.deletes:
        value = (now or {}).get(key)
        if value is not None and value.source is not change.owner.own_source:
            yield f"{key} has no override to remove, so it will not change."


def _of_protected(change: AlterConfig, patterns: Sequence[str]) -> Iterator[str]:
    """Warn if a broker's retention or cleanup config would also affect protected topics.

    The protected-topic guard does not check broker-level defaults.
    """
    names = {_topics_name(key) for key in (*change.sets, *change.deletes)}
    is_of_all = change.owner.kind is ResourceType.BROKER
    if patterns and is_of_all and names & {*_RETENTION, "cleanup.policy"}:
        topics = ", ".join(patterns)
        yield f"This also applies to protected topics ({topics}) that do not override this config."


def _limit_words(key: str, value: str | None) -> str | None:
    """Return a warning that spells out a new retention limit, or None if the value is not one.

    This shows a user who types 7 for a week that it means 7 ms.
    """
    name, factor = BROKER_NAMES.get(key, (key, 1))
    if value is None or not (value.isascii() and value.isdigit()) or name not in _RETENTION:
        return None
    if name == "retention.ms":
        return f"Records older than {duration_text(int(value) * factor)} will be permanently deleted."
    return f"The oldest records beyond {int(value):,} bytes per partition will be permanently deleted."


def _keeps_as_much(change: AlterConfig, key: str, now: Mapping[str, ConfigValue] | None) -> bool:
    """Return whether the new retention limit is known to be no lower than the current one.

    Without a cluster-wide default, each broker has its own limit, so the result is False.
    """
    value = (now or {}).get(key)
    if value is None or (change.owner.name == ALL_BROKERS and value.source is not change.owner.own_source):
        return False
    old, new = value.value or "", change.sets.get(key, "")
    return old.isdecimal() and new.isdecimal() and Decimal(new) >= Decimal(old)


def _only_compacts(change: AlterConfig, now: Mapping[str, ConfigValue] | None) -> bool:
    """Return whether the change targets a topic that is compacted only, so that retention limits delete nothing."""
    policy = (now or {}).get("cleanup.policy")
    if change.owner.kind is not ResourceType.TOPIC or policy is None:
        return False
    is_changed = "cleanup.policy" in (*change.sets, *change.deletes)
    return not is_changed and "delete" not in (policy.value or "")


def _undo(change: AlterConfig, now: Mapping[str, ConfigValue] | None) -> str:
    """Describe how to restore the current values, as far as they are known. Secret values never are."""
    if now is None:
        return "unknown, because the current configs cannot be read."
    own = change.owner.own_source
    steps = []
    for key in (*change.sets, *change.deletes):
        value = now.get(key)
        if value is None or value.source is not own:
            steps.append(f"delete {key}")
        elif value.value is not None:
            steps.append(f"set {key}={value.value}")
        else:
            steps.append(f"set {key} back to its previous value (secret, not shown)")
    return "; ".join(steps) + "."


def _way_back(change: AlterConfig, now: Mapping[str, ConfigValue] | None) -> AlterConfig | None:
    """Return the change that restores the current values, or None if any of them is unknown."""
    if now is None:
        return None
    keys = (*change.sets, *change.deletes)
    own = {key: now[key].value for key in keys if key in now and now[key].source is change.owner.own_source}
    sets = {key: value for key, value in own.items() if value is not None}
    if len(sets) < len(own):
        return None
    return AlterConfig(change.owner, sets, tuple(key for key in keys if key not in own))


def what_text(change: AlterConfig) -> str:
    """Summarize a change as `key=value, other deleted`, with secrets hidden."""
    return ", ".join((*_pairs(change), *(f"{key} deleted" for key in change.deletes)))


def done_text(change: AlterConfig) -> str:
    """Summarize a change with human-readable durations, such as `retention.ms=5d`."""
    return what_text(
        replace(change, sets={key: for_people(key, value) for key, value in change.sets.items()})
    )


def _pairs(change: AlterConfig) -> list[str]:
    """Return the new values as `key=value` strings, with secrets hidden."""
    return [f"{key}={value}" for key, value in _shown(change).items()]


def _shown(change: AlterConfig) -> dict[str, str]:
    """Return the new values by key, with secrets hidden."""
    return {key: hidden(key, value, change.secret_keys) for key, value in change.sets.items()}
