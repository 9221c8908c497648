"""The flags of Kafka's own tools are translated, or the error names their equivalent."""

import re
import shlex
from pathlib import Path
from typing import Any

import pytest

from ktui.tui.cli.kafka_hints import HINTS
from ktui.tui.cli.root import command_line
from ktui.tui.cli.suggestions import GUARD_OPTIONS
from tests.tui.cli.command_tree import COMMANDS, flags_of
from tests.tui.cli.example_parser import check_values, parse
from tests.tui.cli.usage_errors import usage_error


def parsed(line: str) -> dict[str, Any]:
    return parse(shlex.split(line)).params


@pytest.mark.parametrize(
    ("command", "kafka", "native"),
    [
        ("topic create", "--create --topic t --partitions 2", "t --partitions 2"),
        ("topic describe", "--topic=a b --topic c", "a b c"),
        ("topic delete", "--topic -x --confirm -x", "--confirm -x -- -x"),
        ("topic delete", "--topic a -- --topic", "-- a --topic"),
        ("produce", "--broker-list h:1 --producer.config f --topic t", "t -b h:1 -c f"),
        ("tail", "--topic t --from-beginning --max-messages 3", "t --from earliest --max 3"),
        ("tail", "--topic t --offset 42 --consumer.config=f", "t --from +42 -c f"),
        ("tail", "--topic t --offset latest -fb h:1", "t --from latest -f -b h:1"),
        ("tail", "--key --from-beginning --topic t", "t --key=--from-beginning"),
        ("group describe", "--group a --members --verbose --group b", "a b"),
        ("group reset", "--group g --reset-offsets --all-topics --shift-by -5", "g --shift-by -5"),
        ("group reset", "--group g --topic t:0 --to-datetime 12:00", "g --topic t:0 --to-time 12:00"),
        ("config get", "--describe --entity-type brokers --entity-default", "--broker-defaults"),
        ("config set", "--entity-name t --entity-type topics --add-config a=1,b=[2,3],c=", "--topic t a=1 b=2,3 c="),
        ("config delete", "--entity-type brokers --entity-name 1 --delete-config a,b", "--broker 1 a b"),
        ("quota delete", "--entity-type users --entity-type clients --entity-default --entity-name c",
         "--user-defaults --client c"),
        ("partition elect", "--election-type UNCLEAN --topic t", "--unclean t"),
        ("partition elect", "--election-type PREFERRED --topic t", "t"),
        ("broker unregister", "--id 3", "3"),
        ("status", "--groups --broker-list h:1", "--groups -b h:1"),
        ("status", "--broker-list h:1 --groups", "--groups -b h:1"),
        ("status", "--groups 5 --broker-list h:1", "--groups 5 -b h:1"),
    ],
)  # fmt: skip
def test_kafka_cli_flags_are_translated_to_their_ktui_equivalents(
    command: str, kafka: str, native: str
) -> None:
    assert parsed(f"{command} {kafka}") == parsed(f"{command} {native}")


def test_broker_list_flag_is_accepted_before_the_subcommand() -> None:
    context = command_line().make_context("ktui", ["--broker-list", "h:1", "tail", "--topic", "t"])
    assert (context.params["bootstrap_server"], context.params["topic"]) == ("h:1", None)
    assert context.args == ["--topic", "t"]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("topic delete --topic orders.* --if-exists", "one literal name, not a regular expression"),
        ("tail --topic order*", "one literal name"),
        ("tail --topic a,b", "one literal name"),
        ("partition elect --topic orders:0", "one literal name"),
        ("topic create --topic --dry-run", "'--topic' requires an argument"),
        ("topic delete --topic -p prod", "'--topic' requires an argument"),
        ("topic create --topic t --partitions", "'--partitions' requires an argument"),
        ("topic alter a --topic b --partitions 2", "unexpected extra argument"),
        ("topic create t -b a:1 --broker-list b:1", "more than once"),
        ("--broker-list a:1 -b b:1 topic create t", "more than once"),
        ("tail t --offset -5", "expected an offset"),
        ("tail t --from-beginning=false", "does not take a value"),
        ("config set --topic t --add-config a=1,2", "expected KEY=VALUE"),
        ("config set a=1 --entity-type topics", "needs one --entity-name"),
        ("config get --entity-type users --entity-name u", "'ktui quota'"),
        ("config get --entity-type topics --entity-default", "does not apply to topics"),
        ("partition elect t --election-type dirty", "'preferred' or 'unclean'"),
        ("partition reassign --broker-list 1,2", "--assignment"),
        ("topic create t --delete", "No such option"),
        ("topic --bootstrap-server h:1 --create", "'ktui topic create'"),
        ("group --reset-offsets --group g", "'ktui group reset'"),
    ],
)
def test_kafka_flag_without_an_equivalent_is_refused(line: str, message: str) -> None:
    assert message in usage_error(line)


@pytest.mark.parametrize("path", HINTS)
def test_hints_for_unsupported_kafka_flags_suggest_only_existing_and_safe_options(path: str) -> None:
    for flag, hint in HINTS[path].items():
        assert hint in usage_error(f"{path} {flag} x")
        assert GUARD_OPTIONS.isdisjoint(re.findall(r"--[a-z-]+", hint))
        other = next((name for name in COMMANDS if re.search(rf"'ktui {name}\b", hint)), path)
        about_this, _, about_other = hint.partition(f"'ktui {other}")
        assert set(re.findall(r"--[a-z-]+", about_this)) <= flags_of(path)
        assert set(re.findall(r"--[a-z-]+", about_other)) <= flags_of(other)


@pytest.mark.parametrize("path", COMMANDS)
def test_typo_suggestions_never_include_an_option_that_bypasses_a_safety_guard(path: str) -> None:
    for guard in GUARD_OPTIONS & flags_of(path):
        assert guard not in usage_error(f"{path} {guard[:-1]}_")


def test_kafka_flag_examples_in_the_manual_parse() -> None:
    page = Path(__file__).parents[3] / "docs/reference/kafka-tools.md"
    examples = re.findall(r"^    ktui (.*)", page.read_text(), re.MULTILINE)
    assert examples
    for example in examples:
        check_values(parse(shlex.split(example)))
