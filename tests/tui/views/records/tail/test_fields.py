"""The columns of the Records screen: when the automatic ones change, and choosing them with `:fields`."""

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.tui.harness import Console
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.records.tail.envelopes import KEY, STATES, cloud_event, history, nested
from tests.tui.views.tailing import publish_tail, screen_of, tail_of

pytestmark = pytest.mark.slow


def heading(ui: Console) -> list[str]:
    return ui.line_with("TIME  ").split()[4:]


def cells(ui: Console, offset: int) -> list[str]:
    return ui.line_with(f" {offset}  ").split()[4:]


def avro_type(name: str, content: object) -> object:
    if not isinstance(content, dict):
        return {str: "string", int: "long", float: "double"}[type(content)]
    fields = [{"name": field, "type": avro_type(field, value)} for field, value in content.items()]
    return {"type": "record", "name": name.title(), "fields": fields}


async def test_nested_avro_shows_the_field_that_changes_and_accepts_chosen_fields(tails: Tails) -> None:
    schema = avro_type("event", nested(0))
    with StubRegistry() as stub:
        stub.add(7, schema)
        async with tail_of(tails, "tail orders ord-51008", schema_registry=stub.url) as ui:
            records = [record(970 + step, KEY, framed(7, avro(schema, nested(step)))) for step in range(3)]
            await publish_tail(ui, tails.last, records)
            await ui.until(lambda: 'body.order.progress.status "PAID" → "SHIPPED"' in ui.text)
            assert tuple(cells(ui, 970 + step)[0] for step in range(3)) == STATES
            await ui.command("fields .@type,..total")
            assert cells(ui, 970) == ["Event", "8.5"]


async def test_search_of_several_topics_has_columns(tails: Tails) -> None:
    async with tail_of(tails, "tail orders,payments ord-51008") as ui:
        first, second, third = history(cloud_event)
        await publish_tail(ui, tails.last, [first, second._replace(topic="payments"), third])
        assert heading(ui)[:2] == ["type", "status"]
        assert '"NEW" → "SHIPPED"' in ui.text


@pytest.mark.parametrize(("count", "keys", "is_frozen"), [(3, (), False), (3, ("up",), True), (30, (), True)])
async def test_columns_freeze_once_the_screen_fills_or_the_user_moves(tails, count, keys, is_frozen) -> None:
    async with tail_of(tails) as ui:
        records = [record(n, value=b'{"a":%d,"b":0}' % n) for n in range(count)]
        await publish_tail(ui, tails.last, records)
        await ui.press(*keys)
        records.append(record(count, value=b'{"a":0,"b":1}'))
        await publish_tail(ui, tails.last, records)
        assert heading(ui) == (["a"] if is_frozen else ["a", "b"])
        await publish_tail(ui, tails.last, [records[0], records[-1]], filter_revision=1)
        assert heading(ui) == ["b"]


async def test_chosen_fields_are_kept_for_each_topic_until_they_are_cleared(tails: Tails) -> None:
    records = [each._replace(headers=(("app", b"4.18"),)) for each in history(cloud_event)]
    records += [record(973, KEY, None), record(974, KEY, b"text"), record(975, KEY, b'{"a', cut=9)]
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, records[:3])
        await ui.command("fields .data.total, header.app .data.status")
        assert (heading(ui), cells(ui, 971)) == (["total", "app", "status"], ["8.5", "4.18", "PAID"])
        await ui.command("fields status")
        assert "unknown field 'status'" in " ".join(ui.text.split())
        for count, (topic, first) in enumerate((("payments", "type"), ("orders", "total")), 2):
            await ui.command(f"tail {topic}")
            await ui.until(lambda count=count: tails.count == count)
            await publish_tail(ui, tails.last, records[:3])
            assert heading(ui)[0] == first
        await publish_tail(ui, tails.last, records)
        assert [cells(ui, offset)[0] for offset in (973, 974, 975)] == [
            "(tombstone)",
            "(undecodable)",
            "(too",
        ]
        await publish_tail(ui, tails.last, records[:3])
        await ui.command("fields")
        assert heading(ui)[0] == "type"


async def test_chosen_fields_that_are_too_wide_share_the_line(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, history(cloud_event))
        await ui.command("fields .id,.type,.data.status")
        assert cells(ui, 972)[1:] == ["…OrderShipped", "SHIPPED"]


@pytest.mark.parametrize(
    ("typed", "completed"),
    [
        (".type,.data.st", ".type,.data.status"),
        ("stat", ".data.status"),
        ("hea", "header.app"),
        ('."', '."a b"'),
    ],
)
async def test_tab_completes_the_fields_of_the_loaded_records(
    tails: Tails, typed: str, completed: str
) -> None:
    async with tail_of(tails) as ui:
        odd = record(973, KEY, b'{"a b":1}', headers=(("app", b"4"),))
        await publish_tail(ui, tails.last, [*history(cloud_event), odd])
        await ui.press("colon")
        await ui.type(f"fields {typed}")
        await ui.press("tab")
        assert ui.app.command_bar.text == f"fields {completed}"


@pytest.mark.parametrize("is_visitor", [False, True])
async def test_masked_data_stays_masked_in_columns_completions_and_changes(tails, is_visitor: bool) -> None:
    rules = (MaskRule("orders", ".card"), MaskRule("orders", part=RecordPart.KEY))
    value = b'{"n":1,"card":{"secret-name":"secret-%d"}}'
    records = [
        record(970 + n, b"secret-key", value % n, headers=(("copy", b"secret-%d" % n),)) for n in range(2)
    ]
    async with tail_of(tails, mask_rules=rules, is_for_visitor=is_visitor) as ui:
        await publish_tail(ui, tails.last, records)
        seen = [ui.text, *screen_of(ui).argument_completions("fields", "")]
        assert ".card" in seen
        # A visitor must not learn that two masked keys are equal.
        assert ("no unmasked field changed" in ui.text, "since" in ui.text) == (not is_visitor,) * 2
        for fields in (".card", "..card", "value", "key", "header.copy", "."):
            await ui.command(f"fields {fields}")
            assert "***" in "".join(cells(ui, 970))
            seen.append(ui.text)
        await ui.command("fields .card.secret-name")
        assert cells(ui, 970) == ["***"]
        assert "secret" not in "".join(seen)
