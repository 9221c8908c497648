"""The names that `--screen` accepts match the catalogue of screens."""

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.paths import parse_location
from ktui.tui.actions.screens import SCREENS as CATALOGUE
from ktui.tui.cli.recordings.demo import demo
from ktui.tui.cli.recordings.replay import replay
from ktui.tui.cli.root import command_line
from ktui.tui.cli.screens import RECORDED, SCREENS, SYNONYMS
from ktui.tui.console.settings import ConsoleSettings

TOP_LEVEL = [screen for screen in CATALOGUE if screen.help and not screen.argument.is_required]


def test_screen_option_accepts_every_top_level_screen() -> None:
    assert list(SCREENS) == [screen.name for screen in TOP_LEVEL]
    assert list(SYNONYMS) == [word for screen in TOP_LEVEL for word in screen.words]


def test_screen_name_aliases_resolve_to_the_corresponding_screens() -> None:
    assert ConsoleSettings("test", first_screen="records").initial_location == Location("tail")
    assert parse_location("/reassignments") == Location("reassignments")


def test_web_addresses_do_not_accept_the_names_that_only_stored_files_keep() -> None:
    assert parse_location("/moves") is None
    assert parse_location("/may-stop/2") is None


def test_screen_names_ignore_case() -> None:
    for command in (command_line(), demo, replay):
        (option,) = (param for param in command.params if param.name == "screen")
        assert option.type.convert("Topics", option, None) == "topics"


def test_replay_screen_option_offers_only_the_screens_available_in_a_replay() -> None:
    assert list(RECORDED) == [screen.name for screen in TOP_LEVEL if screen.in_replay is not False]
