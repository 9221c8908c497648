from dataclasses import replace

from ktui.adapters.cluster.model import (
    NO_BROKER,
    BrokerState,
    ClusterSnapshot,
    ControllerProbe,
    Migration,
    Mode,
    QuorumReplica,
    ReadFailure,
)
from ktui.tui.text import quorum_lag
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.brokers import rows as brokers
from ktui.tui.views.quorum import rows as quorum
from ktui.widgets.text.cells import TextRun, Tone, plain
from tests.support.broker_faults import NEW_DISK, OLD_DISK, cluster, replaced_voter, replica
from tests.tui.builders import NOW, kraft, small, without_broker_2, zookeeper
from tests.tui.builders import quorum as made
from tests.tui.states import no_quorum

UTC = TimeFormatter(is_utc=True)
BEHIND = kraft([], quorum=made(lag=400, behind_s=90))


def texts(lines: tuple[quorum.Line, ...]) -> list[str]:
    return [plain(line) for line in lines]


def test_time_lag_takes_precedence_over_offset_lag_in_deciding_if_a_replica_is_caught_up() -> None:
    assert quorum_lag.is_caught_up(QuorumReplica(1, 10, 5_000, 0.4)) is True
    assert quorum_lag.is_caught_up(QuorumReplica(1, 10, 0, 60.0)) is False
    assert quorum_lag.is_caught_up(QuorumReplica(1, 10, 3, None)) is True
    assert quorum_lag.is_caught_up(QuorumReplica(1, 10, 300, None)) is False
    assert quorum_lag.is_caught_up(QuorumReplica(1, None, None, None)) is None


def test_quorum_status_shows_how_many_voters_are_caught_up() -> None:
    assert quorum.majority_status(made()).text == "3/3 voters caught up"
    lost = made(behind_s=90)
    assert quorum.majority_status(lost).text == "NO MAJORITY caught up: 0 of 3"
    assert quorum.majority_status(lost).tone is Tone.BAD
    one_left = replace(lost, voters=(replace(lost.voters[0], caught_up_age_s=0.0), *lost.voters[1:]))
    assert quorum.majority_status(one_left).tone is Tone.BAD


def test_quorum_rows_list_voters_then_observers_with_their_lag() -> None:
    rows = quorum.rows(BEHIND)
    assert [row.key for row in rows] == [101, 102, 103, 1, 2, 3]
    assert [row.sign for row in rows[:2]] == ["◆", ""]
    assert [plain(cell) for cell in rows[1].cells] == [
        "102", "voter", "lagging", "4,600", "400", "1m ago", "10.0.1.102:9093", "", "",
    ]  # fmt: skip


def test_missing_quorum_observer_is_shown_as_down_rather_than_lagging() -> None:
    rows = quorum.rows(without_broker_2(small()))
    assert [plain(row.cells[2]) for row in rows if row.key in (1, 2)] == ["caught up", "down"]


def test_kraft_summary_shows_the_state_of_the_quorum_and_the_metadata_version() -> None:
    assert texts(quorum.summary_lines(small(), UTC, NOW)) == [
        "Leader      ◆ 101   epoch 7",
        "Quorum      3/3 voters caught up",
        "Committed   up to offset 5,000 (metadata log high watermark)",
        "Metadata    version 4.4-IV2",
    ]
    assert texts(quorum.summary_lines(replace(small(), mode=Mode.MIGRATING), UTC, NOW))[0].startswith(
        "Migrating from ZooKeeper"
    )


def test_quorum_summary_omits_the_epoch_that_brokers_do_not_report() -> None:
    snapshot = zookeeper([])
    assert snapshot.controller is not None
    polled = replace(snapshot, controller=replace(snapshot.controller, epoch=None, source="metadata"))
    assert texts(quorum.summary_lines(polled, UTC, NOW))[0] == "Controller  ◆ 2"


def test_quorum_summary_on_zookeeper_shows_the_controller_read_from_the_znode() -> None:
    assert texts(quorum.summary_lines(zookeeper([]), UTC, NOW)) == [
        "Controller  ◆ 2   epoch 12",
        "Address     10.0.0.12:9092",
        "Since       2026-11-23 13:00:00 UTC",
        "Source      the /controller znode",
    ]
    assert "metadata in ZooKeeper" in quorum.no_quorum_message(zookeeper([]))
    migrating = zookeeper([], mode=Mode.MIGRATING, migration=Migration(101, 1, None, None, (1, 2)))
    assert "--bootstrap-controller" in quorum.no_quorum_message(migrating)


def test_quorum_summary_explains_why_there_is_no_controller() -> None:
    lost = kraft(
        [],
        quorum=None,
        controller=None,
        controller_reason="no quorum leader",
        has_no_controller=True,
        metadata_version=None,
    )
    assert texts(quorum.summary_lines(lost, UTC, NOW))[0] == "✕ No active controller."
    assert quorum.no_quorum_message(lost) == "The quorum state is unknown: no quorum leader."
    assert quorum.no_quorum_message(kraft([], quorum=None, brokers_loaded=False)).startswith(
        "The quorum has not been loaded"
    )


def test_quorum_table_shows_the_state_of_each_node_while_there_is_no_leader() -> None:
    rows = quorum.rows(no_quorum().snapshot, UTC, NOW)
    assert [[plain(cell) for cell in row.cells[:-1]] for row in rows[:4]] == [
        ["101", "voter", "down for 12s", "5,000", "?", "13:59:48Z", "10.0.1.101:9093", "connection refused"],
        ["102", "voter", "down for 36s", "4,981", "?", "13:59:24Z", "10.0.1.102:9093", "connection refused"],
        ["103", "voter", "no leader", "5,000", "?", "now", "10.0.1.103:9093", "electing, epoch 9"],
        ["1", "observer", "waiting", "?", "?", "now", "10.0.0.11:9092", ""],
    ]


def test_quorum_summary_advises_starting_a_voter_that_is_unreachable() -> None:
    seen = with_silent_voter(small())
    probes = (
        ControllerProbe(101, "10.0.1.101:9093", True),
        ControllerProbe(103, "10.0.1.103:9093", False, NOW - 24, "connection refused"),
    )
    seen = replace(seen, controllers=probes)
    assert [plain(row.cells[2]) for row in quorum.rows(seen, UTC, NOW)][2] == "down for 24s"
    message = "▲ controller 103 is down (24s): one more failure loses the quorum.  Next: start controller 103"
    assert message in texts(quorum.summary_lines(seen, UTC, NOW))


def test_summary_and_row_agree_that_a_dead_combined_node_is_down_if_controllers_are_unreachable() -> None:
    seen = cluster(states={3: BrokerState.MISSING}, voters=[replica(3, age_s=33)])
    (state,) = (
        plain(row.cells[2])
        for row in quorum.rows(seen, UTC, NOW)
        if (plain(row.cells[0]), plain(row.cells[1])) == ("3", "voter")
    )
    assert state.startswith("down")
    assert any("controller 3 is down" in text for text in texts(quorum.summary_lines(seen, UTC, NOW)))


def with_silent_voter(snapshot: ClusterSnapshot) -> ClusterSnapshot:
    """Return the snapshot with a voter 103 that has never fetched from the leader."""
    assert snapshot.quorum is not None
    silent = QuorumReplica(103, None, None, None)
    return replace(snapshot, quorum=replace(snapshot.quorum, voters=(*snapshot.quorum.voters[:2], silent)))


def test_lagging_voters_are_described_with_time_and_record_lag() -> None:
    assert quorum_lag.lagging_voters(small()) == ()
    assert [*map(quorum_lag.describe_replica_lag, quorum_lag.lagging_voters(BEHIND))] == [
        "102 lagging 1m, 400 records",
        "103 lagging 1m, 400 records",
    ]
    assert "102 lagging" in plain(brokers.controllers_line(BEHIND))


def test_voter_that_never_fetched_is_lagging_unless_the_leader_is_new() -> None:
    gone = with_silent_voter(small())
    assert [*map(quorum_lag.describe_replica_lag, quorum_lag.lagging_voters(gone))] == [
        "103 is not responding"
    ]
    assert "103 lagging" in plain(brokers.controllers_line(gone))
    assert [plain(row.cells[2]) for row in quorum.rows(gone)][2] == "lagging"
    assert gone.controller is not None
    elected = replace(gone, controller=replace(gone.controller, since=NOW - 1))
    assert quorum_lag.lagging_voters(elected) == ()


def test_quorum_majority_is_unknown_rather_than_lost_when_voter_lag_is_unknown() -> None:
    first, *others = made().voters
    silent = [replace(voter, lag_records=None, caught_up_age_s=None) for voter in others]
    status = quorum.majority_status(replace(made(), voters=(first, *silent)))
    assert status == TextRun("majority unknown: 1 of 3 confirmed caught up", Tone.WARN)


def test_quorum_table_shows_unreachable_observers_as_not_responding_or_missing() -> None:
    silence = ReadFailure(*NO_BROKER, "connection refused", NOW - 9, blocks=True)
    seen = replace(no_quorum().snapshot, faults=(silence,))
    observers = [row for row in quorum.rows(seen, UTC, NOW) if plain(row.cells[1]) == "observer"]
    assert {(plain(row.cells[2]), plain(row.cells[5])) for row in observers} == {
        ("not responding", "?"),
        ("down", "?"),
    }


def test_quorum_table_has_one_row_per_directory_id_after_a_voters_disk_is_replaced() -> None:
    rows = {row.key: [plain(cell) for cell in row.cells] for row in quorum.rows(replaced_voter())}

    assert (rows[103, OLD_DISK][1:3], rows[103, OLD_DISK][-1]) == (["voter", "replaced"], OLD_DISK)
    assert (rows[103, NEW_DISK][1:3], rows[103, NEW_DISK][-1]) == (["observer", "caught up"], NEW_DISK)
    assert any(OLD_DISK in text for text in texts(quorum.summary_lines(replaced_voter(), UTC, NOW)))


def test_quorum_row_with_an_obsolete_directory_id_shows_no_broker_address() -> None:
    snapshot = cluster(replicas=[replica(3, OLD_DISK, age_s=20), replica(3, NEW_DISK)])

    addresses = {row.key: plain(row.cells[6]) for row in quorum.rows(snapshot)}

    assert (addresses[3, OLD_DISK], addresses[3, NEW_DISK]) == ("?", "10.0.0.13:9092")


def test_quorum_table_does_not_use_a_combined_nodes_broker_address_as_its_controller_address() -> None:
    snapshot = cluster(replicas=[replace(replica(3, NEW_DISK), is_combined=True)])

    assert {row.key: plain(row.cells[6]) for row in quorum.rows(snapshot)}[3, NEW_DISK] == "?"


def test_dual_write_names_the_option_that_reveals_the_quorum() -> None:
    snapshot = replace(kraft([], quorum=None), mode=Mode.MIGRATING)
    assert "--bootstrap-controller" in quorum.no_quorum_message(snapshot)
