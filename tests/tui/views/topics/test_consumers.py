from __future__ import annotations

from dataclasses import replace

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.connectors.model import FAILED, Connector, ConnectorsSnapshot
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.views.topics.consumers import BATCH_SIZE, ConsumerIndex, ConsumerIndexer, has_all_group_offsets
from ktui.widgets.text.cells import plain
from ktui.widgets.text.fitting import cut_line
from tests.tui.builders import NOW, topic
from tests.tui.group_builders import detail, listed, part, view

STUCK = part(0, 10, 60, topic="payments", status=LagStatus.STALLED)
WELL = part(0, 60, 60, status=LagStatus.OK)


def groups(*details: GroupDetail, **changes: object) -> GroupsSnapshot:
    known = {one.name: one for one in details}
    return view(*map(listed, known), **{"details": known, **changes})


def problems(**kinds: tuple[ProblemKind, Severity]) -> ProblemsSnapshot:
    return ProblemsSnapshot(
        tuple(Problem(kind, ProblemSubject(group=name), how) for name, (kind, how) in kinds.items())
    )


REPORTS = detail("reports", STUCK, WELL)
BILLING = detail("billing", replace(WELL, topic="payments"))
WRONG = problems(reports=(ProblemKind.GROUP_STUCK, Severity.RED))


def look(book: ConsumerIndexer, known: GroupsSnapshot, wrong: ProblemsSnapshot) -> ConsumerIndex:
    return run_steps_sync(book.update(known, wrong))


def read_by(name: str, known: GroupsSnapshot, wrong: ProblemsSnapshot = WRONG) -> str:
    return plain(look(ConsumerIndexer(), known, wrong).cell(topic(name)))


def test_the_worst_reader_comes_first_with_its_sign_where_it_is_in_trouble() -> None:
    known = groups(BILLING, REPORTS)
    assert read_by("payments", known) == "✕ reports stuck, billing"
    assert read_by("orders", known) == "reports"
    slow = problems(
        billing=(ProblemKind.GROUP_BEHIND, Severity.AMBER), reports=(ProblemKind.GROUP_STUCK, Severity.RED)
    )
    assert read_by("payments", known, slow) == "✕ reports stuck, ▲ billing falling behind"
    left = problems(billing=(ProblemKind.GROUP_BEHIND, Severity.NOTE))
    assert read_by("payments", known, left) == "billing, reports"


def test_a_short_cell_keeps_the_name() -> None:
    cell = look(ConsumerIndexer(), groups(REPORTS), WRONG).cell(topic("payments"))
    assert isinstance(cell, tuple)
    assert plain(cut_line(cell, 10)) == "✕ reports"


def test_many_readers_are_counted() -> None:
    many = groups(*(detail(f"g{number}", WELL) for number in range(9)))
    assert read_by("orders", many) == "g0, g1, g2, g3 and 5 more"


def test_nobody_is_known_only_where_all_groups_are() -> None:
    known = groups(REPORTS)
    assert read_by("clicks", known) == "none"
    hidden = replace(REPORTS, is_partial=True)
    for unsure in (
        EMPTY_GROUPS,
        groups(REPORTS, is_listed=False),
        groups(REPORTS, stale_coordinators=frozenset({1})),
        groups(REPORTS, faults=(ReadFailure("list of groups", "broker 1", "no answer", NOW),)),
        groups(hidden),
        groups(replace(REPORTS, parts=None)),
        view(listed("reports"), listed("new"), details={"reports": REPORTS}),
    ):
        assert read_by("clicks", unsure) == "?"
    assert plain(look(ConsumerIndexer(), known, WRONG).cell(topic("__x", is_internal=True))) == ""


def test_what_is_new_is_seen_and_the_rest_is_kept() -> None:
    book = ConsumerIndexer()
    first = look(book, groups(REPORTS), WRONG)
    known = groups(REPORTS, BILLING)
    later = look(book, known, WRONG)
    assert [reader.name for reader in later.for_topic("payments")] == ["reports", "billing"]
    assert [reader.name for reader in first.for_topic("payments")] == ["reports"]
    assert look(book, known, WRONG) is later
    assert look(book, known, ProblemsSnapshot()).for_topic("payments")[0].problem is None


def test_many_groups_are_looked_at_in_slices() -> None:
    large = [part(index, 5, 5) for index in range(BATCH_SIZE)]
    known = groups(*(detail(f"g{number}", *large) for number in range(3)))
    book = ConsumerIndexer()
    assert len(list(book.update(known, WRONG))) == 3
    assert len(look(book, known, WRONG).for_topic("orders")) == 3


def test_a_sink_that_failed_is_a_reader_in_trouble_whether_or_not_it_ever_read() -> None:
    sink = Connector("to-s3", "sink", FAILED, "w", topics=("orders",), group="connect-to-s3")
    failed = Problem(ProblemKind.CONNECTOR_FAILED, ProblemSubject(connector="to-s3"), Severity.RED)
    known = groups(BILLING, detail("connect-to-s3", WELL))
    for seen in (known, groups(BILLING)):
        readers = run_steps_sync(
            ConsumerIndexer().update(seen, ProblemsSnapshot((failed,)), ConnectorsSnapshot((sink,)))
        )
        assert plain(readers.cell(topic("orders"))) == "✕ to-s3 failed"
        assert plain(readers.cell(topic("payments"))) == "billing"


def test_the_group_of_connects_workers_leaves_no_doubt_about_who_reads() -> None:
    known = {"billing": detail("billing", WELL), "connect": GroupDetail("connect")}
    assert has_all_group_offsets(
        view(listed("billing"), listed("connect", protocol="connect"), details=known)
    )
    assert not has_all_group_offsets(view(listed("billing"), listed("connect"), details=known))
