"""The implementation of `ktui config get` for several topics, which it groups by value and source."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.adapters.polling.scope import ALL_TOPICS
from ktui.adapters.topics.diff.config_spread import TopicsWithValue, group_topics
from ktui.tui.cli.configs.reading import config_document, unknown_config_error, value_text
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Json, Report, csv_only
from ktui.tui.cli.selection import report_unmatched, select_topics
from ktui.tui.text.sanitise import safe

_MAX_NAMED: Final = 3
"""The most topics that are named for an inherited value or a failure. Every topic with an override is named."""


def _names_text(group: TopicsWithValue) -> str:
    is_override = group.config.source is ConfigSource.TOPIC
    return safe(", ".join(group.topics) if is_override else first_few(group.topics, _MAX_NAMED))


def _columns(*, has_one_key: bool) -> list[Column[TopicsWithValue]]:
    """Return the columns. The table has a row per value, and CSV a row per topic."""
    return [
        *csv_only("topic"),
        Column("NAME", "name", lambda group: safe(group.config.name), in_table=not has_one_key),
        Column("VALUE", "value", lambda group: value_text(group.config), is_essential=True),
        Column("SOURCE", "source", lambda group: group.config.source.value),
        *csv_only("sensitive", "read_only"),
        Column("COUNT", "topics", lambda group: str(len(group.topics)), in_csv=False, is_right=True),
        Column("TOPICS", "topics", _names_text, in_csv=False),
    ]


async def show_configs_of_topics(
    target: ConnectionConfig,
    words: Sequence[str],
    keys: Sequence[str],
    *,
    is_all: bool,
    as_json: bool,
    as_csv: bool,
) -> int:
    """Print the values of `keys`, or else the overrides or all configs, and return the exit code.

    Raises RequestError if a key does not exist.
    """
    async with open_cluster(target, needs_configs=True, scope=ALL_TOPICS) as cluster:
        topics, errors = select_topics(require_topics(await cluster.snapshot()), words)
        names = [topic.name for topic in topics if not topic.is_deleting]
        client = KafkaClient(cluster.pool, timeout_s=target.timeout_s)
        found = await client.configs_of_topics(names, keys or None) if names else {}
    known = {name: configs for name, configs in found.items() if not isinstance(configs, RequestError)}

    def is_wanted(config: ConfigValue) -> bool:
        return config.name in keys if keys else is_all or config.source is ConfigSource.TOPIC

    groups = group_topics(known, is_wanted)
    if known and (missing := set(keys).difference(group.config.name for group in groups)):
        raise unknown_config_error(next(iter(known)), min(missing))
    report = Report(
        rows=groups,
        gaps=[*_gaps([name for name in names if name not in known], found)],
        document=_document,
        envelope=lambda: {"configs": ROWS},
        csv_rows=lambda group: ({"topic": name, **config_document(group.config)} for name in group.topics),
        columns=_columns(has_one_key=len(keys) == 1),
        if_empty=f"No overrides are set on {counted(len(known), 'topic')}. Use --all to show all effective values.",
    )
    if not known:
        report = replace(report, if_empty="")
    return report_unmatched(errors, print_report(report, as_json=as_json, as_csv=as_csv))


def _document(group: TopicsWithValue) -> Json:
    return {**config_document(group.config), "topics": group.topics}


def _gaps(unread: Sequence[str], found: Mapping[str, object]) -> Iterator[str]:
    if unread:
        reason = found.get(unread[0], "the response does not include the topic")
        yield safe(f"could not read the configs of {first_few(unread, _MAX_NAMED)}: {reason}")
