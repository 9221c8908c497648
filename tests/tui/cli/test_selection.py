"""Names, patterns and `--sort` in the commands that read."""

import json
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.name_selection import select_names, select_topic_names
from ktui.adapters.rates.keys import MeasuredRate, RateMethod
from ktui.adapters.records.search.topics import match_topics
from ktui.tui.cli import text_table
from ktui.tui.cli.reports.printer import column_lines
from ktui.tui.cli.selection import expand_patterns
from ktui.tui.cli.topics.columns import list_columns
from ktui.tui.cli.topics.reading import TopicListOptions, list_topics
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.cli.ktui_runner import ktui
from tests.tui.cli.topics.topic_stage import FULL, SNAPSHOT, Stage, rows, stage

__all__ = ["stage"]
KNOWN = ("orders", "Orders.eu", "payments", "_schemas")


@pytest.mark.parametrize(
    ("words", "names", "unmatched"),
    [
        (["*"], "Orders.eu orders payments", ""),
        (["_*", "?schemas"], "_schemas", "?schemas"),
        (["payments, ord*", "orders"], "payments Orders.eu orders", ""),
        (["ORDERS", "x*"], "", "ORDERS x*"),
    ],
)
def test_words_select_topics(words: list[str], names: str, unmatched: str) -> None:
    assert select_topic_names(words, KNOWN) == (names.split(), unmatched.split())


def test_empty_word_selects_nothing_and_a_group_name_can_contain_a_wildcard() -> None:
    assert select_topic_names([""], KNOWN) == ([], [""])
    assert select_names(["app[1]"], ["app[1]", "app1"]).names == ["app[1]"]


async def test_names_are_not_listed_without_a_pattern() -> None:
    assert await expand_patterns(["b,a"], pytest.fail) == (["b", "a"], [])


@pytest.mark.parametrize(
    ("options", "names"),
    [
        ({"patterns": ("*",)}, "orders short"),
        ({"sort": "partitions"}, "short orders __consumer_offsets"),
        ({"sort": "part:asc"}, "__consumer_offsets orders short"),
        ({"sort": "size:asc"}, "orders __consumer_offsets short"),
        ({"sort": "health"}, "short __consumer_offsets orders"),
    ],
)
async def test_topic_list_selects_and_sorts(stage: Stage, options, names, capsys) -> None:
    assert await list_topics(stage.target, TopicListOptions(as_json=True, **options)) == 0
    assert [each["name"] for each in json.loads(capsys.readouterr().out)["topics"]] == names.split()


async def test_pattern_that_matches_nothing_is_reported_after_the_other_topics(stage: Stage, capsys) -> None:
    assert await list_topics(stage.target, TopicListOptions(patterns=("ord*", "x*"))) == 1
    out, err = capsys.readouterr()
    assert "orders" in out
    assert "No topic matches x*" in err


async def test_sorting_by_a_rate_needs_rates(stage: Stage) -> None:
    with pytest.raises(ConfigError, match=r"Choose from: topic, .* add --rates"):
        await list_topics(stage.target, TopicListOptions(sort="msg/s"))


@pytest.mark.slow
@pytest.mark.parametrize("noun", ["topic", "partition"])
def test_unknown_sort_column_is_a_plain_error_before_ktui_connects(noun: str) -> None:
    done = ktui(noun, "list", "--sort", "nope", "-b", closed_port())
    assert done.returncode == 2
    assert done.stderr.startswith("ktui: --sort: This table has no column 'nope'. Choose from: topic, ")


@pytest.mark.parametrize(("length", "extra_lines"), [(25, 0), (45, 0), (60, 0), (78, 1)])
def test_each_topic_takes_one_line_at_80_columns_if_its_name_can(length, extra_lines, monkeypatch) -> None:
    monkeypatch.setattr(text_table, "output_width", lambda: 80)
    names = ["a", "b", "c" * length]
    topics = [Topic(name, None, False, rows(FULL), TopicSettings(min_isr=2)) for name in names]
    snapshot = replace(
        SNAPSHOT, topics=TopicMap.of(topics), sizes=DiskSizes(by_topic=dict.fromkeys(names, 5000))
    )
    rates = dict.fromkeys(names, MeasuredRate(1.0, 100.0, RateMethod.OFFSETS))
    lines = list(column_lines(list_columns(snapshot, rates), topics, is_coloured=False))
    assert max(map(len, lines)) <= 80
    assert len([line for line in lines if not line.startswith("No room")]) == 4 + extra_lines
    assert lines[-1].startswith("No room") is (length in (45, 60))


@pytest.mark.parametrize("pattern", ["tmp-[^p]*", "tmp.{a,p*,c}", "tmp-[a,p*,c]", "(tmp|p).*"])
async def test_every_selection_of_topics_refuses_another_syntax(pattern: str) -> None:
    known = ["tmp-dev", "tmp-prod", "payments"]
    with pytest.raises(ConfigError, match=r"wildcards|bracket"):
        select_topic_names([pattern], known)
    with pytest.raises(ConfigError, match=r"wildcards|bracket"):
        match_topics(pattern, known)
    with pytest.raises(ConfigError, match=r"wildcards|bracket"):
        await expand_patterns([pattern], AsyncMock(return_value=known))


def test_negated_class_excludes_its_characters() -> None:
    assert select_topic_names(["tmp-[!p]*"], ["tmp-dev", "tmp-prod"]).names == ["tmp-dev"]
    assert select_names(["job-[^p]*"], ["job-dev", "job-prod"]).names == ["job-dev"]
