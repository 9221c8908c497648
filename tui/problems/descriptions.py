"""The text that describes a problem: its title, its impact and the next step."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.formats import and_more, counted, name_brokers, plural
from ktui.adapters.common.formats import join_with_conjunction as join_with_conjunction
from ktui.adapters.common.shell_words import join_ktui_args
from ktui.adapters.common.suggestions import naming_cluster
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, Severity, SuggestedAction
from ktui.frozen import frozen
from ktui.tui.problems.commands import cli_arguments, voter_steps
from ktui.tui.problems.partition_counts import MAY_REJECT, PROBABLY_UNDER, impact_counts, under_min_isr
from ktui.tui.text.formats import age, number, rate
from ktui.tui.text.sanitise import safe
from ktui.tui.text.saved_configs import probably_rejects_writes
from ktui.widgets.text.cells import Tone

SEVERITY_TONE: Final = {Severity.RED: Tone.BAD, Severity.AMBER: Tone.WARN, Severity.NOTE: Tone.MUTED}
SEVERITY_SIGN: Final = {Severity.RED: "✕", Severity.AMBER: "▲", Severity.NOTE: "·"}


@frozen
class NextStep:
    """The recommended action for a problem.

    `words` is the text to show. `command` is the name of the console command, or None for an action outside
    ktui.
    """

    words: str
    command: str | None = None


def problem_title(problem: Problem) -> str:
    """Return a problem's title, such as `broker 3 is down`."""
    return (_TITLES_BY_ACTION.get(problem.next) or _TITLES[problem.kind])(problem)


def subject_names(problems: Iterable[Problem]) -> tuple[str, ...]:
    """Return the names of the topics, groups and connectors that the problems are about."""
    subjects = (problem.subject for problem in problems)
    return tuple(filter(None, (subject.topic or subject.group or subject.connector for subject in subjects)))


def _topic_title(singular: str, plural: str) -> Callable[[Problem], str]:
    """Create a title function for a problem with one topic, or with the remaining topics that have no row of
    their own.
    """

    def title(problem: Problem) -> str:
        """Return the title with the topic's name, or with a count of the remaining topics."""
        topic = problem.subject.topic
        count = problem.impact.count
        if topic is None:
            if count == 1:
                return f"1 more topic {singular}"
            return plural if count is None else f"{count:,} {plural}"
        return f"{safe(topic)} {singular}"

    return title


def _transaction_title(adjective: str) -> Callable[[Problem], str]:
    """Create a title function for a transaction on one partition, or on the partitions without a row of their own."""

    def title(problem: Problem) -> str:
        subject = problem.subject
        if subject.topic is None:
            return counted(problem.impact.count or 1, f"more {adjective} transaction")
        return f"{safe(subject.topic)}-{subject.place} has a {adjective} transaction"

    return title


def _group_title(text: str) -> Callable[[Problem], str]:
    """Create a title function that returns `group NAME` followed by the text."""
    return lambda problem: f"group {safe(problem.subject.group or '')} {text}"


def _stuck_group_phrase(problem: Problem) -> str:
    return "is stuck, with no consumers" if problem.impact.members == 0 else "is stuck"


def _lagging_group_phrase(problem: Problem) -> str:
    """Return the phrase for a lagging group: it has no consumers, has stopped or is falling behind."""
    if problem.subject.place is not None:
        return "has an overdue commit" if problem.subject.place == "no-commits" else "has unread topics"
    if problem.impact.members == 0:
        return "has no consumers"
    return "has stopped" if problem.severity is Severity.NOTE else "is falling behind"


def _connector_title(text: str) -> Callable[[Problem], str]:
    """Create a title function that returns `connector NAME` followed by the text."""
    return lambda problem: f"connector {safe(problem.subject.connector or '')} {text}"


def _broker_title(text: str) -> Callable[[Problem], str]:
    """Create a title function that returns `broker ID` followed by the text."""
    return lambda problem: f"broker {problem.subject.broker} {text}"


def _unreachable_title(problem: Problem) -> str:
    if problem.next is SuggestedAction.AUTHENTICATE:
        return "ktui cannot authenticate"
    if problem.may_be_running:
        return "no bootstrap server is responding"
    advertised = problem.subject.advertised
    return "no broker is responding" if advertised is None else f"cannot reach advertised {safe(advertised)}"


_AUTHENTICATION_STEPS: Final[Mapping[FailureKind | None, str]] = {
    FailureKind.LOGIN_TIMEOUT: "check the authentication service",
    FailureKind.TICKET: "run kinit",
    FailureKind.KEYTAB: "replace the keytab",
    FailureKind.SERVICE_PRINCIPAL: "check the host name",
    FailureKind.KERBEROS: "check the KDC",
    FailureKind.TOKEN: "check the token issuer",
    FailureKind.TOKEN_FILE: "renew the token file",
    FailureKind.TOKEN_ENDPOINT: "check the token issuer",
    FailureKind.TOKEN_SCOPE: "check the OAuth scope",
    FailureKind.CLIENT_CERTIFICATE: "renew the client certificate",
    FailureKind.SERVER_CERTIFICATE: "check the broker's certificate and CA",
}
_FLAPPING_PHRASES: Final = {
    True: "is down and keeps dropping out",
    False: "is up but keeps dropping out",
    None: "keeps dropping out",
}
_TITLES: Final[Mapping[ProblemKind, Callable[[Problem], str]]] = {
    ProblemKind.CLUSTER_UNREACHABLE: _unreachable_title,
    ProblemKind.CLUSTER_MISMATCH: lambda problem: (
        f"wrong cluster at {safe(problem.subject.place or 'an address')}"
    ),
    ProblemKind.NO_CONTROLLER: lambda problem: "no active controller",
    ProblemKind.ZOOKEEPER_UNREACHABLE: lambda problem: (
        ("ktui cannot reach ZooKeeper" if problem.may_be_running else "ZooKeeper is down or unreachable")
        if problem.next is SuggestedAction.CHECK_NETWORK
        else "ZooKeeper is not responding"
    ),
    ProblemKind.ZOOKEEPER_SERVER_MISSING: lambda problem: (
        f"ZooKeeper {safe(problem.subject.place or 'server')} is unavailable"
    ),
    ProblemKind.DUPLICATE_ADDRESS: lambda problem: (
        f"brokers share {safe(problem.subject.place or 'an address')}"
    ),
    ProblemKind.WRONG_ADDRESS: lambda problem: safe(problem.reason or "an address leads to the wrong broker"),
    ProblemKind.BROKER_ISOLATED: lambda problem: (
        f"broker {problem.subject.broker} is not replicating with {name_brokers(problem.subject.peers)}"
    ),
    ProblemKind.BROKER_MISSING: _broker_title("is down"),
    ProblemKind.BROKER_FENCED: _broker_title("is fenced"),
    ProblemKind.BROKER_CUT_OFF: _broker_title("cannot reach the quorum"),
    ProblemKind.BROKER_DISK_REPLACED: _broker_title("has an empty disk"),
    ProblemKind.BROKER_FLAPPING: lambda problem: _broker_title(_FLAPPING_PHRASES[problem.is_down])(problem),
    ProblemKind.BROKER_CATCHING_UP: lambda problem: (
        f"broker {problem.subject.broker} is {'catching up' if problem.next is SuggestedAction.WAIT else 'out of sync'}"
    ),
    ProblemKind.BROKER_NOT_RESPONDING: lambda problem: _broker_title(
        "refuses connections" if problem.failure is FailureKind.REFUSED else "is not responding"
    )(problem),
    ProblemKind.SLOW_BROKER: _broker_title("is slow"),
    ProblemKind.MIRROR_TASK_FAILED: lambda problem: (
        f"mirroring from {safe(problem.subject.place or '')} has a failed task"
    ),
    ProblemKind.MIRROR_STOPPED: lambda problem: (
        f"mirroring from {safe(problem.subject.place or '')} has stopped"
    ),
    ProblemKind.PARTITIONS_OFFLINE: _topic_title("is offline", "more topics are offline"),
    ProblemKind.UNDER_MIN_ISR: lambda problem: _topic_title(
        f"is {under_min_isr(problem.impact)}", f"more topics are {under_min_isr(problem.impact)}"
    )(problem),
    ProblemKind.UNDER_REPLICATED: _topic_title("is under-replicated", "more topics are under-replicated"),
    ProblemKind.UNCLEAN_ELECTION: lambda problem: _unclean_election_title(problem),
    ProblemKind.INTERNAL_TOPIC_MISSING: lambda problem: (
        f"{safe(problem.subject.place or '')} cannot be created"
    ),
    ProblemKind.LOG_DIRECTORY_FAILED: lambda problem: f"log dir failed on broker {problem.subject.broker}",
    ProblemKind.DISK_FULL: lambda problem: _broker_title(
        "disk nearly full" if problem.impact.left_s is None else "disk filling up"
    )(problem),
    ProblemKind.GROUP_LOSING_RECORDS: _group_title("is losing records"),
    ProblemKind.GROUP_STUCK: lambda problem: _group_title(_stuck_group_phrase(problem))(problem),
    ProblemKind.GROUP_BEHIND: lambda problem: _group_title(_lagging_group_phrase(problem))(problem),
    ProblemKind.GROUP_OFF_BY_ONE: _group_title("commits off by one"),
    ProblemKind.OPEN_TRANSACTION: _group_title("is blocked by a transaction"),
    ProblemKind.HANGING_TRANSACTION: _transaction_title("hanging"),
    ProblemKind.LATE_TRANSACTION: _transaction_title("late"),
    ProblemKind.CONNECTOR_FAILED: _connector_title("has failed"),
    ProblemKind.TASK_FAILED: _connector_title("has failed tasks"),
    ProblemKind.CONTROLLER_MISSING: lambda problem: (
        f"{_controller_label(problem)} is {'down' if problem.next is SuggestedAction.START else 'lagging'}"
    ),
    ProblemKind.MOVE_STUCK: _topic_title("has a stuck reassignment", "more topics have stuck reassignments"),
    ProblemKind.THROTTLE_LEFT: lambda problem: (
        f"leftover throttle on {counted(problem.impact.count or 1, 'broker')}"
    ),
    ProblemKind.CERTIFICATE_ENDS: lambda problem: _certificate_title(problem),
    ProblemKind.ONE_COPY: lambda problem: _topic_title(
        "has only one replica" if problem.subject.topic and not problem.min_isr else "cannot lose a broker",
        "more topics cannot lose a broker",
    )(problem),
    ProblemKind.VERSIONS_DIFFER: lambda problem: "broker versions differ",
    ProblemKind.UPGRADE_NOT_FINALIZED: lambda problem: "upgrade is not finalized",
    ProblemKind.DELETION_WAITS: _topic_title("is pending deletion", "more topics are pending deletion"),
    ProblemKind.LEADERS_AWAY: lambda problem: f"{counted(problem.impact.count or 1, 'non-preferred leader')}",
}
_TITLES_BY_ACTION: Final[Mapping[SuggestedAction, Callable[[Problem], str]]] = {
    SuggestedAction.RESTART_BROKER: _broker_title("runs unregistered"),
    SuggestedAction.ADD_LISTENER: _broker_title("lacks ktui's listener"),
    SuggestedAction.CHECK_QUORUM_ACCESS: _TITLES[ProblemKind.BROKER_CUT_OFF],
    SuggestedAction.CHECK_CONTROLLER_ACCESS: _broker_title("serves stale metadata"),
    SuggestedAction.REPLACE_VOTER: lambda problem: f"{_controller_label(problem)} has a new disk",
    SuggestedAction.ADD_VOTER: lambda problem: f"{_controller_label(problem)} is not a voter",
}
"""The titles for a node that is missing or fenced for a known reason."""


def _unclean_election_title(problem: Problem) -> str:
    """Return the title for an unclean leader election, prefixed with `possibly` if it is only suspected."""
    topic = problem.subject.topic
    title = "other unclean elections" if topic is None else f"unclean election on {safe(topic)}"
    return title if problem.severity is Severity.RED else f"possibly {title}"


def _certificate_title(problem: Problem) -> str:
    """Return the title for an expiring certificate, naming the first server that presents it and counting the rest."""
    more = (problem.impact.count or 1) - 1
    owner = safe(next(iter(problem.subject.shown_at), "a broker").removeprefix("of "))
    return f"certificate expiry: {owner}{and_more(more)}"


def describe_effect(impact: ProblemImpact) -> str:
    """Describe a problem's impact, worst first, or return an empty string if there is nothing to report.

    For example: `1 partition offline, 20 at min ISR`.
    """
    return ", ".join(_effect_phrases(impact))


def _effect_phrases(impact: ProblemImpact) -> Iterator[str]:
    """Yield one phrase for each known aspect of a problem's impact, worst first."""
    yield from _partition_phrases(impact)
    if impact.stalled:
        yield f"writes stalled on {counted(impact.stalled, 'partition')}"
    if impact.may_stall:
        yield f"writes may stall on {counted(impact.may_stall, 'partition')}"
    if impact.may_have_lost:
        yield f"possible data loss in {counted(impact.may_have_lost, 'partition')}"
    if impact.held_back is not None:
        yield f"{counted(impact.held_back, 'offset')} held back"
    if impact.groups_waiting:
        yield f"{counted(impact.groups_waiting, 'group')} waiting"
    if impact.lost:
        yield f"{counted(impact.lost, 'record')} lost"
    if impact.records is not None:
        growth = "" if not impact.growth or impact.growth <= 0 else f", +{rate(impact.growth)}/s"
        yield f"lag {number(impact.records)}{growth}"
    if impact.behind_s:
        yield f"time lag {age(impact.behind_s)}"
    if impact.tasks is not None:
        yield f"{number(impact.tasks_running)} of {counted(impact.tasks, 'task')} running"
    if impact.may_fail is not None:
        more = impact.may_fail
        yield "metadata changes are blocked" if more < 0 else _describe_quorum_tolerance(more)
    if impact.used is not None:
        yield f"{100 * impact.used:.0f}% used"
    if impact.left_s is not None:
        until, over = ("expires", "expired") if impact.used is None else ("full", "full")
        yield f"{until} in {age(impact.left_s)}" if impact.left_s > 0 else over


def _describe_quorum_tolerance(more: int) -> str:
    """Describe how many more controller failures the quorum can survive."""
    return (
        f"quorum can survive {counted(more, 'more failure')}" if more else "one more failure loses the quorum"
    )


def _partition_phrases(impact: ProblemImpact) -> Iterator[str]:
    """Yield the partition count for each unhealthy state. Only the first phrase includes the noun "partition"."""
    for position, (count, state) in enumerate(impact_counts(impact)):
        subject = number(count) if position else counted(count, "partition")
        phrase = f"{subject} {state}"
        if state == PROBABLY_UNDER:
            phrase = f"{subject} {probably_rejects_writes(count, impact.config_age_s or 0)}"
        elif state == MAY_REJECT:
            phrase = f"{subject} with one replica left {state}"
        elif state == "at min ISR" and (last := impact.one_from_offline - impact.may_refuse_writes):
            phrase += (
                " with one replica left" if last == count else f" ({number(last)} with one replica left)"
            )
        yield phrase


_FIXED_STEPS: Final = {
    SuggestedAction.CHECK_QUORUM_ACCESS: NextStep("check its quorum access"),
    SuggestedAction.CHECK_CONTROLLER_ACCESS: NextStep("check its network"),
    SuggestedAction.FREE_SPACE: NextStep("balance disks", "balance"),
    SuggestedAction.RENEW: NextStep("renew certificate"),
    SuggestedAction.WAIT: NextStep("wait"),
    SuggestedAction.WHY: NextStep("diagnose", "diagnose"),
    SuggestedAction.DIAGNOSE_BROKER: NextStep("diagnose", "open"),
    SuggestedAction.RESTART: NextStep("restart", "restart-connector"),
    SuggestedAction.ELECT: NextStep("elect leaders", "elect"),
    SuggestedAction.CLEAR_THROTTLE: NextStep("remove throttle", "clear-throttle"),
    SuggestedAction.ABORT: NextStep("abort", "abort-transaction"),
    SuggestedAction.CHECK_UPGRADE: NextStep("check upgrade", "open"),
    SuggestedAction.CHECK_MIRROR: NextStep("check MirrorMaker", "open"),
    SuggestedAction.ADD_BROKERS: NextStep("add brokers or lower the RF"),
    SuggestedAction.CHECK_LISTENERS: NextStep("map addresses or use --via"),
    SuggestedAction.ADD_LISTENER: NextStep("check advertised.listeners"),
    SuggestedAction.FIX_ROUTE: NextStep("check forwards and proxy"),
    SuggestedAction.FIX_ADDRESS: NextStep("check advertised.listeners"),
}
"""The next steps whose words do not depend on the problem."""


def next_step(problem: Problem) -> NextStep:
    """Return the single recommended action for a problem."""
    subject = problem.subject
    match problem.next:
        case SuggestedAction.CHECK_BROKER:
            return NextStep(f"check broker {subject.broker}")
        case SuggestedAction.START | SuggestedAction.RESTART_BROKER:
            return NextStep(_describe_start(problem))
        case SuggestedAction.CHECK_NETWORK:
            zookeeper = "check -z, or use --via" if problem.may_be_running else "check ZooKeeper and -z"
            return NextStep(zookeeper if subject.broker is None else "check its network")
        case SuggestedAction.REPLACE_VOTER:
            return NextStep(f"replace voter {subject.controller}")
        case SuggestedAction.ADD_VOTER:
            return NextStep(f"add voter {subject.controller}")
        case SuggestedAction.REASSIGN:
            return NextStep("add replicas" if subject.topic else "reassign", "reassign")
        case SuggestedAction.UNREGISTER:
            verb = "check" if problem.may_be_running else "start"
            return NextStep(f"{verb} it, or unregister {subject.broker}", "unregister")
        case SuggestedAction.INVESTIGATE if (
            problem.kind is ProblemKind.NO_CONTROLLER and problem.impact.count and problem.may_follow_from
        ):
            return NextStep("check the controllers", "open")  # ktui reaches none of them.
        case SuggestedAction.AUTHENTICATE:
            return NextStep(_AUTHENTICATION_STEPS.get(problem.failure, "check the credentials"))
        case _:
            return _FIXED_STEPS.get(problem.next) or NextStep("inspect", "open")


def _describe_start(problem: Problem) -> str:
    """Say what to start: the problem's own node, or whatever must be running before it."""
    if problem.blocked_by is not None and problem.failure is not None:
        return "check ZooKeeper first"
    if problem.kind is ProblemKind.CLUSTER_UNREACHABLE and problem.may_be_running:
        return "check -b, network and brokers"  # the bootstrap servers may be all the brokers
    if problem.may_be_network:
        return "check the network and brokers"  # a dropped VPN looks the same as hosts that are down
    verb = "check" if problem.first_may_be_running else "start"
    if problem.blocked_by is not None:
        is_quorum = problem.blocked_by is ProblemKind.NO_CONTROLLER
        return "restore quorum first" if is_quorum else f"{verb} ZooKeeper first"
    if first := [*map(str, problem.start_first or ())]:
        if problem.kind is ProblemKind.NO_CONTROLLER:
            return f"{start_verb(problem)} broker {', then broker '.join(first)}"
        return f"{verb} {plural(len(first), 'broker')} {join_with_conjunction(first, 'and')} first"
    return f"{start_verb(problem)} {_component_to_start(problem)}"


def start_verb(problem: Problem) -> str:
    """Return what to do with a node that is down: start it, or else restart or check it if it is running."""
    if problem.next is SuggestedAction.RESTART_BROKER:
        return "restart"
    return "start" if problem.next is SuggestedAction.START and not problem.may_be_running else "check"


def _component_to_start(problem: Problem) -> str:
    """Return the name of the broker, Connect worker, controllers or ZooKeeper that must be started to fix the
    problem.
    """
    subject = problem.subject
    if subject.broker is not None:
        return f"broker {subject.broker}"
    if subject.connector is not None:
        return "its worker"
    if problem.kind is ProblemKind.ZOOKEEPER_SERVER_MISSING:
        return "that server"
    if problem.kind is ProblemKind.CONTROLLER_MISSING:
        return _controller_label(problem)
    if problem.kind is ProblemKind.NO_CONTROLLER:
        return _controllers_for_majority(problem)
    return "ZooKeeper" if problem.kind is ProblemKind.ZOOKEEPER_UNREACHABLE else "the brokers"


def _controller_label(problem: Problem) -> str:
    """Return `controller` followed by the ID of the problem's controller, or by its address if the ID is unknown."""
    subject = problem.subject
    return f"controller {safe(subject.place or '?') if subject.controller is None else subject.controller}"


def _controllers_for_majority(problem: Problem) -> str:
    """List the controllers to start in order to regain a majority.

    The result is `controller 101 or 102` if one is enough, and `controllers 101 and 102` if all are needed.
    """
    missing = list(map(str, problem.subject.controllers))
    needed = -(problem.impact.may_fail or 0)
    if not missing:
        return "the controllers"
    if not 0 < needed < len(missing):
        return f"{plural(len(missing), 'controller')} {join_with_conjunction(missing, 'and')}"
    return (
        f"controller {join_with_conjunction(missing, 'or')}"
        if needed == 1
        else f"{needed} of {join_with_conjunction(missing, 'and')}"
    )


def shell_step(problem: Problem, format_command: Callable[[Sequence[str]], str] = join_ktui_args) -> str:
    """Return the next step for CLI and JSON output: a ktui command if one applies, or else a description."""
    if arguments := cli_arguments(problem):
        return format_command(arguments)
    with naming_cluster(()):  # Scripts append their own options.
        return ", then ".join(voter_steps(problem)) or next_step(problem).words
