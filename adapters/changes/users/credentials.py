"""The base operation for setting and deleting SCRAM credentials. Each mechanism has its own request and outcome."""

from abc import abstractmethod
from collections.abc import Collection, Mapping
from functools import partial
from typing import ClassVar, Final

from ktui.adapters.acls.requests.scram_users import SHA_256, SHA_512, describe_scram_users
from ktui.adapters.changes.change import Change, ChangeSubject, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.preconditions import Preconditions, unchanged
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext
from ktui.frozen import frozen

MECHANISMS: Final = (SHA_256, SHA_512)
type Iterations = Mapping[str, int]
"""The SCRAM iteration count for each mechanism."""


def parse_mechanism(text: str, now: FieldTimeContext) -> str:
    """Return a SCRAM mechanism name in upper case. Raises ValueError if it is not supported."""
    del now
    if text.upper() not in MECHANISMS:
        raise ValueError(f"must be {' or '.join(MECHANISMS)}")
    return text.upper()


USER: Final = Field("user", "User", metavar="NAME", is_needed=True)


@frozen
class CredentialsChange(Change):
    """The base class for changes to a user's SCRAM credentials.

    If `mechanisms` is empty, planning fills in the mechanisms that the user has.
    """

    user: str
    mechanisms: tuple[str, ...] = ()
    before: Iterations | None = None
    """The user's current credentials. Set during planning."""


def mechanism_options(mechanisms: Collection[str]) -> tuple[str, ...]:
    """Return a `--mechanism` command-line argument for each mechanism."""
    return tuple(word for name in mechanisms for word in ("--mechanism", name))


async def describe_credentials(admin: BrokerAdmin, user: str) -> Iterations:
    """Return a user's iteration count for each mechanism, or an empty mapping if the user does not exist.

    Raises AuthorizationError without Describe on the cluster.
    """
    users = await admin.client.on_any_broker(
        ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, partial(describe_scram_users, names=(user,))
    )
    return next((entry.mechanisms for entry in users if entry.name == user), {})


class CredentialsOperation[C: CredentialsChange](Operation[C]):
    """The base class for operations that change SCRAM credentials, with one request per mechanism."""

    unknown: ClassVar[str]
    """The message for a lost response whose outcome cannot be verified. `{}` stands for the user name."""

    def check(self, change: C) -> None:
        """Raise ConfigError if the user name is empty or a mechanism is unknown."""
        if not change.user:
            raise ConfigError("A user name is required.")
        for name in change.mechanisms:
            if name not in MECHANISMS:
                raise ConfigError(f"Unknown mechanism {name!r}. Use {' or '.join(MECHANISMS)}.")

    def subject(self, change: C) -> ChangeSubject:
        return ChangeSubject(SubjectKind.USER, (change.user,))

    def parameters(self, plan: ChangePlan, change: C) -> Mapping[str, object]:
        return {
            "before": dict(change.before or {}),
            "after": dict(self.expected_iterations(change, change.mechanisms)),
        }

    @abstractmethod
    def expected_iterations(self, change: C, mechanisms: Collection[str]) -> Iterations:
        """Return the iteration counts that the user will have for these mechanisms after the change."""

    @abstractmethod
    async def send(self, link: Link, change: C, mechanism: str) -> ChangeResult:
        """Send the request for one mechanism and return its result."""

    @abstractmethod
    def success_message(self, change: C, mechanisms: Collection[str]) -> str:
        """Return the message that reports the change as done for these mechanisms."""

    def preconditions(self, change: C) -> Preconditions:
        read = partial(describe_credentials, user=change.user)
        yield unchanged("credentials", change.before, read, self.not_done_text(change))

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: C) -> ChangeEvidence:
        context.report_sent(plan)
        lost: dict[str, str] = {}
        failed: dict[str, AdapterError] = {}
        for name in change.mechanisms:
            sending = context.admin.client.on_controller(
                partial(self._send_for_mechanism, change=change, name=name), context.timeout_s
            )
            try:
                result, reason = await context.await_result(sending)
            except AdapterError as error:
                failed[name] = error
                continue
            if result is None:
                lost[name] = reason or ""
            elif result.code:
                failed[name] = refusal_error(result, self.not_done_text(change), needs="Alter on Cluster")
        sent = tuple(name for name in change.mechanisms if name not in failed)
        if not sent:
            raise next(iter(failed.values()))
        reason = next(iter(lost.values()), None)
        return ChangeEvidence(
            reason,
            await self._verify(context, change, sent, lost),
            done=self.success_message(change, sent),
            unknown=self.unknown.format(change.user),
            is_complete=not failed,
            notes=tuple(f"{name}: {error}" for name, error in failed.items()),
        )

    async def _send_for_mechanism(self, link: Link, change: C, name: str) -> ChangeResult:
        """Send the request for one mechanism, treating RESOURCE_NOT_FOUND as success."""
        result = await self.send(link, change, name)
        # Another client deleted the credential first.
        return ChangeResult() if result.code == ErrorCode.RESOURCE_NOT_FOUND else result

    async def _verify(
        self, context: ApplyContext, change: C, sent: Collection[str], lost: Collection[str]
    ) -> bool:
        """Read the credentials back until they match the change, and return whether that proves it was applied."""
        expected = self.expected_iterations(change, sent)
        before = change.before or {}
        if any(expected.get(name) == before.get(name) for name in lost):
            return False  # The credentials look the same with and without the change.

        async def read() -> Iterations:
            current = await describe_credentials(context.admin, change.user)
            return {name: count for name, count in current.items() if name in sent}

        return await context.wait_for_proof(Proof(expected, read))
