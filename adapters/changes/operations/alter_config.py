"""Sets and deletes individual configs of a topic, a group, a broker or all brokers, leaving other configs untouched."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field, replace
from decimal import Decimal
from functools import partial

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionRequirement,
    PermissionTemplate,
    ResourcePermission,
    SubjectKind,
)
from ktui.adapters.changes.config_units import Meant, with_needed_unit
from ktui.adapters.changes.configs.broker_names import is_topic_only_config, unknown_keys
from ktui.adapters.changes.configs.forecast import read_forecast, read_unread
from ktui.adapters.changes.configs.state import ConfigState, read_config_state, removed_keys
from ktui.adapters.changes.configs.warnings import change_warnings
from ktui.adapters.changes.disputes import still_undisputed
from ktui.adapters.changes.elections.config_effects import (
    IGNORE_ELR,
    check_min_isr_write,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof, acknowledged_evidence
from ktui.adapters.changes.groups.config_warnings import group_config_warnings
from ktui.adapters.changes.harms import Findings, HarmCheck
from ktui.adapters.changes.inherited_configs import BUILT_IN_DEFAULTS
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, ChangeFollower, Operation, PlanContext
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Precondition, Preconditions, safeguard, unreadable_error
from ktui.adapters.changes.reassignments.throttle import RATE_CONFIGS
from ktui.adapters.changes.refusals import broker_message_suffix, refusal_error
from ktui.adapters.changes.topic_checks import same_topic
from ktui.adapters.changes.topics.config_risks import ConfigWarning, config_warnings
from ktui.adapters.changes.topics.configs import (
    ALL_BROKERS,
    ConfigOwner,
    format_config_with_source,
    humanize_config_value,
    mask_secret_config,
    read_configs,
)
from ktui.adapters.changes.topics.down_broker import alter_on_controllers
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.alter_configs import ConfigStep, alter_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigSource, ConfigValue
from ktui.adapters.client.requests.topic_defaults import PARENTS, effective_values, topic_defaults
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.config_comparison import normalize_config_value
from ktui.adapters.cluster.min_isr import min_isr_strictness
from ktui.adapters.cluster.model import MIN_ISR, Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.common.request_errors import kafka_error
from ktui.frozen import frozen

UNDO_CAUTION = "(can permanently delete records) "
"""The prefix of undo instructions that, for example, shorten the retention again."""
type _NormalizedValue = tuple[str | Decimal, ...] | None
"""A config value as normalized by `normalize_config_value`, or None if the value is inherited."""


@frozen
class AlterConfig(Change):
    """A request to change the configs of one topic, one group, one broker or all brokers.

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
    ignores_elr: bool = False
    """Whether the change may erase the eligible leader replicas of an offline partition."""
    erases_elr: bool = False
    """Whether a KRaft controller will write min.insync.replicas. Set during planning."""
    has_risky_undo: bool = False
    old_values: Mapping[str, object] | None = field(default=None, compare=False)
    """The values before the change for the audit log, or None if they are unknown. Set during planning."""
    settled_keys: frozenset[str] = frozenset()
    """The keys that are known to be as requested already. Set during planning."""
    unlisted_deletes: frozenset[str] = frozenset()
    """The deleted keys for which a broker does not reveal whether it has an override. Set during planning."""
    controllers: tuple[Address, ...] | None = None
    """The controllers that get the request because the broker is down, or else None. Set during planning."""


class AlterConfigOperation(Operation[AlterConfig]):
    """The operation that changes configs with IncrementalAlterConfigs and reads them back to verify."""

    name = "alter-config"
    change = AlterConfig
    supports_validation = True
    writes_to_zookeeper = True
    documented_changes = (
        DocumentedChange(
            "change topic configs",
            "config set, config delete",
            PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.TOPIC),
            PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
        DocumentedChange(
            "change broker configs",
            "config set --broker",
            PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER),
        ),
        DocumentedChange(
            "change group configs",
            "config set --group, config delete --group",
            PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.GROUP),
        ),
    )
    done = "changed"
    _confirmation = YES

    def check(self, change: AlterConfig) -> None:
        """Raise ConfigError if the change is empty, or both sets and deletes a key."""
        if not change.sets and not change.deletes:
            raise ConfigError(
                "No changes specified. Pass NAME=VALUE to set a config, or pass the name of a config to delete."
            )
        if both := sorted(change.sets.keys() & set(change.deletes)):
            raise ConfigError(f"Cannot both set and delete {both[0]}.")

    def subject(self, change: AlterConfig) -> ChangeSubject:
        return change.owner.subject

    def required_permissions(self, change: AlterConfig) -> tuple[PermissionRequirement, ...]:
        """Return the AlterConfigs permission required on the topic, or on the cluster for broker configs."""
        if change.owner.kind is ConfigResourceType.GROUP:
            return ()  # Not every release lists AlterConfigs among a group's authorized operations.
        return self.documented_change(change).permissions[0].requirements_for((change.owner.name,))

    def documented_change(self, change: AlterConfig) -> DocumentedChange:
        kinds = (ConfigResourceType.TOPIC, ConfigResourceType.BROKER, ConfigResourceType.GROUP)
        return self.documented_changes[kinds.index(change.owner.kind)]

    def harm_name(self, change: AlterConfig) -> str:
        return change.owner.name or change.owner.text

    def command_args(self, change: AlterConfig) -> tuple[str, ...]:
        return config_command_args(change.owner.option_args, change)

    def kafka_command_args(self, change: AlterConfig) -> tuple[str, ...]:
        args = ["kafka-configs.sh", "--alter", *change.owner.option_args]
        if change.sets:
            pairs = (f"{k}=[{v}]" if "," in v else f"{k}={v}" for k, v in _redacted_values(change).items())
            args += ["--add-config", ",".join(pairs)]
        if change.deletes:
            args += ["--delete-config", ",".join(change.deletes)]
        return tuple(args)

    async def plan(self, context: PlanContext, change: AlterConfig) -> PlanDraft:
        return (await plan_with_undo(context, change))[0]

    def parameters(self, plan: ChangePlan, change: AlterConfig) -> Mapping[str, object]:
        """Return the set and deleted configs for the audit log, with secrets hidden."""
        override = {"ignore_elr": True} if change.ignores_elr else {}
        return {
            "set": _redacted_values(change),
            "delete": list(change.deletes),
            "old": change.old_values,
            **override,
        }

    def changes_nothing(self, change: AlterConfig) -> bool:
        return change.settled_keys.issuperset((*change.sets, *change.deletes))

    def may_change_nothing(self, change: AlterConfig) -> bool:
        others = {*change.sets, *change.deletes} - change.unlisted_deletes
        return bool(change.unlisted_deletes) and others <= change.settled_keys

    def preconditions(self, change: AlterConfig) -> Preconditions:
        if change.owner.kind is ConfigResourceType.TOPIC:
            yield same_topic(change.owner.name, change.topic_id)
        if change.erases_elr:
            check = partial(check_min_isr_write, owner=change.owner, is_overridden=change.ignores_elr)
            yield safeguard("eligible leaders", check)

    async def validate(self, admin: BrokerAdmin, change: AlterConfig, timeout_s: float) -> ChangeResult:
        """Send the request in validate-only mode. Raises RequestError if it is rejected."""
        result = await _send_request(admin, change, timeout_s, validate_only=True)
        if result.code:
            raise alter_config_error(change, result)
        return result

    def on_accepted(self, follower: ChangeFollower, change: AlterConfig) -> None:
        follower.on_configs_changed(affects_all_topics=change.owner.kind is ConfigResourceType.BROKER)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: AlterConfig) -> ChangeEvidence:
        context.report_sent(plan)
        result, lost = await context.await_result(
            _send_request(context.admin, change, context.timeout_s, validate_only=False)
        )
        if result is not None and result.code:
            raise alter_config_error(change, result)
        if lost is None and change.controllers:  # The controller responds once the change is committed.
            return acknowledged_evidence(_done_text(change))
        if lost is None:
            context.report_waiting("Change accepted. Waiting for the brokers to report it.")
        owner = change.owner.text
        return ChangeEvidence(
            lost,
            await context.wait_for_proof(config_proof(context.admin, change, is_taken=lost is None)),
            done=_done_text(change),
            unknown=f"It is unknown whether {change.owner.subject_text} changed: the new values could not be read "
            "back.",
            unconfirmed=f"The change to {owner} was accepted, but the brokers do not report it yet.",
        )


async def plan_with_undo(context: PlanContext, change: AlterConfig) -> tuple[PlanDraft, AlterConfig | None]:
    """Plan a config change, and return the draft and a change that restores the current values.

    The second item is None if any of the current values is unknown.
    """
    state = await _read_state(context, change)
    change = _with_state(context, change, state)
    _check_keys_are_writable(change, state.current)
    owner = change.owner
    known = state.current or {}
    risks = _real_risks(change, state)
    forecast = await read_forecast(context, state)
    unread, no_new_readers = await read_unread(context, state, forecast.losses)
    is_group = owner.kind is ConfigResourceType.GROUP
    is_min_isr_strict = min_isr_strictness([context.identity.release])
    draft = PlanDraft(
        change,
        request=f"IncrementalAlterConfigs: {owner.text}, {describe_config_change(change)}",
        undo=(UNDO_CAUTION if change.has_risky_undo else "") + _undo_text(change, state.current),
        facts=tuple(_diff_lines(change, known, state.inherited)),
        warnings=(
            *unread,
            *change_warnings(state, forecast.effects, risks, is_min_isr_strict=is_min_isr_strict),
            *(
                f"{key} has no override to remove, so it will not change."
                for key in change.deletes
                if key not in state.reverts
            ),
            *(await group_config_warnings(context.admin, owner.name, change.sets) if is_group else ()),
        ),
        receiver=_receiver(change),
        impact=_impact(state.topic),
        preconditions=(*_configs_as_planned(change, known, risks), *no_new_readers),
        harm_checks=() if is_group else (HarmCheck(forecast.findings, partial(_measure, context, change)),),
    )
    return await AlterConfigOperation().checked(context, draft), _inverse_change(change, state.current)


async def _read_state(context: PlanContext, change: AlterConfig) -> ConfigState:
    return await read_config_state(context, change.owner, change.sets, change.deletes, change.topic_id)


async def _measure(context: PlanContext, change: AlterConfig, admin: BrokerAdmin) -> Findings:
    context = replace(context, admin=admin)
    return (await read_forecast(context, await _read_state(context, change))).findings


def _impact(topic: TopicDescription | None) -> TopicImpact | None:
    if topic is None:
        return None
    return TopicImpact(len(topic.partitions), None, topic_id=topic.id, is_internal=topic.is_internal)


def _with_state(context: PlanContext, change: AlterConfig, state: ConfigState) -> AlterConfig:
    """Make the change specific to the topic, secrets and brokers that the plan has found."""
    known = state.current or {}
    secret = frozenset(key for key, value in known.items() if value.is_sensitive)
    change = replace(
        change,
        topic_id=state.topic.id if state.topic else None,
        secret_keys=secret,
        new_secrets=frozenset(key for key in secret if known[key].source is not change.owner.own_source),
        erases_elr=context.identity.mode is not Mode.ZOOKEEPER and _writes_min_isr(change, known),
    )
    return _with_controllers(context, _with_current(change, state.current))


def _with_current(change: AlterConfig, current: Mapping[str, ConfigValue] | None) -> AlterConfig:
    """Add what follows from the current values: the audit log's record of them, and which of them stay."""
    if current is None:
        return change
    keys = (*change.sets, *change.deletes)
    return replace(
        change,
        has_risky_undo=_undo_removes_records(change, current),
        old_values={key: _audited_value(change, key, current.get(key)) for key in keys},
        settled_keys=frozenset(key for key in keys if _is_settled(change, key, current.get(key))),
        unlisted_deletes=frozenset(
            key
            for key in change.deletes
            if key not in current and change.owner.own_source is ConfigSource.BROKER
        ),
    )


def _with_controllers(context: PlanContext, change: AlterConfig) -> AlterConfig:
    """Route a deletion past a broker that is down. New values need the broker, which validates them."""
    if (
        change.owner.own_source is not ConfigSource.BROKER
        or change.sets
        or context.identity.mode is not Mode.KRAFT
    ):
        return change
    if int(change.owner.name) in context.identity.brokers:
        return change
    return replace(
        change, controllers=context.target.bootstrap_controllers, unlisted_deletes=frozenset(change.deletes)
    )


def _receiver(change: AlterConfig) -> str | None:
    if change.controllers is not None:
        return f"the active controller, because {change.owner.text} is not active"
    return change.owner.text if change.owner.subject.kind is SubjectKind.BROKER else None


def _done_text(change: AlterConfig) -> str:
    """Say what has changed, without claiming that an override existed if that is unknown."""
    owner = change.owner.text
    unlisted = ", ".join(sorted(change.unlisted_deletes))
    known = _without_settled(replace(change, settled_keys=change.settled_keys | change.unlisted_deletes))
    doubt = f"{owner.capitalize()} has no override for {unlisted} now. It may not have had one before."
    if unlisted and not (known.sets or known.deletes):
        return doubt
    return f"Changed {owner}: {describe_applied_config_change(known)}." + (f" {doubt}" if unlisted else "")


def _audited_value(change: AlterConfig, key: str, old: ConfigValue | None) -> Mapping[str, object]:
    is_override = _override(change, old) is not None
    value = None if old is None else "" if old.is_sensitive and is_override else old.value
    shown = None if value is None else mask_secret_config(key, value, change.secret_keys)
    return {"value": shown, "override": is_override}


def _is_settled(change: AlterConfig, key: str, old: ConfigValue | None) -> bool:
    """Return whether writing a key has no effect. An override that equals the inherited value is a change."""
    if key == MIN_ISR and change.erases_elr:
        return False
    if key in change.deletes:  # A single broker does not list all of its overrides.
        return _override(change, old) is None and (old is not None or change.owner.name == ALL_BROKERS)
    if key in change.secret_keys or key.endswith("store.location"):  # The same path reloads a keystore.
        return False
    return _override(change, old) == normalize_config_value(change.sets[key])


def _without_settled(change: AlterConfig) -> AlterConfig:
    sets = {key: value for key, value in change.sets.items() if key not in change.settled_keys}
    return replace(
        change, sets=sets, deletes=tuple(key for key in change.deletes if key not in change.settled_keys)
    )


def _override(change: AlterConfig, value: ConfigValue | None) -> _NormalizedValue:
    """Return the owner's own value, or None if it is inherited. All secrets look the same."""
    if value is None or value.source is not change.owner.own_source:
        return None
    return normalize_config_value(value.value or "")


def _writes_min_isr(change: AlterConfig, current: Mapping[str, ConfigValue]) -> bool:
    """Return whether the controller will write the min ISR of a topic or the cluster.

    It skips a topic's override that stays the same, but never a cluster-wide value. With ELR, it rejects the
    config for a single broker.
    """
    if MIN_ISR not in (*change.sets, *change.deletes):
        return False
    if change.owner.kind is not ConfigResourceType.TOPIC:
        return change.owner == ConfigOwner.all_brokers()
    if (old := current.get(MIN_ISR)) is None:
        return True
    return change.sets.get(MIN_ISR) != (old.value if old.source is ConfigSource.TOPIC else None)


def _configs_as_planned(
    change: AlterConfig, before: Mapping[str, ConfigValue], planned: Sequence[ConfigWarning]
) -> Preconditions:
    """Require that the plan's undo stays right, and that a new plan would warn of no other risk."""
    deletes = any(risk.removes_records for risk in planned)

    def check(now: Mapping[str, ConfigValue]) -> None:
        if deletes and not now:
            raise unreadable_error("the configs", "the broker returned none")
        now = now or before
        owner = change.owner.text
        for key in (*change.sets, *change.deletes):
            target = normalize_config_value(change.sets[key]) if key in change.sets else None
            if _override(change, now.get(key)) not in (target, _override(change, before.get(key))):
                old, new = (_format_old_value(change, configs.get(key)) for configs in (before, now))
                raise outdated_plan_error(f"{key} of {owner} has changed from {old} to {new}")
        # An inherited value or another config, such as cleanup.policy, can make the same change risky.
        if risks := [risk for risk in _find_risks(change, now) if risk not in _find_risks(change, before)]:
            raise outdated_plan_error(f"the configs of {owner} have changed. {risks[0].text.rstrip('.')}")

    read = partial(read_configs, owner=change.owner)
    facts = (
        (Precondition("configs", before, read, check, is_advisory=True, guards_records=deletes),)
        if before
        else ()
    )
    if deletes and change.owner.kind is ConfigResourceType.TOPIC:
        return (still_undisputed(change.owner.name, change.topic_id), *facts)
    return facts


def config_command_args(owners: Sequence[str], change: AlterConfig) -> tuple[str, ...]:
    """Return the `config set` or `config delete` command line for a change.

    `owners` holds the options that select the topics or brokers.
    """
    override = (IGNORE_ELR.option,) if change.ignores_elr else ()
    if not change.sets:
        return ("config", "delete", *owners, *change.deletes, *override)
    deletes = [word for key in change.deletes for word in ("--delete-config", key)]
    sets = {key: with_needed_unit(key, value) for key, value in change.sets.items()}
    return ("config", "set", *owners, *_key_value_pairs(replace(change, sets=sets)), *deletes, *override)


def config_steps(change: AlterConfig) -> list[tuple[str, ConfigStep, str | None]]:
    """Return the (key, operation, value) entries to send in IncrementalAlterConfigs."""
    sets = [(key, ConfigStep.SET, value) for key, value in change.sets.items()]
    return [*sets, *((key, ConfigStep.DELETE, None) for key in change.deletes)]


def config_proof(
    admin: BrokerAdmin, change: AlterConfig, *, is_taken: bool
) -> Proof[dict[str, _NormalizedValue]]:
    """Return a `Proof` that reads the configs back and compares them with the requested values.

    `is_taken` says whether the cluster acknowledged the change.
    """
    expected = {
        **{key: normalize_config_value(value) for key, value in change.sets.items()},
        **dict.fromkeys(change.deletes),
    }
    return Proof(expected, partial(_read_overrides, admin, change, is_accepted=is_taken))


async def _send_request(
    admin: BrokerAdmin, change: AlterConfig, timeout_s: float, *, validate_only: bool
) -> ChangeResult:
    """Send IncrementalAlterConfigs to the affected broker, or else to the controller."""
    owner = change.owner

    async def send(link: Link) -> ChangeResult:
        resource = (owner.kind, owner.name)
        results = await alter_configs(link, {resource: config_steps(change)}, validate_only=validate_only)
        return results[resource]

    if change.controllers is not None:
        return await alter_on_controllers(admin, owner.name, change.controllers, send)
    if owner.kind is ConfigResourceType.BROKER and owner.name != ALL_BROKERS:
        return await admin.client.on_broker(ApiKey.INCREMENTAL_ALTER_CONFIGS, int(owner.name), send)
    return await admin.client.on_controller(send, timeout_s)


async def _read_overrides(
    admin: BrokerAdmin, change: AlterConfig, *, is_accepted: bool
) -> dict[str, _NormalizedValue]:
    """Return the current override for each key in the change, with None for inherited values.

    Brokers only report that a secret is set. It is assumed to have the requested value if the change was
    accepted or the key was not set before.
    """
    current = await read_configs(admin, change.owner)
    overrides = dict[str, _NormalizedValue]()
    for key in (*change.sets, *change.deletes):
        overrides[key] = _override(change, current.get(key))
        if overrides[key] and current[key].is_sensitive and (is_accepted or key in change.new_secrets):
            overrides[key] = normalize_config_value(change.sets.get(key, ""))
    return overrides


def _check_keys_are_writable(change: AlterConfig, current: Mapping[str, ConfigValue] | None) -> None:
    """Raise RequestError if a key is read-only or is not a valid topic or group config."""
    if not current:
        return
    for key in (*change.sets, *change.deletes):
        value = current.get(key)
        if value is None and change.owner.kind is not ConfigResourceType.BROKER:
            raise _invalid_config_error(change, f"{key} is not a {change.owner.subject.kind.value} config")
        if value is not None and value.is_read_only and not _is_dynamic(value):
            raise _invalid_config_error(
                change, f"{key} is read-only. Set it in the broker's properties file and restart the broker"
            )


def _is_dynamic(value: ConfigValue) -> bool:
    """Return whether a broker config can be changed at runtime, even if it is reported as read-only.

    Brokers before 4.4 report the throttle rates as read-only, although they accept changes at any time.
    """
    return value.source in (ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT) or value.name in RATE_CONFIGS


def _invalid_config_error(change: AlterConfig, reason: str) -> RequestError:
    """Return an INVALID_CONFIG error with the given reason."""
    return kafka_error(ErrorCode.INVALID_CONFIG, f"{change.owner.subject_text} not changed: {reason}.")


def alter_config_error(change: AlterConfig, result: ChangeResult) -> RequestError:
    """Convert a failed IncrementalAlterConfigs result into a RequestError."""
    prefix = f"{change.owner.subject_text} not changed"
    message = (
        f"{prefix}: the value is invalid{broker_message_suffix(result)}"
        if result.code == ErrorCode.INVALID_CONFIG
        else None
    )
    owner = change.owner
    kind = SubjectKind.CLUSTER if owner.kind is ConfigResourceType.BROKER else owner.subject.kind
    needs = ResourcePermission(AclOperation.ALTER_CONFIGS, kind, owner.name)
    return refusal_error(result, prefix, message, needs=needs.text)


def _diff_lines(
    change: AlterConfig, current: Mapping[str, ConfigValue], inherited: Mapping[str, ConfigValue]
) -> Iterator[str]:
    """Yield an "old → new" plan line for each changed key."""
    for key, value in _redacted_values(change).items():
        yield f"{key}   {_format_old_value(change, current.get(key))} → {humanize_config_value(key, value)}"
    unknown = "each broker's own value" if change.owner.name == ALL_BROKERS else "inherited value (unknown)"
    for key in change.deletes:
        new = format_config_with_source(inherited[key]) if key in inherited else unknown
        yield f"{key}   {_format_old_value(change, current.get(key))} → {new}"


def _format_old_value(change: AlterConfig, value: ConfigValue | None) -> str:
    """Format a config's current value for the plan.

    Without a cluster-wide default, each broker may have a different value, so none is shown.
    """
    if change.owner.name == ALL_BROKERS and _override(change, value) is None:
        return "no cluster-wide default"
    return format_config_with_source(value)


def _find_risks(change: AlterConfig, current: Mapping[str, ConfigValue]) -> list[ConfigWarning]:
    """Return the risks of the configs that will change."""
    own_source = change.owner.own_source
    # Without a cluster-wide default, each broker may have a different value.
    values = {
        key: value.value
        for key, value in current.items()
        if change.owner.name != ALL_BROKERS or value.source is own_source
    }
    deleted = {key: BUILT_IN_DEFAULTS.get(key) for key in removed_keys(change.owner, change.deletes, current)}
    return config_warnings(values, {**change.sets, **deleted})


def _real_risks(change: AlterConfig, state: ConfigState) -> list[ConfigWarning]:
    """Return the risks, without those that the brokers' own values show to be harmless."""
    unknown = unknown_keys(state, state.new_values)
    risks = [risk for risk in _find_risks(change, state.current or {}) if risk.key not in unknown]
    if change.owner.kind is ConfigResourceType.BROKER:
        risks = [risk for risk in risks if not is_topic_only_config(risk.key)]
    if change.owner == ConfigOwner.all_brokers():
        return [risk for risk in risks if _affects_a_broker(risk.key, change, state)]
    return [risk for risk in risks if not _is_harmless_revert(risk.key, state)]


def _affects_a_broker(key: str, change: AlterConfig, state: ConfigState) -> bool:
    """Return False if every broker's own value shows that a new cluster-wide default is harmless."""
    new = {key: change.sets.get(key)}
    defaults = [effective_values(configs or {}) for configs in state.brokers.values()]
    return not defaults or any(config_warnings(each, new) for each in defaults)


def _is_harmless_revert(key: str, state: ConfigState) -> bool:
    """Return whether a deleted override is known to revert to a harmless value, such as a longer retention."""
    if key not in state.inherited:
        return False
    candidates = [state.inherited]
    if state.topic is not None and key in PARENTS:  # Each broker can have its own default.
        if state.unread_brokers:
            return False
        candidates += [{**state.inherited, **topic_defaults(one or {})} for one in state.brokers.values()]
    before = {name: config.value for name, config in (state.current or {}).items()}

    def is_risky(parents: Mapping[str, ConfigValue]) -> bool:
        reverts = {name: parents[name].value if name in parents else None for name in state.reverts}
        return any(risk.key == key for risk in config_warnings(before, {**state.sets, **reverts}))

    return not any(map(is_risky, candidates))


def _undo_removes_records(change: AlterConfig, current: Mapping[str, ConfigValue]) -> bool:
    """Return whether going back to the current values can remove records that the new ones would keep."""
    before = {key: value.value for key, value in current.items()}
    after = {**change.sets, **dict.fromkeys(change.deletes)}
    restored = {key: before[key] for key in after if key in before}
    return any(risk.removes_records for risk in config_warnings(before | after, restored))


def _undo_text(change: AlterConfig, current: Mapping[str, ConfigValue] | None) -> str:
    """Describe how to restore the current values, as far as they are known. Secret values never are."""
    if current is None:
        return "unknown, because the current configs cannot be read."
    own_source = change.owner.own_source
    steps = []
    for key in (*change.sets, *change.deletes):
        value = current.get(key)
        if value is None or value.source is not own_source:
            steps.append(f"reset {key}")
        elif value.value is not None:
            steps.append(f"set {key}={value.value}")
        else:
            steps.append(f"set {key} back to its previous value (secret, not shown)")
    return "; ".join(steps) + "."


def _inverse_change(change: AlterConfig, current: Mapping[str, ConfigValue] | None) -> AlterConfig | None:
    """Return the change that restores the current values, or None if any of them is unknown."""
    if current is None:
        return None
    keys = (*change.sets, *change.deletes)
    overrides = {
        key: current[key].value
        for key in keys
        if key in current and current[key].source is change.owner.own_source
    }
    sets = {key: Meant(value) for key, value in overrides.items() if value is not None}
    if len(sets) < len(overrides):
        return None
    return AlterConfig(change.owner, sets, tuple(key for key in keys if key not in overrides))


def describe_config_change(change: AlterConfig) -> str:
    """Summarize a change as `key=value, other deleted`, with secrets hidden."""
    return ", ".join((*_key_value_pairs(change), *(f"{key} deleted" for key in change.deletes)))


def describe_applied_config_change(change: AlterConfig) -> str:
    """Summarize a change with human-readable durations, such as `retention.ms=5d`."""
    return describe_config_change(
        replace(change, sets={key: humanize_config_value(key, value) for key, value in change.sets.items()})
    )


def _key_value_pairs(change: AlterConfig) -> list[str]:
    """Return the new values as `key=value` strings, with secrets hidden."""
    return [f"{key}={value}" for key, value in _redacted_values(change).items()]


def _redacted_values(change: AlterConfig) -> dict[str, str]:
    """Return the new values by key, with secrets hidden."""
    return {key: mask_secret_config(key, value, change.secret_keys) for key, value in change.sets.items()}
