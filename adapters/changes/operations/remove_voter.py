"""Removes a voter from a dynamic quorum, unless the remaining voters would have no live majority."""

from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import PROMPTED_YES, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.operations.add_voter import add_voter_args
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, optional_reads_timeout
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.quorum.voter_operation import (
    CONTROLLER_FIELD,
    VoterChange,
    VoterOperation,
    parse_directory_id,
)
from ktui.adapters.changes.quorum.voter_set import QuorumState, comparison_lines, format_ids
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.raft_voters import remove_raft_voter
from ktui.adapters.cluster.model import QuorumReplica
from ktui.adapters.cluster.problems.quorum_replicas import replaced_voters, replacement_of
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.formats import plural
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.polling.configured_controllers import BOOTSTRAP, VOTERS, configured_controllers
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S
from ktui.frozen import frozen

_AUTO_JOIN: Final = "controller.quorum.auto.join.enable"


@frozen
class RemoveVoter(VoterChange):
    """A request to remove a voter."""

    next_step: str = ""
    """The advice for after the removal, which planning fills in."""


class RemoveVoterOperation(VoterOperation[RemoveVoter]):
    """The operation that removes a voter."""

    name = "remove-voter"
    change = RemoveVoter
    _confirmation = PROMPTED_YES
    documented_changes = (
        DocumentedChange(
            "remove a voter (KRaft)",
            "quorum remove",
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
        ),
    )
    fields = (
        CONTROLLER_FIELD,
        Field(
            "directory_id",
            "Directory ID",
            "Remove the voter only if it has this directory ID.",
            option="--directory-id",
            metavar="ID",
            read=parse_directory_id,
        ),
    )
    done = "removed"
    leaves_voter = False

    def command_args(self, change: RemoveVoter) -> tuple[str, ...]:
        directory = () if change.directory_id is None else ("--directory-id", change.directory_id)
        return ("quorum", "remove", str(change.controller), *directory, "--execute")

    def kafka_command_args(self, change: RemoveVoter) -> tuple[str, ...]:
        voter = (
            "--controller-id",
            str(change.controller),
            "--controller-directory-id",
            str(change.directory_id),
        )
        return ("kafka-metadata-quorum.sh", "remove-controller", *voter)

    async def plan(self, context: PlanContext, change: RemoveVoter) -> PlanDraft:
        state = await self._read_state(context, change)
        node = change.controller
        voter = self._voter(state, change)
        before = state.voter_set
        after = state.voter_set.without(node)
        change = RemoveVoter(
            node, voter.directory_id, tuple(state.listeners.get(node, {}).items()), before, after
        )
        if replacement_of(state.quorum, voter) is None:
            undo = format_ktui_command(add_voter_args(change), context.target)
            next_step = ""
        else:
            add = format_ktui_command(("quorum", "add", str(node), "--execute"), context.target)
            undo = "The old disk cannot vote again."
            next_step = f"To make its new disk a voter, run: {add}"
        remaining = {address for other in after.live for address in state.listeners.get(other, {}).values()}
        draft = PlanDraft(
            replace(change, next_step=next_step, state=state),
            request=f"RemoveRaftVoter: {node}",
            undo=undo,
            facts=(
                f"controller {node}   voter → not a voter",
                f"directory ID         {voter.directory_id}",
                *comparison_lines(before, after),
            ),
            warnings=(
                *await _auto_join_warnings(context, state, node),
                *_quorum_warnings(state, node),
                *await _broker_warnings(context, remaining),
            ),
        )
        return await self.checked(context, draft)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: RemoveVoter) -> ChangeEvidence:
        assert change.directory_id is not None
        send = partial(
            remove_raft_voter,
            cluster_id=plan.cluster_id,
            voter=change.controller,
            directory_id=change.directory_id,
        )
        context.report_sent(plan)
        sending = context.admin.client.on_controller(send, context.timeout_s)
        done = f"Removed controller {change.controller} from the voters."
        evidence = await self._send(context, change, sending, done)
        return (
            replace(evidence, notes=(change.next_step,))
            if evidence.is_confirmed and change.next_step
            else evidence
        )

    def _objection(self, state: QuorumState, change: RemoveVoter) -> str | None:
        after = state.voter_set.without(self._voter(state, change).id)
        if not after.voters:
            return "it is the only voter. Add another voter first"
        if after.tolerated_failures >= 0:
            return None
        missing = after.voters - after.live
        replaced = missing & {voter.id for voter in replaced_voters(state.quorum)}
        advice = (
            f"replace {plural(len(replaced), 'voter')} {format_ids(replaced)}, "
            f"as `{suggest('quorum', 'describe')}` shows"
            if replaced
            else f"start or remove {plural(len(missing), 'controller')} {format_ids(missing)}"
        )
        return (
            f"the quorum would lose its majority, with {len(after.live)} of {len(after.voters)} voters caught up. "
            f"First {advice}"
        )

    def _voter(self, state: QuorumState, change: RemoveVoter) -> QuorumReplica:
        """Return the voter to remove. Raises RequestError if there is none."""
        voter = next((each for each in state.quorum.voters if each.id == change.controller), None)
        if voter is None:
            reason = f"it is not a voter. The voters are {format_ids(state.voter_set.voters)}"
        elif change.directory_id not in (None, voter.directory_id):
            reason = f"the voter's directory ID is {voter.directory_id}, not {change.directory_id}"
        else:
            return voter
        raise self._error(change, ErrorCode.VOTER_NOT_FOUND, reason)


def _quorum_warnings(state: QuorumState, node: int) -> Iterator[str]:
    """Warn about removing the leader, and about a quorum that has no voter to spare afterwards."""
    if node == state.quorum.leader_id:
        yield f"Controller {node} is the leader. Metadata changes will pause until the other voters elect a new one."
    if state.voter_set.without(node).tolerated_failures == 0:
        yield "Afterwards, the quorum will lose its majority if one more voter fails."


async def _auto_join_warnings(context: PlanContext, state: QuorumState, node: int) -> list[str]:
    """Warn if the controller is running and is known to add itself to the voters (Kafka 4.2 or later)."""
    address = next(iter(state.listeners.get(node, {}).values()), None)
    if node not in state.voter_set.live or address is None:
        return []
    describe = partial(describe_broker_configs, broker_id=node, keys=(_AUTO_JOIN,))
    reading = (
        context.admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, node, describe)
        if node in context.identity.brokers
        else context.admin.controller_client.on_broker(ApiKey.DESCRIBE_CONFIGS, address, describe)
    )
    with optional_reads_timeout(QUICK_TIMEOUT_S):
        configs = await best_effort(reading)
    if configs is UNKNOWN or _AUTO_JOIN not in configs or configs[_AUTO_JOIN].value != "true":
        return []
    return [f"Controller {node} will rejoin the voters, because it has {_AUTO_JOIN}=true. Stop it first."]


async def _broker_warnings(context: PlanContext, remaining: Collection[Address]) -> list[str]:
    """Warn about the brokers whose config names none of the remaining live voters, or could not be read."""
    brokers = sorted(context.identity.brokers)

    async def knows_a_voter(broker: int) -> bool:
        describe = partial(describe_broker_configs, broker_id=broker, keys=(VOTERS, BOOTSTRAP))
        known = configured_controllers(
            await context.admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, describe)
        )
        return any(address in remaining for address in known.others or known.by_id.values())

    with optional_reads_timeout(QUICK_TIMEOUT_S):
        results = await best_effort_each(knows_a_voter, brokers)
    templates = {
        False: "{config} of {brokers} names none of the remaining caught-up voters. Update it first: a broker that "
        "cannot find the leader is fenced.",
        UNKNOWN: "ktui could not check that {config} of {brokers} names a remaining voter. That requires a response, "
        "and DescribeConfigs on Cluster.",
    }
    return [
        template.format(config=BOOTSTRAP, brokers=f"{plural(len(found), 'broker')} {format_ids(found)}")
        for outcome, template in templates.items()
        if (found := [broker for broker, result in zip(brokers, results, strict=True) if result is outcome])
    ]
