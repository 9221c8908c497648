"""Compares rendered screens and `ktui status` with the truth. Each check yields its mismatches."""

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Final

from ktui.adapters.sandbox.spec import NodeStatus
from tests.support.outages.ground_truth import ClusterTruth

RESIDUAL_RATE: Final = 1.0
"""The records in flight at a fault are committed when the ISR shrinks, and stay in the mean for up to a minute."""
RATE_TOLERANCE: Final = 0.15
_STATE: Final = (
    "up|caught up|leader|responding|no leader|waiting"
    "|not responding|no response|refusing|missing|down|fenced|(?i:lagging)|unreachable|isolated|stale"
)
_HEALTHY: Final = {"up", "caught up", "leader", "responding", "no leader", "waiting", "●", "◆"}
_DOWN: Final = {"not responding", "no response", "refusing", "down", "✕", "▲"}
_WORKING: Final = ("ok", "under-replicated", "at min ISR")
_BLOCKED: Final = ("offline", "under min ISR", "writes stalled", "writes may stall")
_BROKER_ROWS: Final = {
    "Overview": rf"│ [●▲✕▼] (\d) +(?:r\d +)?({_STATE}|)",
    "Brokers": rf"(?m)^\W+(\d) +(?!non-preferred)\S+ +(?:r\d +)?({_STATE})",
    "status": rf"(?m)^ +(\d)  \S+ +({_STATE})",
}

_FLAPPING = r"broker (\d+) (?:is down and |is up but )?keeps dropping out"


def _broker_states(name: str, screen: str) -> dict[int, str]:
    # Piped output keeps the words that scripts match, and they do not tell a refusal from silence.
    words = {"": "up", "refusing": "not responding", **({"missing": "down"} if name == "status" else {})}
    return {int(node): words.get(state, state) for node, state in re.findall(_BROKER_ROWS[name], screen)}


def _quorum_states(screen: str) -> dict[int, str]:
    return {int(node): state for node, state in re.findall(rf"(\d+) +(?:voter|observer) +({_STATE})", screen)}


def _voter_states(brokers_screen: str) -> dict[int, str]:
    line = "".join(re.findall(r"(?m)^Controllers.*", brokers_screen))
    return {int(node): state for node, state in re.findall(rf"(\d+) (?:◆ )?({_STATE})", line)}


def _expect(what: str, shown: object, real: object) -> Iterator[str]:
    if shown != real:
        yield f"{what}: shown {shown}, really {real}"


def _nodes(truth: ClusterTruth, nodes: Collection[NodeStatus], shown: Mapping[int, str]) -> Iterator[str]:
    for node in nodes:
        if shown.get(node.id) not in (_DOWN if node.name in truth.faults else _HEALTHY):
            yield f"{node.name} ({truth.faults.get(node.name, 'running')}) is shown as {shown.get(node.id)}"


def _controller(truth: ClusterTruth, pattern: str, screen: str) -> Iterator[str]:
    shown = set(map(int, re.findall(pattern, screen)))
    if shown or truth.has_majority():
        yield from _expect("controller", shown, {truth.controller()} - {None})


def _working_count(truth: ClusterTruth, screen: str) -> Iterator[str]:
    """Check the Working line, which describes a cluster without ZooKeeper or a quorum."""
    if not truth.has_majority() and truth.running(truth.brokers):
        line = "".join(re.findall(r"Working .*", screen))
        counted = re.search(r"(\d+) of \d+ partitions", line)
        shown = int(counted[1]) if counted else len(truth.writers) if "producing" in line else None
        yield from _expect("writable partitions", shown, sum(map(bool, truth.writable().values())))


def _blame(truth: ClusterTruth, screen: str) -> Iterator[str]:
    """Check that no running node is named as a cause or in a next step."""
    ids = r"(\d+(?:(?:, ?| and | or )\d+)*)"
    named = re.findall(rf"(?:needs|(?:needs|start|check|then) (?:broker|controller)s?) {ids}", screen)
    named += re.findall(
        r"(?:[Bb]roker|controller) (\d+) (?:refuses|is (?:not responding|fenced|lagging|down))", screen
    )
    innocent = truth.running([*truth.brokers, *truth.voters]) - truth.suspects()
    if blamed := set(map(int, re.findall(r"\d+", " ".join(named)))) & innocent:
        yield f"running nodes are blamed: {blamed}"
    if truth.has_majority() and re.search("(start|check) ZooKeeper", screen):
        yield "ZooKeeper is blamed, but it is running"


def throughput(truth: ClusterTruth, screen: str) -> Iterator[str]:
    """Check the rate in the title bar. A partition that accepts writes is readable, so a bound must cover it."""
    written = sum(writer.rate() for writer in truth.writers)
    tolerance = RATE_TOLERANCE * written or RESIDUAL_RATE
    shown = re.search(r"(≥ ?)?([\d.]+) msg/s", screen.partition("\n")[0])
    if shown is None:
        if written or truth.running(truth.brokers) == {node.id for node in truth.brokers}:
            yield f"throughput is unknown, really {written}"
    elif abs(float(shown[2]) - written) > tolerance or (shown[1] and not truth.faults):
        yield f"throughput: shown {shown[0]}, really {written}"


def idle_overview(truth: ClusterTruth, screen: str) -> Iterator[str]:
    """Check that the rate and the right edge of the chart have dropped after the traffic stopped."""
    yield from throughput(truth, screen)
    if any(writer.rate() for writer in truth.writers):
        yield "records are still being written"
    if len(re.findall(r"(?m)^│[^│]*[⠁-⣿░] {1,4}│", screen)) > 1:
        yield "the chart shows traffic at its right edge"


def title_bar(truth: ClusterTruth, screen: str) -> Iterator[str]:
    title = screen.partition("\n")[0]
    running = len(truth.running(truth.brokers))
    if (is_healthy := False if truth.flapping else truth.is_healthy()) is not None:
        yield from _expect("title says OK", " OK" in title, is_healthy)
    if not re.search(rf"{running or '[0?]'}/{len(truth.brokers)} brokers", title):
        yield f"the title does not count {running} running brokers"
    if running:
        names_quorum = "no active controller" in title or "ZooKeeper" in title
        yield from _expect("title names a lost quorum", names_quorum, not truth.has_majority())


def overview(truth: ClusterTruth, screen: str) -> Iterator[str]:
    yield from _nodes(truth, truth.brokers, _broker_states("Overview", screen))
    if truth.has_majority():
        marks = re.findall(r"([●◆▲✕]) (\d+)", "".join(re.findall(r"│ Controllers.*", screen)))
        shown = {int(node): mark for mark, node in marks}
        yield from _nodes(truth, truth.intact_voters(), shown)
        if truth.emptied in shown:
            yield from _expect("the voter with an emptied disk", shown[truth.emptied], "✕")
    yield from _controller(truth, r"◆ (?:controller )?(\d+)", screen)
    yield from _working_count(truth, screen)
    yield from _blame(truth, screen)
    yield from throughput(truth, screen)


def brokers(truth: ClusterTruth, screen: str) -> Iterator[str]:
    yield from _nodes(truth, truth.brokers, _broker_states("Brokers", screen))
    if truth.has_majority():
        yield from _nodes(truth, truth.intact_voters(), _voter_states(screen))
        replaced = {node.id for node in truth.voters if node.id == truth.emptied}
        yield from _expect("replaced voters", set(map(int, re.findall(r"(\d+) replaced", screen))), replaced)
    yield from _controller(truth, r"(\d+) ◆ leader" if truth.voters else r"◆ +(\d+) ", screen)
    yield from _blame(truth, screen)


def partitions(truth: ClusterTruth, screen: str) -> Iterator[str]:
    running = truth.running(truth.brokers)
    for name, is_writable in truth.writable().items():
        row = re.search(name.replace("-", " +") + r" +(\w+)\*? +((?:\d[✕!?]? )+).*", screen)
        if row is None or is_writable is None:
            yield f"{name} has no row, or no write has finished"
            continue
        if not row[0].endswith(_WORKING if is_writable else _BLOCKED):
            yield f"{name} {'accepts' if is_writable else 'does not accept'} writes"
        if is_writable:
            yield from _expect(f"leader of {name}", row[1], str(truth.leaders.get(name)))
        for replica in row[2].split():
            is_down = int(replica[0]) not in running
            yield from _expect(f"replica {replica} of {name} is down", replica[-1] in "✕?", is_down)


def problems(truth: ClusterTruth, screen: str) -> Iterator[str]:
    yield from _blame(truth, screen)
    if not truth.running(truth.brokers):
        yield from _expect("all brokers are down", "no broker is responding" in screen, True)
        return
    for node in (truth.nodes[name] for name in truth.faults):
        is_listed = re.search(
            rf"(?i)({node.role} {node.id}|{node.role}) (is down|is not responding|refuses)", screen
        )
        if not is_listed and (node in truth.brokers or truth.has_majority()):
            yield f"{node.name} is not listed"
    catching_up = set(map(int, re.findall(r"broker (\d+) is (?:catching up|out of sync)", screen)))
    throttled = {truth.catching_up} - {None}
    # The list shows only causes, and catching up is a symptom of flapping.
    flapping = set(map(int, re.findall(_FLAPPING, screen))) & truth.suspects()
    if truth.has_majority() and not throttled - flapping <= catching_up <= throttled | truth.out_of_sync():
        yield f"brokers that are catching up: shown {catching_up}, really {throttled}"
    current, _, _history = screen.partition("Events around that time")
    is_lost = "no active controller" in current or "ZooKeeper is not responding" in current
    yield from _expect("a lost quorum is listed", is_lost, not truth.has_majority())


def remembered_problems(truth: ClusterTruth, screen: str) -> Iterator[str]:
    """Check the problems that only a console that was open at the time can find."""
    flapping = set(map(int, re.findall(_FLAPPING, screen)))
    if not {truth.flapping} - {None} <= flapping <= truth.suspects():
        yield f"flapping brokers: shown {flapping}, really {truth.flapping}"
    emptied = set(map(int, re.findall(r"(\d+) has (?:a new|an empty) disk", screen)))
    # Only KRaft has the directory IDs that reveal a new disk.
    yield from _expect("emptied disks", emptied, {truth.emptied} - {None} if truth.voters else set())


def exported_problems(truth: ClusterTruth, page: str) -> Iterator[str]:
    """Check that the exporter has one problem for a broker that is catching up or flapping."""
    exported = set(re.findall(r'ktui_problem\{key="([^"]+)"', page))
    for kind, broker in (("broker-catching-up", truth.catching_up), ("broker-flapping", truth.flapping)):
        # Catching up is a symptom of flapping, so a broker that does both has only that problem.
        kinds = {kind, "broker-flapping"} if broker in truth.suspects() else {kind}
        if broker is not None and exported.isdisjoint(f"{each}:{broker}" for each in kinds):
            yield f"{kind}:{broker} is not exported"


def quorum(truth: ClusterTruth, screen: str) -> Iterator[str]:
    shown = _quorum_states(screen)
    observers = [node for node in truth.brokers if node.id in shown]
    yield from _nodes(truth, {*truth.voters, *observers}, shown)
    yield from _controller(truth, r"◆ +(\d+) ", screen)
    yield from _working_count(truth, screen)
    yield from _blame(truth, screen)


def events(truth: ClusterTruth, screen: str) -> Iterator[str]:
    rows, _, _details = screen.partition("\n─")
    losses = len(re.findall("quorum +lost", rows))
    if losses > truth.majority_losses:
        yield f"{losses} quorum losses are listed, really {truth.majority_losses}"
    if not losses and truth.voters and not truth.has_majority():
        yield "the quorum loss is not listed"


def status(truth: ClusterTruth, output: str) -> Iterator[str]:
    if (is_healthy := truth.is_healthy()) is not None:
        yield from _expect("no problems", "No problems found" in output, is_healthy)
    if not truth.running(truth.brokers):
        return
    yield from _nodes(truth, truth.brokers, _broker_states("status", output))
    yield from _controller(truth, r"(?m)^Controller +(\d+)", output)
    yield from problems(truth, output)
    if truth.has_majority():
        blocked = set(re.findall(r"(?m)^  (?:offline|under-min-isr) +(\w+-\d+)", output))
        real = {name for name, is_writable in truth.writable().items() if not is_writable}
        yield from _expect("blocked partitions", blocked, real)
    elif truth.voters:  # without ZooKeeper, a new client cannot read min.insync.replicas
        counts = re.findall(r"(?:  offline|  under min ISR|writes stalled on) (\d+)", output)
        yield from _expect(
            "blocked partitions", sum(map(int, counts)), [*truth.writable().values()].count(False)
        )


def first_step(screen: str) -> str:
    """Return the first step of the Next line, or an empty string if there is none."""
    found = re.search(r"Next:? +(?:1\. )?(.*?)(, then|, or|\.| \(| first|  |$)", screen, re.MULTILINE)
    return found[1] if found else ""


def agreement(truth: ClusterTruth, screens: Mapping[str, str]) -> Iterator[str]:
    """Check that the screens use the same word for each node, and name the same first step."""
    names = ["Overview", "Brokers", *(["status"] if truth.running(truth.brokers) else [])]
    states = {name: _broker_states(name, screens[name]) for name in names}
    if any(shown != states["Brokers"] for shown in states.values()):
        yield f"the brokers' states differ: {states}"
    if not _voter_states(screens["Brokers"]).items() <= _quorum_states(screens["Quorum"]).items():
        yield "the voters' states differ between Brokers and Quorum"
    if not truth.has_majority():
        steps = {name: first_step(screens[name]) for name in ("Overview", "Quorum")}
        if len(set(steps.values())) > 1:
            yield f"the next steps differ: {steps}"
