from __future__ import annotations

from dataclasses import replace

from ktui.adapters.cluster.model import Fault
from ktui.adapters.connectors.model import FAILED, Connector, ConnectorsView
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.view import EMPTY_GROUPS, GroupsView
from ktui.adapters.problems.book import ProblemsView
from ktui.adapters.problems.model import About, Kind, Problem, Severity
from ktui.tui.lists.slices import at_once
from ktui.tui.views.topics.readers import AT_ONCE, ReaderBook, Readers, knows_all
from ktui.widgets.text.cells import plain
from ktui.widgets.text.fitting import cut_line
from tests.tui.builders import NOW, topic
from tests.tui.made_up_groups import detail, listed, part, view

STUCK = part(0, 10, 60, topic="payments", status=LagStatus.STALLED)
WELL = part(0, 60, 60, status=LagStatus.OK)


def groups(*details: GroupDetail, **changes: object) -> GroupsView:
    known = {one.name: one for one in details}
    return view(*map(listed, known), **{"details": known, **changes})


def problems(**kinds: tuple[Kind, Severity]) -> ProblemsView:
    return ProblemsView(tuple(Problem(kind, About(group=name), how) for name, (kind, how) in kinds.items()))


REPORTS = detail("reports", STUCK, WELL)
BILLING = detail("billing", replace(WELL, topic="payments"))
WRONG = problems(reports=(Kind.GROUP_STUCK, Severity.RED))


def look(book: ReaderBook, known: GroupsView, wrong: ProblemsView) -> Readers:
    return at_once(book.update(known, wrong))


def read_by(name: str, known: GroupsView, wrong: ProblemsView = WRONG) -> str:
    return plain(look(ReaderBook(), known, wrong).cell(topic(name)))


def test_the_worst_reader_comes_first_with_its_sign_where_it_is_in_trouble() -> None:
    known = groups(BILLING, REPORTS)
    assert read_by("payments", known) == "✕ reports stuck, billing"
    assert read_by("orders", known) == "reports"
    slow = problems(billing=(Kind.GROUP_BEHIND, Severity.AMBER), reports=(Kind.GROUP_STUCK, Severity.RED))
    assert read_by("payments", known, slow) == "✕ reports stuck, ▲ billing falling behind"
    left = problems(billing=(Kind.GROUP_BEHIND, Severity.NOTE))
    assert read_by("payments", known, left) == "billing, reports"


def test_a_short_cell_keeps_the_name() -> None:
    cell = look(ReaderBook(), groups(REPORTS), WRONG).cell(topic("payments"))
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
        groups(REPORTS, faults=(Fault("list of groups", "broker 1", "no answer", NOW),)),
        groups(hidden),
        groups(replace(REPORTS, parts=None)),
        view(listed("reports"), listed("new"), details={"reports": REPORTS}),
    ):
        assert read_by("clicks", unsure) == "?"
    assert plain(look(ReaderBook(), known, WRONG).cell(topic("__x", is_internal=True))) == ""


def test_what_is_new_is_seen_and_the_rest_is_kept() -> None:
    book = ReaderBook()
    first = look(book, groups(REPORTS), WRONG)
    known = groups(REPORTS, BILLING)
    later = look(book, known, WRONG)
    assert [reader.name for reader in later.for_topic("payments")] == ["reports", "billing"]
    assert [reader.name for reader in first.for_topic("payments")] == ["reports"]
    assert look(book, known, WRONG) is later
    assert look(book, known, ProblemsView()).for_topic("payments")[0].problem is None


def test_many_groups_are_looked_at_in_slices() -> None:
    large = [part(index, 5, 5) for index in range(AT_ONCE)]
    known = groups(*(detail(f"g{number}", *large) for number in range(3)))
    book = ReaderBook()
    assert len(list(book.update(known, WRONG))) == 3
    assert len(look(book, known, WRONG).for_topic("orders")) == 3


def test_a_sink_that_failed_is_a_reader_in_trouble_whether_or_not_it_ever_read() -> None:
    sink = Connector("to-s3", "sink", FAILED, "w", topics=("orders",), group="connect-to-s3")
    failed = Problem(Kind.CONNECTOR_FAILED, About(connector="to-s3"), Severity.RED)
    known = groups(BILLING, detail("connect-to-s3", WELL))
    for seen in (known, groups(BILLING)):
        readers = at_once(ReaderBook().update(seen, ProblemsView((failed,)), ConnectorsView((sink,))))
        assert plain(readers.cell(topic("orders"))) == "✕ to-s3 failed"
        assert plain(readers.cell(topic("payments"))) == "billing"


def test_the_group_of_connects_workers_leaves_no_doubt_about_who_reads() -> None:
    known = {"billing": detail("billing", WELL), "connect": GroupDetail("connect")}
    assert knows_all(view(listed("billing"), listed("connect", protocol="connect"), details=known))
    assert not knows_all(view(listed("billing"), listed("connect"), details=known))
