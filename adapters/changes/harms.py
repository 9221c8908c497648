"""The losses that a plan predicts, and the confirmation that they require.

Users read "risk" or "risky change". Only the code and the JSON field `harms` say "harm".

A warning informs the user. A harm stops the change until the user confirms it. A check has three results: a `Harm`,
`HARMLESS` or `Unmeasured`. Only evidence shows that a change is harmless, so a check reads with `read_evidence`, and
turns an `Unread` into `Unmeasured`. It first tries other evidence that the principal may read, because a needless
refusal teaches people to confirm everything.
"""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import field, replace
from enum import Enum, StrEnum, auto
from typing import Final

from ktui.adapters.changes.change import Confirmation, ConfirmKind
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.frozen import frozen

HARM_CONFIRM_OPTION: Final = (
    "TEXT",
    "Confirm a risky change without a prompt, by repeating the text that ktui asks for.",
)
"""The `Operation.confirm_option` of a change that needs no confirmation unless it causes harm."""


class HarmKind(StrEnum):
    """What a harm does. JSON output and the audit log show the value, and a confirmation phrase its words."""

    LOSE_RECORDS = "lose-records"
    STOP_WRITES = "stop-writes"
    CUT_OFF_CLIENTS = "cut-off-clients"
    OPEN_ACCESS = "open-access"
    LOCK_OUT_BROKERS = "lock-out-brokers"
    LOCK_OUT_YOURSELF = "lock-out-yourself"
    SET_UNKNOWN_CONFIG = "set-unknown-config"
    MISPLACE_KEYS = "misplace-keys"
    WRITE_MALFORMED_RECORDS = "write-malformed-records"
    SPLIT_KEYS = "split-keys"
    SKIP_RECORDS = "skip-records"
    CONFLICT_WITH_CONSUMER = "conflict-with-consumer"
    SATURATE_BROKERS = "saturate-brokers"
    ELECT_EMPTY_REPLICAS = "elect-empty-replicas"
    LOSE_ELIGIBLE_LEADER = "lose-eligible-leader"
    REPLACE_NEWER_VALUES = "replace-newer-values"
    DUPLICATE_RECORDS = "duplicate-records"

    @property
    def clause(self) -> str:
        """Return the text that names this harm at the end of a confirmation phrase."""
        return f" and {self.value.replace('-', ' ')}"


_ALWAYS_NAMED: Final[frozenset[HarmKind]] = frozenset(
    {
        HarmKind.DUPLICATE_RECORDS,
        HarmKind.ELECT_EMPTY_REPLICAS,
        HarmKind.LOCK_OUT_BROKERS,
        HarmKind.LOCK_OUT_YOURSELF,
        HarmKind.REPLACE_NEWER_VALUES,
    }
)
"""The harms that cannot be undone with ktui, so that a name which a script passes for a lesser harm is not enough."""


@frozen
class Harm:
    """A predicted loss of records, offsets, availability or access."""

    kind: HarmKind
    message: str
    """The measured effect. It names its resource, because a batch lists the harms of several plans."""
    resource: str = ""
    """Tells harms of one kind apart. A confirmation covers a kind and a resource, whatever their counts become."""
    topics: tuple[str, ...] = ()
    """The topics that suffer although the change does not name them. A protected one refuses the change."""


class IfUnmeasured(Enum):
    """What a change does when a check can neither find its harm nor rule it out."""

    CONFIRM = auto()
    """Treat it as the harm."""
    WARN = auto()
    """Proceed with a warning. This is only for routine work that is rarely harmful, or is verified afterwards."""


@frozen
class Unmeasured:
    """A harm that could be neither found nor ruled out."""

    possible: Harm
    """Its message says what may happen."""
    unread: Unread
    action: IfUnmeasured

    @property
    def harm(self) -> Harm:
        """Return the possible harm, with the permission or the failure that kept it from being measured."""
        return replace(self.possible, message=f"{self.possible.message} {self.unread.text}")


type Findings = tuple[Harm | Unmeasured, ...]
"""The result of a check, which can cover several harms."""

HARMLESS: Final[Findings] = ()


@frozen
class HarmCheck:
    """What a plan has found, and the way to measure it again before the change is sent.

    A change that can cause harm has a check even if it was found harmless.
    """

    found: Findings
    measure: Callable[[BrokerAdmin], Awaitable[Findings]] = field(compare=False, repr=False)
    topic: str | None = None
    """In a change that sends its topics in several requests, the topic that the check is about."""

    @staticmethod
    def settled(found: Findings) -> HarmCheck:
        """Create a check for harms that cannot grow before the change is sent."""

        async def measure(admin: BrokerAdmin) -> Findings:
            return found

        return HarmCheck(found, measure)


type AskAboutHarms = Callable[[Sequence[Harm], Confirmation], Awaitable[str | None]]
"""Shows harms that were found in a change's input, and returns the user's confirmation, if there is one."""


def found_harms(checks: Iterable[HarmCheck]) -> tuple[Harm, ...]:
    return harms_to_confirm(finding for check in checks for finding in check.found)


def harms_to_confirm(findings: Iterable[Harm | Unmeasured]) -> tuple[Harm, ...]:
    """Return the harms that stop a change, whether they were found or could not be ruled out."""
    return tuple(
        finding if isinstance(finding, Harm) else finding.harm
        for finding in findings
        if isinstance(finding, Harm) or finding.action is IfUnmeasured.CONFIRM
    )


def unmeasured_warnings(checks: Iterable[HarmCheck]) -> tuple[str, ...]:
    """Return a warning for each harm that was not ruled out, but lets the change proceed."""
    return tuple(
        finding.harm.message
        for check in checks
        for finding in check.found
        if isinstance(finding, Unmeasured) and finding.action is IfUnmeasured.WARN
    )


def unconfirmed_harms(measured: Iterable[Harm], confirmed: Iterable[Harm]) -> list[Harm]:
    """Return the measured harms that the confirmed ones do not cover."""
    covered = {(harm.kind, harm.resource) for harm in confirmed}
    return [harm for harm in measured if (harm.kind, harm.resource) not in covered]


def harm_confirmation(usual: Confirmation, name: str, harms: Sequence[Harm]) -> Confirmation:
    """Return the confirmation of a change with these harms.

    That is `name`, unless the change needs a typed confirmation anyway. Scripts pass that one without knowing
    of the harms, so the phrase then names them.
    """
    kinds = {harm.kind for harm in harms}
    named = kinds if usual.is_typed else kinds & _ALWAYS_NAMED
    if named:
        clauses = "".join(kind.clause for kind in HarmKind if kind in named)
        return Confirmation.phrase((usual.expected if usual.is_typed else name) + clauses)
    if not kinds:
        return usual
    return Confirmation(ConfirmKind.PHRASE if " " in name else ConfirmKind.NAME, name)


def without_absent_harms(typed: str | None, confirmation: Confirmation) -> str | None:
    """Remove the harms that are not predicted from a phrase, so that a script which accepts them runs without them."""
    if typed is None:
        return None
    for kind in HarmKind:
        if kind.clause not in confirmation.expected:
            typed = typed.replace(kind.clause, "")
    return typed


def harm_documents(harms: Iterable[Harm]) -> list[dict[str, str]]:
    """Return harms as they appear in JSON output and the audit log."""
    return [{"kind": harm.kind.value, "message": harm.message} for harm in harms]
