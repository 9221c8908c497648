"""The application frame: first paint, data age, pause, navigation, command line and help."""

from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.connections.blocking.guard import unanswered_brokers
from ktui.adapters.client.connections.blocking.slots import ClusterSlots, UnansweredRequest
from ktui.adapters.cluster.model import NO_BROKER, OTHER_CLUSTER, ReadFailure
from tests.tui.builders import NOW, kraft, small, topic, without_broker_2, zookeeper
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_console_draws_its_header_and_tabs_while_still_connecting() -> None:
    async with console() as ui:
        assert ui.header == "local  ○ connecting…"
        assert "─ Loading…" in ui.text
        assert "  ".join(ui.lines[1].split()[:4]) == "1  Overview  2  Brokers"
        assert ui.keys.endswith(": cmd  ? help  q quit")


async def test_connection_error_is_shown_while_the_console_retries() -> None:
    async with console() as ui:
        ui.feed.error = "127.0.0.1:1: connect: refused"
        await ui.pass_time(1)
        assert "▲ NOT CONNECTED" in ui.header
        assert "▲ 127.0.0.1:1: connect: refused" in ui.text
        assert "Retrying automatically." in ui.text
        ui.feed.error = None
        await ui.publish(small())
        assert "● OK" in ui.header
        assert "Retrying automatically." not in ui.text


async def test_console_says_when_it_will_retry_after_authentication_fails() -> None:
    async with console() as ui:
        ui.feed.error = "b1:9092: SASL: no such user"
        ui.feed.login_waits_s = 540.0
        await ui.pass_time(1)
        assert "Retrying authentication in 9m. Press r to retry now." in ui.text
        ui.feed.login_waits_s = float("inf")
        await ui.pass_time(1)
        assert "Authentication is not retried automatically" in ui.text
        assert "Retrying automatically" not in ui.text
        await ui.press("r")
        assert ui.feed.retries == 1


async def test_tunnel_error_is_shown_when_all_brokers_are_unreachable() -> None:
    """A broken SSH tunnel would otherwise look like dead brokers."""
    async with console(small()) as ui:
        ui.feed.error = "cannot open an SSH connection to bastion: Connection refused"
        await ui.publish(replace(small(), faults=(ReadFailure(*NO_BROKER, "silent", NOW, blocks=True),)))
        assert "✕ All 3 brokers unreachable" in ui.header
        for key in "123":
            await ui.press(key)
            assert "▲ cannot open an SSH connection to bastion: Connection refused" in ui.text
        ui.feed.error = None
        await ui.publish(small())
        assert "bastion" not in ui.text


async def test_refresh_key_switches_to_the_new_cluster_after_a_cluster_id_mismatch() -> None:
    cluster = Mock(switch_to_replacement=AsyncMock())
    async with console(small(), cluster=cluster) as ui:
        ui.feed.error = "b1:9092 belongs to cluster B, not A"
        await ui.publish(
            replace(small(), faults=(ReadFailure(*OTHER_CLUSTER, ui.feed.error, NOW, blocks=True),))
        )
        assert "unless --expect-cluster-id is set." in ui.text
        await ui.press("r")
        await ui.publish(small())
        await ui.press("r")
        cluster.switch_to_replacement.assert_called_once()


async def test_wide_overview_says_no_brokers_yet_if_the_cluster_has_none() -> None:
    """Every metadata log starts in this state."""
    async with console(kraft([], brokers=()), size=(160, 45)) as ui:
        assert "no brokers yet" in ui.text


async def test_long_connection_error_is_wrapped_rather_than_truncated() -> None:
    async with console() as ui:
        ui.feed.error = "b.example:9092: name: " + "the name cannot be resolved " * 4 + "at all"
        await ui.pass_time(1)
        assert "at all" in ui.text
        assert "Retrying automatically." in ui.text


async def test_very_long_connection_error_is_shown_in_full_before_any_data_loads() -> None:
    async with console() as ui:
        ui.feed.error = "b.example:9092: TLS: " + "the certificate is not trusted here " * 9 + "at all"
        await ui.pass_time(1)
        assert "at all" in ui.text
        assert "Retrying automatically." in ui.text
        await ui.press("3")
        assert "at all" in ui.text
        assert "Retrying automatically." in ui.text


async def test_every_key_ends_the_rest_of_the_feed() -> None:
    async with console(small()) as ui:
        assert ui.feed.rests_ended == 0
        await ui.press("3", "down", "slash", "a")
        assert ui.feed.rests_ended >= 4


async def test_repeated_message_shows_one_toast() -> None:
    async with console(small()) as ui:
        for _ in range(10):
            await ui.press("r")
        assert ui.feed.refreshes == 10
        assert ui.text.count("Refreshing.") == 1


async def test_retry_zookeeper_command_unblocks_requests_that_were_suspended_after_a_timeout() -> None:
    async with console(small()) as ui:
        cluster_id = ui.app.state.snapshot.cluster_id
        slot = ClusterSlots(cluster_id).for_broker(1)
        assert slot.lock.try_acquire()
        slot.write(UnansweredRequest(sent_at=0, overdue_at=0))
        slot.lock.release()
        await ui.press("r")
        assert unanswered_brokers(cluster_id) == [1]
        await ui.press("colon", *"retry-zookeeper", "enter")
        assert unanswered_brokers(cluster_id) == []
        assert "Requests that need ZooKeeper are allowed" in ui.text


async def test_only_the_latest_toast_is_shown_after_several_shortcuts_are_pressed() -> None:
    async with console(small()) as ui:
        await ui.press("less_than_sign", "less_than_sign", "U", "r")
        assert "Refreshing." in ui.text
        assert "rarely" not in ui.text
        assert "Times are shown" not in ui.text


async def test_header_flags_the_data_as_stale_when_updates_stop() -> None:
    async with console(small()) as ui:
        assert ui.header.endswith("live")
        await ui.pass_time(1.5)
        assert ui.header.endswith("live")
        await ui.pass_time(1.5)
        assert ui.header.endswith("3s old")
        await ui.pass_time(11)
        assert "▲ STALE 14s" in ui.header
        ui.feed.mark_response()
        await ui.pass_time(0)
        assert ui.header.endswith("live")
        assert "● OK" in ui.header


async def test_paused_console_keeps_showing_the_old_cluster_state_until_resumed() -> None:
    async with console(small()) as ui:
        await ui.press("p")
        await ui.publish(without_broker_2(small()))
        assert "● OK" in ui.header
        assert " down" not in ui.text
        await ui.pass_time(7)
        assert ui.header.endswith("PAUSED 7s")
        ui.feed.mark_response()
        await ui.press("p")
        assert "orders is under min ISR" in ui.header
        assert "✕ 2 b down" in " ".join(ui.text.split())


async def test_console_shows_the_newest_cluster_state_after_a_burst_of_updates() -> None:
    async with console(small()) as ui:
        for _ in range(50):
            ui.feed.publish(small())
        ui.feed.publish(without_broker_2(small()))
        await ui.settle()
        assert "2/3 brokers" in ui.header


async def test_user_can_switch_screens_with_the_number_keys_and_go_back_with_escape() -> None:
    async with console(small()) as ui:
        for key, title in (
            ("2", "Brokers  3"),
            ("3", "Topics  4"),
            ("4", "Partitions  30"),
            ("5", "No problems found"),
        ):
            await ui.press(key)
            assert ui.lines[2].startswith(title)
        await ui.press("9")
        assert ui.lines[2].startswith("Quorum  KRaft")
        await ui.press("3", "enter")
        assert ui.lines[2].startswith("audit.log  ID")
        await ui.press("escape")
        assert ui.lines[2].startswith("Topics")
        await ui.press("enter", "q")
        assert ui.lines[2].startswith("Topics")


async def test_q_key_quits_when_there_is_no_previous_screen() -> None:
    async with console(small()) as ui:
        await ui.press("3", "q")
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_code == 0


async def test_ctrl_c_exits_with_code_130() -> None:
    async with console(small()) as ui:
        await ui.press("ctrl+c")
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_code == 130
    assert ui.feed.stopped


async def test_command_bar_passes_the_typed_argument_to_the_screen_that_it_opens() -> None:
    async with console(small()) as ui:
        await ui.press("colon")
        await ui.type("topics pay")
        assert ui.lines[-2].startswith(":topics pay")
        await ui.press("enter")
        assert ui.lines[2].startswith("Topics  1 of 5")
        assert "/pay" in ui.lines[2]
        await ui.press("colon")
        await ui.type("broker 2")
        await ui.press("enter")
        assert ui.lines[2].startswith("Broker 2  10.0.0.12:9092  up  30 partitions")
        await ui.press("colon")
        await ui.type("topic orders")
        await ui.press("enter")
        assert ui.lines[2].startswith("orders  ID ")


async def test_command_bar_shows_an_error_for_an_unknown_command() -> None:
    async with console(small()) as ui:
        await ui.press("colon")
        await ui.type("nonsense")
        await ui.press("enter")
        await ui.until(lambda: "Unknown command 'nonsense'" in ui.text)


async def test_tab_completes_a_topic_name_in_the_command_bar() -> None:
    async with console(small()) as ui:
        await ui.press("colon")
        await ui.type("topic pa")
        await ui.press("tab", "enter")
        assert ui.lines[2].startswith("payments  ID")


@pytest.mark.extended
async def test_q_in_the_command_bar_quits_from_any_screen() -> None:
    async with console(small()) as ui:
        await ui.press("3", "enter", "colon", "q", "enter")
        await ui.until(lambda: not ui.app.is_running)


async def test_characters_typed_into_the_filter_bar_do_not_trigger_shortcuts() -> None:
    async with console(small()) as ui:
        await ui.press("3", "slash")
        await ui.type("pq3")
        assert "PAUSED" not in ui.header
        assert ui.lines[-2].startswith("/pq3")
        assert ui.keys == "enter apply  esc clear  topic: group: broker: is: only  !text not  ~expr regex"


async def test_help_lists_the_commands_and_their_keys() -> None:
    async with console(small(), size=(80, 260)) as ui:
        await ui.press("3", "question_mark", "tab")
        assert ui.lines[0].startswith(" Help  Topics")
        assert ":problems [filter]       list current problems, most severe first" in ui.text
        assert ui.line_with("^d").endswith("delete the selected topic or other item")
        assert "1 not responding, 2 down, 3 out of sync" in ui.text
        await ui.press("escape")
        assert ui.lines[2].startswith("Topics")


async def test_times_toggle_between_utc_and_local_time() -> None:
    async with console(zookeeper([]), uses_utc=True) as ui:
        await ui.press("9")
        assert "Since       2026-11-23 13:00:00 UTC" in ui.text
        await ui.press("U")
        await ui.until(lambda: "Times are shown in local time." in ui.text)


async def test_refresh_interval_can_be_changed_from_the_keyboard() -> None:
    async with console(small()) as ui:
        await ui.press("r", "less_than_sign", "less_than_sign", "greater_than_sign", "greater_than_sign")
        await ui.press("greater_than_sign")
        assert ui.feed.refreshes == 1
        assert ui.feed.paces == [2.0, 4.0, 2.0, 1.0, 0.5]
        await ui.until(lambda: "Refresh rate: 2x faster." in ui.text)


async def test_read_only_console_hides_and_refuses_topic_creation_and_deletion() -> None:
    async with console(small(), is_read_only=True) as ui:
        assert "read-only" in ui.header
        await ui.press("3")
        assert "new" not in ui.keys
        assert "delete" not in ui.keys
        await ui.press("n", "ctrl+d")
        assert len(ui.app.screen_stack) == 1
        await ui.press("colon")
        await ui.type("delete orders")
        await ui.press("enter")
        await ui.until(lambda: "This console is read-only." in ui.text)


async def test_topics_stay_listed_with_a_warning_if_reading_log_dirs_times_out() -> None:
    fault = ReadFailure("log dirs", "broker 3", "did not answer in 2 s", NOW - 5)
    async with console(replace(small(), faults=(fault,))) as ui:
        await ui.press("3")
        assert ui.line_with("log dirs").startswith("▲ log dirs, broker 3: did not answer in 2 s (5s)")
        assert "payments" in ui.text
        await ui.publish(small())
        assert "log dirs" not in ui.text


async def test_custom_shortcut_opens_its_screen_and_is_shown_in_the_tab_bar() -> None:
    async with console(small(), keymap={"topics": "f3"}) as ui:
        assert "f3 Topic" in ui.lines[1]
        await ui.press("f3")
        assert ui.lines[2].startswith("Topics")


async def test_console_tells_the_background_poller_which_topics_are_on_screen() -> None:
    async with console(small()) as ui:
        assert ui.feed.visible_topics == frozenset()
        await ui.press("3")
        await ui.until(
            lambda: ui.feed.visible_topics == {t.name for t in small().topics if not t.is_internal}
        )
        await ui.press("G", "enter")
        await ui.until(lambda: ui.feed.visible_topics == {"payments"})


async def test_control_characters_from_the_cluster_are_escaped_on_every_screen() -> None:
    evil = "a\x1b]0;owned\x07\x9b2J\u202e"
    faults = (ReadFailure(evil, evil, evil, NOW),)
    snapshot = kraft([topic(evil, 2)], cluster_id=evil, metadata_version=evil, faults=faults)
    async with console(snapshot, name=evil, environment=evil) as ui:
        for keys in (("1",), ("2",), ("3",), ("3", "enter"), ("4",), ("5",), ("9",), ("3", "slash")):
            await ui.press(*keys)
            for line in ui.lines:
                assert line.isprintable(), line


async def test_console_shows_an_error_and_keeps_running_if_a_background_task_raises() -> None:
    async with console(small()) as ui:

        async def broken() -> None:
            raise RuntimeError("boom")

        ui.app.run_worker(broken(), exit_on_error=False)
        await ui.until(lambda: "Unexpected RuntimeError" in ui.text)
        await ui.press("3")
        assert ui.lines[2].startswith("Topics")


async def test_console_opens_on_the_requested_screen_or_topic() -> None:
    async with console(small(), first_screen="problems") as ui:
        assert "No problems found: 5 topics, 30 partitions, all in sync." in ui.text
    async with console(small(), first_topic="orders") as ui:
        assert ui.lines[2].startswith("orders  ID ")


async def test_a_wide_terminal_shows_more_columns_in_the_same_order() -> None:
    async with console(small(), size=(120, 40)) as ui:
        await ui.press("2")
        wide = ui.line_with("HOST").split()
        await ui.pilot.resize_terminal(80, 24)
        await ui.settle()
        narrow = ui.line_with("HOST").split()
        assert len(wide) > len(narrow)
        assert [title for title in wide if title in narrow] == narrow


async def test_choosing_partitions_in_the_command_palette_opens_the_partitions_screen() -> None:
    async with console(small()) as ui:
        await ui.press("3", "ctrl+p")
        await ui.until(lambda: len(ui.app.screen_stack) == 2)
        await ui.type("partitions")
        await ui.until(lambda: "list partitions with their leader and ISR" in ui.text)
        await ui.press("enter")
        await ui.until(lambda: ui.lines[2].startswith("Partitions  30"))


@pytest.mark.parametrize(("bound", "pressed"), [("f5", "f5"), ("f5,%", "percent_sign")])
async def test_command_without_a_default_key_can_be_bound(bound: str, pressed: str) -> None:
    async with console(small(), keymap={"reassignments": bound}) as ui:
        await ui.press(pressed)
        await ui.until(lambda: ui.app.page_stack.here.screen == "reassignments")


@pytest.mark.parametrize(
    "keymap", [{"topics": "f2", "reassignments": "3"}, {"log-levels": "", "reassignments": "V"}]
)
async def test_command_without_a_default_key_can_take_the_key_of_another(keymap: dict[str, str]) -> None:
    async with console(small(), keymap=keymap) as ui:
        await ui.press(keymap["reassignments"])
        await ui.until(lambda: ui.app.page_stack.here.screen == "reassignments")


async def test_added_key_does_nothing_in_the_command_bar_or_a_dialog() -> None:
    async with console(small(), keymap={"reassignments": "f5"}) as ui:
        await ui.press("colon", "f5", "escape", "question_mark")
        await ui.until(lambda: ui.app.has_dialog)
        await ui.press("f5")
        assert ui.app.page_stack.here.screen == "overview"
