"""Finalizes an upgrade by raising the feature levels to a release's defaults.

The controller only checks that every node supports the levels. The upgrade rules also check what they would change.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    Confirmation,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION, BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.changes.shell import format_kafka_command, format_ktui_command
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.api_versions import api_versions
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.update_features import update_features
from ktui.adapters.common.errors import ConfigError, NothingToDoError
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.upgrades.facts import UpgradeFacts
from ktui.adapters.upgrades.findings import FindingSeverity, FormatCommand
from ktui.adapters.upgrades.levels import (
    ELR_VERSION,
    NEWEST,
    FeatureUpdate,
    is_reversible,
    level_text,
    parse_release,
    pending_updates,
)
from ktui.adapters.upgrades.nodes import NodeReader
from ktui.adapters.upgrades.report import build_report
from ktui.adapters.upgrades.route import Step, instruction, remaining_steps
from ktui.frozen import frozen

_PERMISSION: Final = "Alter on Cluster"
_VERIFIED_BY_KAFKA: Final = frozenset({"migration-unconfirmed", "upgrade-unconfirmed"})
"""The findings that the controller settles when it validates the change."""


@frozen
class FinalizeUpgrade(Change):
    """A request to raise the cluster's feature levels to those of a release."""

    release_version: str
    updates: tuple[FeatureUpdate, ...] = ()
    """The levels to raise, which planning fills in."""
    brokers: tuple[str, ...] = ()
    """The names of the brokers that responded during planning."""
    blockers: Sequence[str] = ()


class FinalizeUpgradeOperation(Operation[FinalizeUpgrade]):
    """The operation that finalizes the feature levels of a release."""

    name = "finalize-upgrade"
    change = FinalizeUpgrade
    documented_changes = (
        DocumentedChange(
            "finalize an upgrade (KRaft)",
            "upgrade finalize",
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
            PermissionTemplate(AclOperation.DESCRIBE_CONFIGS, SubjectKind.CLUSTER),
        ),
    )
    fields = (
        Field(
            "release_version",
            "Release",
            f"The release whose feature levels to finalize, e.g. {NEWEST}.",
            option="--release-version",
            metavar="VERSION",
            is_needed=True,
        ),
    )
    confirm_option = ("VERSION", "Confirm without a prompt by repeating the release version.")
    done = "finalized"
    reads_snapshot = True

    def check(self, change: FinalizeUpgrade) -> None:
        """Raise ConfigError unless ktui knows the release's feature levels."""
        if (release := parse_release(change.release_version)) > NEWEST:
            raise ConfigError(
                f"Kafka {release} is newer than this version of ktui knows (up to {NEWEST}). Update ktui, or use "
                "kafka-features.sh."
            )

    def subject(self, change: FinalizeUpgrade) -> ChangeSubject:
        return ChangeSubject(SubjectKind.CLUSTER)

    def not_done_text(self, change: FinalizeUpgrade) -> str:
        return f"Kafka {change.release_version} was not finalized"

    def confirmation(self, change: FinalizeUpgrade) -> Confirmation:
        return Confirmation.name(change.release_version)

    def command_args(self, change: FinalizeUpgrade) -> tuple[str, ...]:
        version = change.release_version
        return ("upgrade", "finalize", "--release-version", version, "--execute", "--confirm", version)

    def kafka_command_args(self, change: FinalizeUpgrade) -> tuple[str, ...]:
        return _features_command("upgrade", {update.feature: update.after for update in change.updates})

    async def plan(self, context: PlanContext, change: FinalizeUpgrade) -> PlanDraft:
        """List the level changes and the blockers. If there is no blocker, the controller validates the change."""
        admin = context.admin
        target = context.target
        reader = NodeReader(admin.client, admin.controller_client, target.bootstrap_controllers)
        facts = replace(await reader.read(), snapshot=context.snapshot)
        release = parse_release(change.release_version)
        updates = pending_updates(facts.finalized, release)
        if not updates and Step.FINALIZE_MIGRATION not in remaining_steps(facts, release):
            message = f"Nothing to change: the feature levels of Kafka {change.release_version} are already finalized."
            raise NothingToDoError(message)
        change = replace(change, updates=updates, brokers=tuple(broker.name for broker in facts.brokers))
        blockers, warnings = _objections(facts, change, partial(format_ktui_command, target=target))
        if not blockers:
            self._raise_if_refused(change, await _send(admin, change, target.timeout_s, validate_only=True))
        undo = _undo_text(change, partial(format_kafka_command, target=target))
        draft = PlanDraft(
            replace(change, blockers=tuple(blockers)),
            request=f"UpdateFeatures: {', '.join(f'{name}={level}' for name, _, level in updates)}",
            undo=undo,
            facts=tuple(
                f"{name}   {level_text(name, old)} → {level_text(name, new)}" for name, old, new in updates
            ),
            warnings=(*warnings, undo),
        )
        return await self.checked(context, draft)

    def parameters(self, plan: ChangePlan, change: FinalizeUpgrade) -> Mapping[str, object]:
        features = {name: {"from": before, "to": after} for name, before, after in change.updates}
        return {"release_version": change.release_version, "features": features}

    def preconditions(self, change: FinalizeUpgrade) -> Preconditions:
        async def read(admin: BrokerAdmin) -> Sequence[str]:
            facts = await NodeReader(admin.client, admin.controller_client).read()
            blockers, _ = _objections(facts, change, lambda arguments: suggest(*arguments))
            # Before Kafka 4.0, a broker that goes down simply disappears from the list.
            down = sorted(set(change.brokers) - {broker.name for broker in facts.brokers})
            blockers += [f"{name} has gone down since planning." for name in down]
            return [f"{self.not_done_text(change)}: {blocker}" for blocker in blockers]

        refuse = partial(GuardRefusal, GuardName.UPGRADE_BLOCKER)
        yield Precondition("blockers", change.blockers, read, lambda found: ((), tuple(map(refuse, found))))

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: FinalizeUpgrade) -> ChangeEvidence:
        context.report_sent(plan)
        result, lost = await context.await_result(
            _send(context.admin, change, context.timeout_s, validate_only=False)
        )
        if result is not None:
            self._raise_if_refused(change, result)

        async def read_levels() -> Mapping[str, int | None]:
            versions = await context.admin.client.on_any_broker(ApiKey.API_VERSIONS, api_versions)
            return {
                update.feature: versions.finalized_features.get(update.feature) for update in change.updates
            }

        expected: Mapping[str, int | None] = {update.feature: update.after for update in change.updates}
        return ChangeEvidence(
            lost,
            await context.wait_for_proof(Proof(expected, read_levels)),
            done=f"Finalized the feature levels of Kafka {change.release_version}.",
            unknown=f"It is unknown whether Kafka {change.release_version} was finalized.",
        )

    def _raise_if_refused(self, change: FinalizeUpgrade, result: ChangeResult) -> None:
        if result.code:
            raise refusal_error(result, self.not_done_text(change), needs=_PERMISSION)


def _objections(
    facts: UpgradeFacts, change: FinalizeUpgrade, format_command: FormatCommand
) -> tuple[list[str], list[str]]:
    """Return the reasons not to finalize, which include the checks that could not run, and the warnings."""
    release = parse_release(change.release_version)
    steps = remaining_steps(facts, release)
    if steps and steps[0] is not Step.FINALIZE_FEATURES:
        return [" ".join(_earlier_step_messages(facts, steps[0], change))], []
    blockers = []
    warnings = []
    for finding in build_report(facts, release, format_command).findings:
        if finding.id in _VERIFIED_BY_KAFKA:
            continue
        text = f"{finding.summary} Fix: {finding.fix}"
        if finding.severity in (FindingSeverity.WARNING, FindingSeverity.MANUAL):
            warnings.append(text)
        else:
            blockers.append(text)
    return blockers, warnings


def _earlier_step_messages(facts: UpgradeFacts, step: Step, change: FinalizeUpgrade) -> Iterator[str]:
    """Explain which step must come before finalizing."""
    release = parse_release(change.release_version)
    if step is Step.UPGRADE_NODES:
        outdated = (
            f"{node.name} runs Kafka {node.release_text}" for node in facts.nodes if node.release < release
        )
        yield f"{', '.join(outdated)}."
        yield f"{instruction(step, release)} first."
    else:
        check = suggest("upgrade", "check")
        yield f"the migration from ZooKeeper is not finalized. Run `{check}` for the next step."


def _undo_text(change: FinalizeUpgrade, format_command: Callable[[tuple[str, ...]], str]) -> str:
    """Say whether the change can be undone, and how."""
    if not change.updates:
        return "This command does not finalize a migration from ZooKeeper. That step cannot be undone."
    if not is_reversible(change.updates):
        return (
            "This cannot be undone: the metadata format changes, so Kafka refuses a downgrade, and older releases no "
            "longer start."
        )
    command = _features_command("downgrade", {update.feature: update.before for update in change.updates})
    enables_elr = any(update.feature == ELR_VERSION for update in change.updates)
    exception = ", except for the change to min.insync.replicas," if enables_elr else ""
    return f"This can be undone{exception} with: {format_command(command)}"


def _features_command(action: str, levels: Mapping[str, int]) -> tuple[str, ...]:
    options = (word for feature, level in levels.items() for word in ("--feature", f"{feature}={level}"))
    return ("kafka-features.sh", action, *options)


async def _send(
    admin: BrokerAdmin, change: FinalizeUpgrade, timeout_s: float, *, validate_only: bool
) -> ChangeResult:
    levels = {update.feature: update.after for update in change.updates}
    send = partial(
        update_features,
        levels=levels,
        validate_only=validate_only,
        timeout_s=timeout_s * SERVER_TIMEOUT_FRACTION,
    )
    return await admin.client.on_controller(send, timeout_s)
