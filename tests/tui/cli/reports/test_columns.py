"""One declaration of a column gives a list command its table, its CSV and its `--sort`."""

import json

import pytest

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli import text_table
from ktui.tui.cli.acls import reading as acls
from ktui.tui.cli.brokers import listing as brokers
from ktui.tui.cli.configs import across_topics
from ktui.tui.cli.connectors import reading as connectors
from ktui.tui.cli.dlq import causes
from ktui.tui.cli.groups import list_text as groups
from ktui.tui.cli.partitions import listing as partitions
from ktui.tui.cli.partitions import reading as reassignments
from ktui.tui.cli.quotas import reading as quotas
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only, table_columns
from ktui.tui.cli.schemas import reading as schemas
from ktui.tui.cli.status.partition_table import UNHEALTHY_COLUMNS
from ktui.tui.cli.topics import keys, prefixes, producers
from ktui.tui.cli.topics import reading as topics
from ktui.tui.cli.topics.columns import list_columns
from ktui.tui.cli.topics.reading import TopicListOptions, list_topics
from ktui.tui.cli.transactions import reading as transactions
from ktui.tui.cli.users import reading as users
from tests.tui.cli.topics.topic_stage import SNAPSHOT, Stage, stage

__all__ = ["stage"]

NAME_LENGTH = Column[Topic](
    "LENGTH",
    "name_length",
    lambda topic: f"{len(topic.name)}ch",
    value=lambda topic: len(topic.name),
    is_right=True,
    drop_order=0,
    is_greatest_first=True,
)


@pytest.fixture
def topic_list(stage: Stage, capsys):
    async def run(**options) -> list[str]:
        assert await list_topics(stage.target, TopicListOptions(**options)) == 0
        return capsys.readouterr().out.splitlines()

    return run


async def test_column_added_to_topic_list_takes_one_declaration(topic_list, monkeypatch) -> None:
    old_csv = await topic_list(as_csv=True)
    old_json = await topic_list(as_json=True)
    monkeypatch.setattr(topics, "list_columns", lambda *given: [*list_columns(*given), NAME_LENGTH])

    header, *lines = await topic_list()
    assert header.split()[-3:] == ["SIZE", "LENGTH", "HEALTH"]
    assert [line[: header.index("  HEALTH")][-4:] for line in lines] == ["18ch", " 6ch", " 5ch"]

    added = ("name_length", 18, 6, 5)
    assert await topic_list(as_csv=True) == [f"{old},{new}" for old, new in zip(old_csv, added, strict=True)]
    assert await topic_list(as_json=True) == old_json

    (by_length,) = await topic_list(as_json=True, sort="length:asc")
    names = [topic["name"] for topic in json.loads(by_length)["topics"]]
    assert names == ["short", "orders", "__consumer_offsets"]

    monkeypatch.setattr(text_table, "output_width", lambda: len(header) - 1)
    assert (await topic_list())[-1] == "No room for LENGTH. Use --csv to see all."


async def test_sort_offers_the_columns_of_the_table_in_its_order(topic_list) -> None:
    with pytest.raises(ConfigError, match=r"Choose from: topic, partitions, .*bytes/s, health\.$"):
        await topic_list(sort="internal", rates_s=1)


def test_csv_has_nested_fields_and_a_row_for_each_part_of_a_row(capsys) -> None:
    report = Report(
        rows=["ab"],
        gaps=(),
        document=lambda name: {"name": name},
        envelope=lambda: {"names": ROWS},
        columns=[
            Column("NAME", "name", str.title, value=str.upper),
            Column("LETTERS", "letters", " ".join, in_csv=False),
            *csv_only("part.letter"),
        ],
        csv_rows=lambda name: [{"part": {"letter": letter}} for letter in name],
    )
    print_report(report, as_json=False, as_csv=True)
    assert capsys.readouterr().out == "name,part.letter\nAB,a\nAB,b\n"
    print_report(report, as_json=False, as_csv=False)
    assert capsys.readouterr().out == "NAME  LETTERS\nAb    a b\n"


HEADERS = {
    "topic list": (
        list_columns(SNAPSHOT, {}),
        "TOPIC,PARTITIONS,RF,MIN ISR,SIZE,MSG/S,BYTES/S,HEALTH",
        "name,id,internal,partitions,replication_factor,min_isr,size_bytes,health,"
        "rates.messages_per_s,rates.bytes_per_s,rates.method",
    ),
    "topic list --by-prefix": (
        prefixes.prefix_columns(has_rates=True),
        "PREFIX,TOPICS,PARTITIONS,SIZE,MSG/S,BYTES/S,HEALTH",
        "prefix,topics,partitions,state,size_bytes,size_is_lower_bound,"
        "rates.messages_per_s,rates.bytes_per_s,rates.is_lower_bound",
    ),
    "topic list of unhealthy partitions": (
        UNHEALTHY_COLUMNS,
        "TOPIC,PARTITION,LEADER,REPLICAS,ISR,MIN ISR,STATE",
        "topic,partition,leader,replicas,isr,min_isr,class",
    ),
    "topic keys": (
        keys._COLUMNS,
        "SHARE,SAMPLED,PARTITION,KEY",
        "key,share,partition,count,partitions,masked,key_base64,not_decoded",
    ),
    "topic producers": (
        producers._columns(),
        "PRODUCER,EPOCH,TRANSACTIONAL ID,PARTITIONS,LAST WRITE,OPEN TRANSACTION",
        "producer_id,transactional_id,partition,epoch,last_sequence,last_write,open_since_offset,transaction_status",
    ),
    "partition list": (
        partitions._columns((), lambda _: None),
        "TOPIC,PARTITION,LEADER,REPLICAS,ISR,MIN ISR,SIZE,STATE",
        "topic,partition,leader,leader_epoch,replicas,isr,offline_replicas,min_isr,state,size_bytes",
    ),
    "partition reassignments": (
        reassignments._COLUMNS,
        "PARTITION,ADDING,REMOVING,COPIED,TOTAL,DONE",
        "topic,partition,replicas,adding,removing,copied_bytes,total_bytes",
    ),
    "group list": (
        groups.list_columns({}),
        "GROUP,TYPE,COORDINATOR,MEMBERS,LAG,TIME LAG,STATE",
        "name,type,protocol,coordinator,state,members,lag,behind_s,status,lag_is_lower_bound",
    ),
    "broker list": (
        brokers._list_columns(SNAPSHOT, ()),
        "ID,ADDRESS,STATE,LEADERS,IN SYNC,SIZE,DISK,RACK",
        "id,host,port,rack,state,health,displayed_state,controller,cordoned,version,leaders,replicas,in_sync,"
        "size_bytes,disk_total_bytes,disk_free_bytes",
    ),
    "config get of one key": (
        across_topics._columns(has_one_key=True),
        "VALUE,SOURCE,COUNT,TOPICS",
        "topic,name,value,source,sensitive,read_only",
    ),
    "connector list without a cluster": (
        connectors._columns((), {}, names_connect=False),
        "CONNECTOR,TYPE,TASKS,WORKER,TOPICS,STATE",
        "name,connect,type,state,worker,tasks.running,tasks.failed,tasks.total,topics,lag,behind_s,since",
    ),
    "transaction list": (
        transactions._COLUMNS,
        "TOPIC,PARTITION,START OFFSET,HELD BACK,PRODUCER,TRANSACTIONAL ID,WAITING GROUPS,VERDICT",
        "topic,partition,producer_id,start_offset,transactional_id,verdict,reason,held_back,groups,started",
    ),
    "dlq causes": (
        causes._COLUMNS,
        "ID,COUNT,SENT BACK,SOURCE,FIRST,LAST,CAUSE",
        "id,count,sent_back,topic,first,last,exception,message",
    ),
    "schema list": (
        schemas._columns(()),
        "SUBJECT,TYPE,VERSIONS,COMPATIBILITY,TOPIC",
        "subject,type,versions,compatibility,topic",
    ),
    "acl list": (
        acls._COLUMNS,
        "PRINCIPAL,TYPE,OPERATION,RESOURCE,NAME,HOST",
        "principal,permission,operation,kind,name,pattern,host",
    ),
    "quota list": (quotas._COLUMNS, "ENTITY,LIMITS", "user,client-id,ip,quota,value"),
    "user list": (users._COLUMNS, "USER,MECHANISMS (ITERATIONS)", "name,mechanism,iterations"),
}


@pytest.mark.parametrize(("columns", "titles", "fields"), HEADERS.values(), ids=HEADERS)
def test_table_and_csv_each_keep_their_order(columns, titles: str, fields: str) -> None:
    """Moving a declaration to rearrange the table would also move a CSV column, which breaks scripts."""
    assert ",".join(column.title for column in table_columns(columns)) == titles
    assert ",".join(column.field for column in columns if column.in_csv) == fields
