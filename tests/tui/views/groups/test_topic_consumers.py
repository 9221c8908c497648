from dataclasses import replace

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.connectors.model import FAILED, Connector, ConnectorsSnapshot
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.views.groups.topic_consumers import (
    BATCH_SIZE,
    ConsumerIndex,
    ConsumerIndexer,
    has_all_group_offsets,
)
from ktui.widgets.text.cells import plain
from ktui.widgets.text.fitting import cut_line
from tests.tui.builders import NOW, topic
from tests.tui.group_builders import detail, listed, part, view

STUCK = part(0, 10, 60, topic="payments", status=LagStatus.STALLED)
HEALTHY = part(0, 60, 60, status=LagStatus.OK)


def groups(*details: GroupDetail, **changes: object) -> GroupsSnapshot:
    known = {one.name: one for one in details}
    return view(*map(listed, known), **{"details": known, **changes})


def problems(**kinds: tuple[ProblemKind, Severity]) -> ProblemsSnapshot:
    return ProblemsSnapshot(
        tuple(Problem(kind, ProblemSubject(group=name), how) for name, (kind, how) in kinds.items())
    )


REPORTS = detail("reports", STUCK, HEALTHY)
BILLING = detail("billing", replace(HEALTHY, topic="payments"))
PROBLEMS = problems(reports=(ProblemKind.GROUP_STUCK, Severity.RED))


def update_index(book: ConsumerIndexer, known: GroupsSnapshot, problems: ProblemsSnapshot) -> ConsumerIndex:
    return run_steps_sync(book.update(known, problems))


def consumers_cell(name: str, known: GroupsSnapshot, problems: ProblemsSnapshot = PROBLEMS) -> str:
    return plain(update_index(ConsumerIndexer(), known, problems).cell(topic(name)))


def test_worst_consumer_group_is_listed_first_with_its_severity_symbol() -> None:
    known = groups(BILLING, REPORTS)
    assert consumers_cell("payments", known) == "✕ reports stuck, billing"
    assert consumers_cell("orders", known) == "reports"
    slow = problems(
        billing=(ProblemKind.GROUP_BEHIND, Severity.AMBER), reports=(ProblemKind.GROUP_STUCK, Severity.RED)
    )
    assert consumers_cell("payments", known, slow) == "✕ reports stuck, ▲ billing falling behind"
    left = problems(billing=(ProblemKind.GROUP_BEHIND, Severity.NOTE))
    assert consumers_cell("payments", known, left) == "billing, reports"


def test_narrow_groups_column_drops_the_status_and_keeps_the_group_name() -> None:
    cell = update_index(ConsumerIndexer(), groups(REPORTS), PROBLEMS).cell(topic("payments"))
    assert isinstance(cell, tuple)
    assert plain(cut_line(cell, 10)) == "✕ reports"


def test_groups_column_names_four_groups_and_summarizes_the_rest_as_a_count() -> None:
    many = groups(*(detail(f"g{number}", HEALTHY) for number in range(9)))
    assert consumers_cell("orders", many) == "g0, g1, g2, g3 and 5 more"


def test_groups_column_says_none_only_if_the_offsets_of_every_group_are_known() -> None:
    known = groups(REPORTS)
    assert consumers_cell("clicks", known) == "none"
    hidden = replace(REPORTS, is_partial=True)
    for unsure in (
        EMPTY_GROUPS,
        groups(REPORTS, is_listed=False),
        groups(REPORTS, stale_coordinators=frozenset({1})),
        groups(REPORTS, faults=(ReadFailure("list of groups", "broker 1", "no answer", NOW),)),
        groups(hidden),
        groups(replace(REPORTS, partitions=None)),
        view(listed("reports"), listed("new"), details={"reports": REPORTS}),
    ):
        assert consumers_cell("clicks", unsure) == "?"
    assert plain(update_index(ConsumerIndexer(), known, PROBLEMS).cell(topic("__x", is_internal=True))) == ""


def test_index_of_groups_by_topic_is_rebuilt_only_when_groups_or_problems_change() -> None:
    book = ConsumerIndexer()
    first = update_index(book, groups(REPORTS), PROBLEMS)
    known = groups(REPORTS, BILLING)
    later = update_index(book, known, PROBLEMS)
    assert [reader.name for reader in later.for_topic("payments")] == ["reports", "billing"]
    assert [reader.name for reader in first.for_topic("payments")] == ["reports"]
    assert update_index(book, known, PROBLEMS) is later
    assert update_index(book, known, ProblemsSnapshot()).for_topic("payments")[0].problem is None


def test_index_of_groups_by_topic_is_built_incrementally_for_large_groups() -> None:
    large = [part(index, 5, 5) for index in range(BATCH_SIZE)]
    known = groups(*(detail(f"g{number}", *large) for number in range(3)))
    book = ConsumerIndexer()
    assert len(list(book.update(known, PROBLEMS))) == 3
    assert len(update_index(book, known, PROBLEMS).for_topic("orders")) == 3


def test_failed_sink_connector_is_listed_as_a_consumer_even_without_committed_offsets() -> None:
    sink = Connector("to-s3", "sink", FAILED, "w", topics=("orders",), group="connect-to-s3")
    failed = Problem(ProblemKind.CONNECTOR_FAILED, ProblemSubject(connector="to-s3"), Severity.RED)
    known = groups(BILLING, detail("connect-to-s3", HEALTHY))
    for seen in (known, groups(BILLING)):
        readers = run_steps_sync(
            ConsumerIndexer().update(seen, ProblemsSnapshot((failed,)), ConnectorsSnapshot((sink,)))
        )
        assert plain(readers.cell(topic("orders"))) == "✕ to-s3 failed"
        assert plain(readers.cell(topic("payments"))) == "billing"


def test_group_offsets_count_as_fully_loaded_even_if_a_connect_worker_group_has_none() -> None:
    known = {"billing": detail("billing", HEALTHY), "connect": GroupDetail("connect")}
    assert has_all_group_offsets(
        view(listed("billing"), listed("connect", protocol="connect"), details=known)
    )
    assert not has_all_group_offsets(view(listed("billing"), listed("connect"), details=known))
