"""The base class of the operations that change the voters of a dynamic quorum."""

import re
from abc import abstractmethod
from collections.abc import Awaitable, Mapping
from typing import ClassVar, Final

from ktui.adapters.changes.change import Change, ChangeSubject, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.preconditions import Objections, Precondition, Preconditions
from ktui.adapters.changes.quorum.listeners import Listener, format_listeners
from ktui.adapters.changes.quorum.voter_set import QuorumState, VoterSet, confirm_live_voters, read_quorum
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.model import Mode, Quorum
from ktui.adapters.cluster.problems.quorum_replicas import is_dynamic, replicas_of
from ktui.adapters.common.errors import NoResponseError, RequestError
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext, parse_whole_number
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.suggestions import STATUS, suggest
from ktui.frozen import frozen

STATIC_QUORUM: Final = (
    "the quorum is static, so controller.quorum.voters fixes its voters. Changing them requires a dynamic quorum "
    "(kraft.version=1, Kafka 3.9 or later). Kafka 4.1 or later can convert it: run `kafka-features.sh upgrade "
    "--feature kraft.version=1`, then replace that config with controller.quorum.bootstrap.servers on every node"
)
CONTROLLER_FIELD: Final = Field(
    "controller", "Controller ID", metavar="ID", read=parse_whole_number, is_needed=True
)
_DIRECTORY_ID: Final = re.compile(r"[A-Za-z0-9_-]{22}")
_MAY_FOLLOW_SUCCESS: Final = (
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.DUPLICATE_VOTER,
    ErrorCode.VOTER_NOT_FOUND,
)
"""The errors that a change can get although it was applied, if the leader changes or a broker forwards it twice."""


@frozen
class VoterChange(Change):
    """A request to change one voter. Planning fills in whatever is missing."""

    controller: int
    directory_id: str | None = None
    listeners: tuple[Listener, ...] = ()
    before: VoterSet | None = None
    after: VoterSet | None = None
    state: QuorumState | Unknown = UNKNOWN


def parse_directory_id(text: str, now: FieldTimeContext) -> str:
    """Return the text. Raises ValueError unless it has the form of a directory ID."""
    del now
    if not _DIRECTORY_ID.fullmatch(text):
        raise ValueError("expected the 22 characters that `ktui quorum describe` shows")
    return text


class VoterOperation[V: VoterChange](Operation[V]):
    """An operation that adds or removes one voter."""

    leaves_voter: ClassVar[bool]
    """Whether the controller is a voter afterwards."""

    def subject(self, change: V) -> ChangeSubject:
        return ChangeSubject(SubjectKind.CONTROLLER, (str(change.controller),))

    def parameters(self, plan: ChangePlan, change: V) -> Mapping[str, object]:
        voters = None if change.before is None else sorted(change.before.voters)
        listeners = format_listeners(change.listeners)
        return {"directory_id": change.directory_id, "listeners": listeners, "voters_before": voters}

    def preconditions(self, change: V) -> Preconditions:
        async def read(admin: BrokerAdmin) -> QuorumState:
            return await confirm_live_voters(admin, await read_quorum(admin))

        def check(state: QuorumState) -> Objections:
            if change.before is not None and state.voter_set.voters != change.before.voters:
                raise outdated_plan_error("the voters have changed")
            objection = self._objection(state, change)
            return (), (
                GuardRefusal(GuardName.QUORUM, self._failure(change, objection)),
            ) if objection else ()

        yield Precondition("quorum", change.state, read, check)

    @abstractmethod
    def _objection(self, state: QuorumState, change: V) -> str | None:
        """Return why the change would endanger the quorum, or None. Raises RequestError if it is impossible."""

    async def _read_state(self, context: PlanContext, change: V) -> QuorumState:
        """Read the quorum for a plan. Raises RequestError unless it is a dynamic KRaft quorum."""
        if context.identity.mode is Mode.ZOOKEEPER:
            raise self._error(
                change, ErrorCode.UNSUPPORTED_VERSION, "a ZooKeeper cluster has no KRaft quorum"
            )
        try:
            response = await read_quorum(context.admin)
        except NoResponseError as error:
            # A broker holds DescribeQuorum while there is no leader to forward it to.
            reason = f"{error}. The quorum may have no leader, which a change of voters needs. Run `{STATUS}`"
            raise NoResponseError(self._failure(change, reason)).with_cause(error.cause) from error
        if not is_dynamic(response.quorum):
            raise self._error(change, ErrorCode.UNSUPPORTED_VERSION, STATIC_QUORUM)
        return await confirm_live_voters(context.admin, response)

    def _failure(self, change: V, reason: str) -> str:
        return f"{self.not_done_text(change).capitalize()}: {reason}."

    def _error(self, change: V, code: ErrorCode, reason: str) -> RequestError:
        return kafka_error(code, self._failure(change, reason))

    async def _send(
        self, context: ApplyContext, change: V, sending: Awaitable[ChangeResult], done: str
    ) -> ChangeEvidence:
        """Await the request, and poll until the leader reports the new voters."""
        reasons: list[str] = []

        async def keep_reason() -> ChangeResult:
            """Keep the leader's message, because it also reports an unreachable listener as a timeout."""
            result = await sending
            reasons.extend([f"The leader responded: {result.reason}."] if result.code else ())
            return result

        result, lost = await context.await_result(keep_reason())
        progress = _VoterProgress(context.admin, change, self.leaves_voter)
        is_acknowledged = result is not None and not result.code
        proof = Proof(True, progress.is_listed if is_acknowledged else progress.is_committed)
        may_be_applied = result is None or result.code in (0, *_MAY_FOLLOW_SUCCESS)
        is_seen = may_be_applied and await context.wait_for_proof(proof)
        if result is not None and result.code and not is_seen:
            if not progress.was_listed:
                raise refusal_error(result, self.not_done_text(change).capitalize(), needs="Alter on Cluster")
            lost = "The leader has not committed the new voters."
        describe = suggest("quorum", "describe")
        unknown = f"It is unknown whether controller {change.controller} was {self.done}. Run `{describe}`."
        return ChangeEvidence(lost, is_seen, done=done, unknown=" ".join((*reasons, unknown)))


class _VoterProgress:
    """Follows one change of the voters.

    A leader lists the new voters as soon as it has appended them to its log. Until a majority has stored them, the
    next leader can discard them.
    """

    def __init__(self, admin: BrokerAdmin, change: VoterChange, leaves_voter: bool) -> None:
        self._admin = admin
        self._change = change
        self._leaves_voter = leaves_voter
        self._log_ends: dict[int, int] = {}
        """The leader's log end offset when it first listed the new voters, by leader epoch."""
        self.was_listed = False

    async def is_listed(self) -> bool:
        """Return whether the leader lists the new voters. Raises AdapterError."""
        return self._shows_change((await read_quorum(self._admin)).quorum)

    async def is_committed(self) -> bool:
        """Return whether the leader lists the new voters, and a majority has stored them. Raises AdapterError."""
        quorum = (await read_quorum(self._admin)).quorum
        if not self._shows_change(quorum):
            return False
        self.was_listed = True
        end = next((each.log_end_offset for each in replicas_of(quorum, quorum.leader_id)), None)
        if end is None:
            return False
        return quorum.high_watermark >= self._log_ends.setdefault(quorum.leader_epoch, end)

    def _shows_change(self, quorum: Quorum) -> bool:
        voters = {(voter.id, voter.directory_id) for voter in quorum.voters}
        return ((self._change.controller, self._change.directory_id) in voters) is self._leaves_voter
