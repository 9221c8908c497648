"""The implementation of `ktui config get` for several brokers, which it shows side by side."""

from collections.abc import Collection, Mapping, Sequence
from functools import partial

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import ALL_TOPICS, BROKERS
from ktui.adapters.topics.diff.config_spread import differing_broker_configs
from ktui.tui.cli.configs.reading import config_document, unknown_config_error
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Json, Report, csv_only
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe

type _Configs = Mapping[str, ConfigValue]


async def compare_brokers(
    target: ConnectionConfig,
    ids: Collection[int],
    keys: Sequence[str],
    *,
    is_all: bool,
    as_json: bool,
    as_csv: bool,
) -> int:
    """Print `keys`, or else the configs that differ or all of them, and return the exit code.

    Without `ids`, all brokers are compared. Raises AdapterError if none responds or a key does not exist.
    """
    # Only the topics' replicas reveal a broker that is down.
    async with open_cluster(target, scope=BROKERS if ids else ALL_TOPICS) as cluster:
        snapshot = await cluster.snapshot()
        brokers = sorted(ids or (broker.id for broker in snapshot.brokers))
        client = KafkaClient(cluster.pool, timeout_s=target.timeout_s)
        results = await gather_all(_read(client, broker) for broker in brokers)
    found = dict(zip(brokers, results, strict=True))
    known = {broker: each for broker, each in found.items() if not isinstance(each, AdapterError)}
    errors = {broker: each for broker, each in found.items() if isinstance(each, AdapterError)}
    if errors and not known:
        raise next(iter(errors.values()))
    names = _select_names(known, keys, is_all=is_all)
    same = f"No configs differ between {len(known)} brokers."
    if len(known) == 1:
        same = "There is only one broker to compare. Use --all to show its configs."
    report = Report(
        rows=names,
        gaps=[
            safe(f"could not read the configs of broker {broker}: {error}")
            for broker, error in errors.items()
        ],
        document=lambda name: {"name": name, "brokers": _broker_documents(known, name)},
        envelope=lambda: {"brokers": list(known), "configs": ROWS},
        csv_rows=partial(_broker_documents, known),
        columns=[
            *csv_only("broker"),
            Column("NAME", "name", safe),
            *csv_only("value", "source", "sensitive", "read_only"),
            *(
                Column(str(one), "brokers", partial(_cell, known.get(one)), in_csv=False, is_essential=True)
                for one in brokers
            ),
        ],
        text=None if names else lambda: [fit_text(same)],
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def _read(client: KafkaClient, broker: int) -> _Configs | AdapterError:
    try:
        return await client.on_broker(
            ApiKey.DESCRIBE_CONFIGS, broker, partial(describe_broker_configs, broker_id=broker)
        )
    except AdapterError as error:
        return error


def _select_names(known: Mapping[int, _Configs], keys: Sequence[str], *, is_all: bool) -> list[str]:
    existing = {name for configs in known.values() for name in configs}
    if missing := set(keys) - existing:
        raise unknown_config_error(f"broker {next(iter(known))}", min(missing))
    return sorted(set(keys) or existing) if keys or is_all else differing_broker_configs(known.values())


def _cell(configs: _Configs | None, name: str) -> str:
    """Return a broker's value, which is unknown if it is sensitive or the broker has not responded."""
    if configs is None or (name in configs and configs[name].is_sensitive):
        return UNKNOWN
    return (safe(configs[name].value or "") if name in configs else "") or "-"


def _broker_documents(known: Mapping[int, _Configs], name: str) -> list[Json]:
    return [
        {"broker": broker, **config_document(configs[name])}
        for broker, configs in known.items()
        if name in configs
    ]
