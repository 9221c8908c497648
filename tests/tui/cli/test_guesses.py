"""A command line with the habits of another tool runs, or fails with what does."""

import re
import shlex
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.configs import commands as config_commands
from ktui.tui.cli.configs import reading as config_reading
from ktui.tui.cli.guesses.flags import ALIASES, IMPLIED, SHORT_FLAGS
from ktui.tui.cli.guesses.vocabulary import POINTERS, SAME_COMMANDS
from ktui.tui.cli.help_pages import command_path
from ktui.tui.cli.root import command_line
from ktui.tui.cli.suggestions import GUARD_OPTIONS
from ktui.tui.profiles.config import config_path
from tests.tui.cli.command_tree import COMMANDS, flags_of
from tests.tui.cli.example_parser import parse
from tests.tui.cli.usage_errors import usage_error


def parsed(line: str) -> tuple[str, dict[str, Any]]:
    context = parse(shlex.split(line))
    return command_path(context), context.params


SAME = """
    topics = topic list
    topics list = topic list
    topic ls = topic list
    list topics = topic list
    get topics -o json = topic list --json
    get topic -p prod orders = topic describe orders -p prod
    get topic --json orders = topic describe orders --json
    describe topic/orders = topic describe orders
    topic show orders --format=json = topic describe orders --json
    topic -b h:1 list = topic list -b h:1
    topic list --brokers h:1 --all = topic list -b h:1
    topic list --context prod -ocsv = topic list -p prod --csv
    topic --bootstrap-server h:1 --list = topic list -b h:1
    kafka-topics.sh --describe --topic orders = topic describe orders
    topics --describe --under-replicated-partitions = topic list --under-replicated-partitions
    kafka topic list = topic list
    create topic t --replicas 3 --dry-run = topic create t --replication-factor 3 --dry-run
    topic create --name t -r 3 = topic create t --replication-factor 3
    delete topic t = topic delete t
    topic traffic t --from 2h = topic traffic t --since 2h
    topic keys t --limit 3 = topic keys t --top 3
    topic partitions t = partition list t
    topic config get t = config get t
    get nodes -o wide = broker list
    brokers = broker list
    broker get 1 = broker describe 1
    broker describe --id 1 --broker h:1 = broker describe 1 -b h:1
    broker why --broker 1 = broker why 1
    broker config 1 = config get --broker 1
    cluster info = status
    cluster health -b h:1 = status -b h:1
    cluster partitions list -t t = partition list t
    consumer-groups --describe --group g = group describe g
    consumer group list = group list
    group lag = group list --lag
    lag g = group describe g
    group reset -g g -t t --to start = group reset g --topic t --to-earliest
    consume t --since 1h --limit 5 = tail t --from 1h --max 5
    topic consume t -o start --num 5 = tail t --from earliest --max 5
    consume -C -t t -o -5 -e -J = tail t --from -5 --json
    tail t -o 42 -k c42 -w = tail t --from +42 --key c42 -f
    tail t --key -k -o json = tail t --key=-k --json
    topic produce t -K: -H a=b = produce t --key-separator : --header a=b
    dlq send-back t --max 3 = dlq send-back t --first 3
    config describe --topic t = config get --topic t
    config get-contexts = profile list
    context list -b h:1 = profile list
    security acl list = acl list
    registry subject list = schema list
    schema get s = schema show s
    connect status c = connector describe c
    metadata-quorum describe --status = quorum describe
    events -f = events
"""
POINTED = """
    localhost:9092 -> '-b localhost:9092'
    status kafka1:9092,kafka2:9092 -> '-b kafka1:9092,kafka2:9092'
    ls -> 'ktui topic list'
    share-group delete queue --confirm queue -> groups of every type
    kafka-share-groups.sh --list -> groups of every type
    topic config orders retention.ms=1 -> 'ktui config set --topic TOPIC KEY=VALUE'
    quorum remove --broker 1 -> options for IDs
    list-topics -> 'ktui topic list'
    topic orders -> 'ktui topic describe orders'
    partitions orders -> 'ktui partition list orders'
    topic describe -> 'ktui topic list'
    topic list --under-replicated -> '--under-replicated-partitions'
    topic list -X a=b -> -c FILE
    topic list -o yaml -> --json or --csv
    topic list --brokers 1 -> -b HOST:PORT
    topic create t -p 3 -> '--partitions 3'
    topic create t -c cleanup.policy=compact -> '--config KEY=VALUE'
    topic create t 3 -> --partitions 3
    topic add-partitions t --num 3 -> 'ktui topic alter TOPIC --partitions N'
    topic config set t a=b -> 'ktui config set --topic TOPIC KEY=VALUE'
    topic reassign t -> 'ktui partition reassign'
    topic delete t --yes -> --confirm NAME
    remove topic t -> 'ktui topic delete'
    topics --delete --topic t -> 'ktui topic delete'
    group seek g --to start -> 'ktui group reset GROUP
    group reset g --earliest -> '--to-earliest'
    partition list --under-replicated -> --state under-replicated
    partition cancel -a -> No such option
    partition reassign --brokers 1,2 -> --assignment
    tail -n 10 t -> --max N
    tail t -c 5 -> '--max 5'
    logs t -> 'ktui tail TOPIC'
    records -> 'ktui tail TOPIC'
    produce t hello -> standard input
    status -w -> --watch 10s
    status --timeout 0 -> 0.1s to 1h
    -b h:1 -L -> 'ktui broker list'
    -C -t t -> 'ktui tail TOPIC'
    config use-context prod -> 'ktui -p NAME'
    config get broker 1 -> --broker 1
    config set t a=b -b h:1 -> ktui config set
    config delete t a -b h:1 -> --topic
    urp -> 'ktui --screen urp'
    acl list --user alice -> --principal
    broker pause 1 -> The commands are list, describe
    lag --topic t -> 'ktui topic describe TOPIC'
    cluster unregister --id 3 -> 'ktui broker unregister ID'
    kafka-cluster.sh unregister --id 3 -> 'ktui broker unregister ID'
    elect -> 'ktui partition elect'
"""


@pytest.mark.parametrize("pair", [*map(str.strip, SAME.strip().splitlines())])
def test_guess_with_the_same_meaning_runs(pair: str) -> None:
    guess, native = pair.split(" = ")
    assert parsed(guess) == parsed(native)


@pytest.mark.parametrize("pair", [*map(str.strip, POINTED.strip().splitlines())])
def test_other_guess_fails_with_what_works(pair: str) -> None:
    guess, pointer = pair.split(" -> ")
    assert pointer in usage_error(guess)


@pytest.mark.parametrize("line", ["xyzzy", "status --xyzzy", "status --booker", "acl list --zone"])
def test_nothing_is_suggested_if_nothing_is_close(line: str) -> None:
    assert re.fullmatch(r"No such \w+:? \S+ \(see .*--help\)", usage_error(line))


@pytest.mark.slow
def test_every_phrase_leads_to_a_command_that_exists() -> None:
    for phrase, meant in SAME_COMMANDS.items():
        name = " t" if meant in ("tail", "produce") else " 1" if meant.endswith("--broker") else ""
        assert parsed(phrase + name) == parsed(meant + name)
    for phrase, pointer in POINTERS.items():
        assert pointer in usage_error(phrase)
        for words in re.findall(r"'ktui (\w[^']*)'", pointer):
            (path,) = (path for path in COMMANDS if f"{words} ".startswith(f"{path} "))
            assert set(re.findall(r"--[a-z-]+", words)) <= flags_of(path) - GUARD_OPTIONS


def test_no_flag_is_translated_into_one_that_lifts_a_safeguard() -> None:
    assert GUARD_OPTIONS.isdisjoint(
        {*SHORT_FLAGS.values(), *(flag for each in ALIASES.values() for flag in each)}
    )
    assert IMPLIED.keys() <= COMMANDS.keys()


def test_profile_name_is_not_mistaken_for_a_partition_count_or_a_command() -> None:
    config_path().parent.mkdir(parents=True)
    config_path().write_text("[profiles.3]\nzookeeper = 'h:1'\n")
    with pytest.raises(ConfigError, match="Topic names"):
        usage_error("topic create a/b -p 3")
    assert "'ktui -p 3'" in usage_error("3")


@pytest.mark.parametrize(
    ("words", "owner", "keys"),
    [("orders", "orders", ()), ("orders a b", "orders", ("a", "b")), ("orders --broker 1", "1", ("orders",))],
)
def test_argument_of_config_get_is_a_topic_only_without_a_resource_option(
    words: str, owner: str, keys: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(config_reading, "show_configs", show := AsyncMock())
    monkeypatch.setattr(config_commands, "run_command", lambda work: work().close())
    command_line().main(["config", "get", *words.split(), "-b", "127.0.0.1:1"], standalone_mode=False)
    assert (show.call_args.args[1].name, show.call_args.args[2]) == (owner, keys)


@pytest.mark.parametrize(
    ("guess", "native"),
    [
        ("version", "--version"),
        ("help", "--help"),
        ("help topics create", "topic create --help"),
        ("topic help", "topic --help"),
    ],
)
def test_help_and_version_are_commands_too(
    guess: str, native: str, capsys: pytest.CaptureFixture[str]
) -> None:
    printed = []
    for line in (guess, native):
        command_line().main(line.split(), prog_name="ktui", standalone_mode=False)
        printed.append(capsys.readouterr().out)
    assert printed[0] == printed[1] != ""


@pytest.mark.parametrize(
    "line", ["connect topics", "connect topic delete zz", "registry config get --topic zz"]
)
def test_namespace_of_another_service_is_not_dropped_before_a_kafka_noun(line: str) -> None:
    assert f"No such command '{line.split()[1]}'" in usage_error(line)
