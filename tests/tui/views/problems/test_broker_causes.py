"""The Problems screen explains a broker's fault beside the partitions that it affects."""

import re
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import CUT_OFF_FAULT, HUNG, BrokerState, Controller, Mode, ReadFailure
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.tui.cli.status.text import status_lines
from tests.support.broker_faults import cluster, network, with_isr
from tests.tui.builders import NOW, partition, topic
from tests.tui.cli.status.exit_codes import status_exit_code
from tests.tui.harness import console


@pytest.mark.slow
async def test_problems_screen_shows_a_broker_that_is_catching_up_as_the_cause_of_other_problems() -> None:
    async with console(
        cluster(with_isr("orders", (1, 2)), with_isr("payments", (1, 2)), with_isr("idle"))
    ) as ui:
        await ui.press("5")
        assert "broker 3 is out of sync" in ui.text
        assert "2 of 3 replicas out of sync" in ui.text
        assert "Causes 2 other problems" in ui.text


@pytest.mark.slow
async def test_problems_screen_says_which_config_to_check_if_a_broker_cannot_reach_the_quorum() -> None:
    faults = (ReadFailure(CUT_OFF_FAULT, "broker 3", "stale", NOW),)
    async with console(
        cluster(with_isr("orders", (1, 2)), states={3: BrokerState.FENCED}, faults=faults)
    ) as ui:
        await ui.press("5")
        assert "controller.quorum.bootstrap.servers" in ui.text
        assert CUT_OFF_FAULT not in ui.text
        await ui.press("1")
        assert ui.text.count("broker 3 cannot reach the quorum") == 2, "in the header and the health panel"


@pytest.mark.slow
async def test_details_of_an_isolated_broker_include_the_partitions_that_it_leads_and_who_sees_it() -> None:
    async with console(network(lambda *link: 1 in link)) as ui:
        await ui.press("5")
        assert "4 partitions under min ISR" in ui.text
        assert "At risk" not in ui.text
        await ui.press("2")
        assert "by the controller: yes   by its peers: no" in ui.text


@pytest.mark.slow
@pytest.mark.parametrize("is_hung", [True, False])
async def test_hung_broker_affects_clients_although_its_partitions_are_writable(is_hung: bool) -> None:
    faults = (ReadFailure(HUNG, "broker 3", "it may be hung", NOW),) if is_hung else ()
    async with console(
        cluster(with_isr("orders", (1, 2)), states={3: BrokerState.MISSING}, faults=faults)
    ) as ui:
        await ui.press("5")
        assert ("At risk" in ui.text) is not is_hung
        assert ("Affects" in ui.text) is is_hung
        assert ("waiting for broker 3" in ui.text) is is_hung


@pytest.mark.slow
async def test_overview_and_broker_table_name_an_isolated_broker() -> None:
    async with console(network(lambda *link: 1 in link)) as ui:
        await ui.press("1")
        assert "broker 1 is not replicating with brokers 2 and 3" in ui.text
        assert re.findall(r"✕ +(\d) .*isolated", ui.text) == ["1"]
        await ui.press("2")
        assert re.findall(r"✕ +(\d) .*isolated", ui.text) == ["1"]


def test_status_uses_the_same_word_for_an_isolated_broker() -> None:
    snapshot = network(lambda *link: 1 in link)
    lines = status_lines(snapshot, limit=None, problems=ProblemDetector().check(snapshot, now=NOW).problems)

    assert [line.split()[0] for line in lines if " isolated " in line] == ["1"]


@pytest.mark.slow
async def test_overview_blames_an_isolated_controller_and_not_the_brokers_that_miss_its_updates() -> None:
    snapshot = replace(
        network(lambda leader, follower: leader == 1),
        mode=Mode.ZOOKEEPER,
        quorum=None,
        controller=Controller(1, 7, "zookeeper"),
        faults=tuple(ReadFailure(CUT_OFF_FAULT, f"broker {each}", "stale", NOW) for each in (2, 3)),
    )
    async with console(snapshot) as ui:
        await ui.press("1")
        assert "broker 1 is not replicating with brokers 2 and 3" in ui.text
        assert re.findall(r"(.) (\d) .*(isolated|stale|cut off)", ui.text) == [
            ("✕", "1", "isolated"),
            ("▲", "2", "stale"),
            ("▲", "3", "stale"),
        ]
        assert f"may stall on {snapshot.shares[2].leaders + snapshot.shares[3].leaders} partitions" in ui.text


def test_isolated_controller_is_the_cause_even_if_only_one_topic_has_traffic() -> None:
    orders = topic(
        "orders", [partition(0, (1, 2, 3), (1,)), partition(1, (2, 3, 1)), partition(2, (3, 1, 2))]
    )
    faults = tuple(ReadFailure(CUT_OFF_FAULT, f"broker {each}", "stale", NOW) for each in (2, 3))
    snapshot = replace(
        cluster(orders),
        mode=Mode.ZOOKEEPER,
        quorum=None,
        controller=Controller(1, 7, "zookeeper"),
        faults=faults,
    )

    (cause,) = ProblemDetector().check(snapshot, now=NOW).counted_problems

    assert (cause.key, cause.impact.may_stall) == ("broker-isolated:1", 2)


def test_controller_that_cannot_connect_to_its_peers_is_the_cause_although_they_reach_it() -> None:
    rows = [partition(0, (1, 2, 3)), partition(1, (2, 3, 1), (2, 3)), partition(2, (3, 1, 2), (3, 2))]
    snapshot = replace(
        cluster(topic("orders", rows)),
        mode=Mode.ZOOKEEPER,
        quorum=None,
        controller=Controller(1, 7, "zookeeper"),
        faults=tuple(ReadFailure(CUT_OFF_FAULT, f"broker {each}", "stale", NOW) for each in (2, 3)),
    )

    (cause,) = ProblemDetector().check(snapshot, now=NOW).counted_problems

    assert (cause.key, cause.subject.peers) == ("broker-isolated:1", (2, 3))


def test_status_fails_for_a_fenced_broker_only_if_it_serves_stale_metadata() -> None:
    fenced = cluster(with_isr("orders", (1, 2)), states={3: BrokerState.FENCED})
    stale = replace(fenced, faults=(ReadFailure(CUT_OFF_FAULT, "broker 3", "stale", NOW),))

    assert (status_exit_code(fenced), status_exit_code(stale)) == (0, 1)
