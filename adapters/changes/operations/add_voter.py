"""Makes a controller that observes the metadata log a voter of a dynamic quorum."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial

from ktui.adapters.changes.change import YES, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.quorum.listeners import format_listeners, look_up_listeners, parse_listener
from ktui.adapters.changes.quorum.voter_operation import (
    CONTROLLER_FIELD,
    VoterChange,
    VoterOperation,
    parse_directory_id,
)
from ktui.adapters.changes.quorum.voter_set import QuorumState, VoterSet, comparison_lines, format_ids
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.raft_voters import add_raft_voter
from ktui.adapters.cluster.model import QuorumReplica
from ktui.adapters.cluster.problems.quorum_lag import is_caught_up
from ktui.adapters.cluster.problems.quorum_replicas import replacement_of, replicas_of
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.common.formats import plural
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.suggestions import suggest
from ktui.frozen import frozen


@frozen
class AddVoter(VoterChange):
    """A request to make an observer a voter."""


class AddVoterOperation(VoterOperation[AddVoter]):
    """The operation that adds a caught-up controller to the voters."""

    name = "add-voter"
    change = AddVoter
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "add a voter (KRaft)", "quorum add", PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER)
        ),
    )
    fields = (
        CONTROLLER_FIELD,
        Field(
            "directory_id",
            "Directory ID",
            "The observer's directory ID.  [default: that of its current disk]",
            option="--directory-id",
            metavar="ID",
            read=parse_directory_id,
            hint="Leave empty for the observer's current disk.",
        ),
        Field(
            "listeners",
            "Listener",
            "The controller's listener (repeatable).  [default: the one that it registered]",
            option="--listener",
            metavar="NAME://HOST:PORT",
            read=parse_listener,
            is_many=True,
            hint="NAME://HOST:PORT. Leave empty to look it up.",
        ),
    )
    done = "added"
    leaves_voter = True

    def command_args(self, change: AddVoter) -> tuple[str, ...]:
        return (*add_voter_args(change), "--execute")

    async def plan(self, context: PlanContext, change: AddVoter) -> PlanDraft:
        state = await self._read_state(context, change)
        node = change.controller
        change = replace(change, directory_id=self._observer(state, change).directory_id)
        known = await look_up_listeners(
            context.admin,
            node,
            state.listeners.get(state.quorum.leader_id, {}),
            is_broker=node in context.identity.brokers,
        )
        change = replace(change, listeners=tuple(self._choose_listeners(state, change, known).items()))
        before = state.voter_set
        after = state.voter_set.with_voter(node)
        draft = PlanDraft(
            replace(change, before=before, after=after, state=state),
            request=f"AddRaftVoter: {node}",
            undo=format_ktui_command(("quorum", "remove", str(node)), context.target),
            facts=(
                f"controller {node}   observer → voter",
                f"directory ID         {change.directory_id}",
                f"listener             {', '.join(format_listeners(change.listeners))}",
                *comparison_lines(before, after),
            ),
            warnings=tuple(_warnings(change, known, after)),
        )
        return await self.checked(context, draft)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: AddVoter) -> ChangeEvidence:
        assert change.directory_id is not None
        send = partial(
            add_raft_voter,
            cluster_id=plan.cluster_id,
            voter=change.controller,
            directory_id=change.directory_id,
            listeners=dict(change.listeners),
            timeout_s=context.timeout_s * SERVER_TIMEOUT_FRACTION,
        )
        context.report_sent(plan)
        sending = context.admin.client.on_controller(send, context.timeout_s)
        return await self._send(
            context, change, sending, f"Added controller {change.controller} to the voters."
        )

    def _objection(self, state: QuorumState, change: AddVoter) -> str | None:
        observer = self._observer(state, change)
        if state.voter_set.tolerated_failures < 0:
            missing = state.voter_set.voters - state.voter_set.live
            return f"the quorum has no majority. First start {plural(len(missing), 'controller')} {format_ids(missing)}"
        if (newer := replacement_of(state.quorum, observer)) is not None:
            return (
                f"{observer.directory_id} is its previous disk. Its directory ID is now {newer.directory_id}"
            )
        if not is_caught_up(observer):
            return "it has not caught up with the metadata log. Check that it is running, and try again"
        return None

    def _observer(self, state: QuorumState, change: AddVoter) -> QuorumReplica:
        """Return the observer to add. Raises RequestError if there is none, or if its ID already votes."""
        node = change.controller
        replicas = replicas_of(state.quorum, change.controller)
        chosen = next((each for each in replicas if change.directory_id in (None, each.directory_id)), None)
        if chosen in state.quorum.voters:
            raise NothingToDoError(f"Nothing to change: controller {node} is already a voter.")
        if chosen is None or chosen.directory_id is None:
            reason = (
                f"its directory ID is {replicas[0].directory_id or 'unknown'}, not {change.directory_id}"
                if replicas and change.directory_id
                else "it is not an observer of the quorum. Format it with --no-initial-controllers and start it first"
            )
            raise self._error(change, ErrorCode.INVALID_REQUEST, reason)
        if voter := next((each for each in state.quorum.voters if each.id == node), None):
            # The observer can also be the node's previous disk. The voter is then healthy, and must stay.
            remove = suggest(
                "quorum", "remove", str(node), "--directory-id", str(voter.directory_id), "--execute"
            )
            reason = (
                f"its previous disk is still listed as a voter. First run `{remove}`"
                if replacement_of(state.quorum, voter) == chosen
                else f"it is already a voter, with directory ID {voter.directory_id}"
            )
            raise self._error(change, ErrorCode.DUPLICATE_VOTER, reason)
        return chosen

    def _choose_listeners(
        self, state: QuorumState, change: AddVoter, known: Mapping[str, Address] | None
    ) -> Mapping[str, Address]:
        """Return the given listeners, or else the known ones. Raises RequestError if they cannot be right."""
        listeners = dict(change.listeners) or known or {}
        names = [*state.listeners.get(state.quorum.leader_id, {})] or ["NAME"]
        owners = {address: voter for voter, own in state.listeners.items() for address in own.values()}
        if known is not None and not known:
            reason = "it is not registered as a controller. Its process.roles must include controller"
        elif not listeners:
            reason = (
                f"ktui could not read its address from the cluster. Specify --listener {names[0]}://HOST:PORT"
            )
        elif listeners.keys().isdisjoint(names):
            reason = f"the voters use the listener {names[0]}. Specify --listener {names[0]}://HOST:PORT"
        elif taken := next((address for address in listeners.values() if address in owners), None):
            reason = f"{taken} is the address of voter {owners[taken]}"
        else:
            return listeners
        raise self._error(change, ErrorCode.INVALID_REQUEST, reason)


def add_voter_args(change: VoterChange) -> tuple[str, ...]:
    """Return the arguments of the command that plans to add this voter."""
    directory = () if change.directory_id is None else ("--directory-id", change.directory_id)
    listeners = (word for text in format_listeners(change.listeners) for word in ("--listener", text))
    return ("quorum", "add", str(change.controller), *directory, *listeners)


def _warnings(change: AddVoter, known: Mapping[str, Address] | None, after: VoterSet) -> Iterator[str]:
    """Warn about listeners that the cluster does not confirm, and about an even number of voters."""
    if known is None:
        yield f"ktui could not confirm that node {change.controller} is a controller with this listener."
    elif dict(change.listeners) != known:
        yield f"Controller {change.controller} itself reports {', '.join(format_listeners(known.items()))}."
    if (count := len(after.voters)) % 2 == 0:
        yield f"{count} voters tolerate no more failures than {count - 1}. Use an odd number of voters."
