"""Mistyped commands, options and names get a suggestion."""

import asyncio
from collections.abc import Collection
from difflib import get_close_matches
from typing import Any

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.request_errors import SimilarNameError
from ktui.tui.cli import missing_names, suggestions
from ktui.tui.cli.context_keys import TARGET
from tests.tui.cli.example_parser import parse
from tests.tui.cli.usage_errors import usage_error


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("stauts", "status"),
        ("topic lst", "topic list"),
        ("topic rm", "topic delete"),
        ("broker maystop", "broker safe-to-stop"),
        ("dlq redrive", "dlq send-back"),
    ],
)
def test_a_mistyped_command_gets_a_suggestion(typed: str, meant: str) -> None:
    assert usage_error(typed).startswith(
        f"No such command '{typed.split()[-1]}'. Did you mean 'ktui {meant}'?"
    )


def test_no_suggestion_is_made_without_a_similar_name() -> None:
    assert usage_error("xyzzy") == "No such command 'xyzzy'. (see ktui --help)"
    assert suggestions.similar_names("invoices", ["orders", "payments"]) == []


@pytest.mark.parametrize(
    ("line", "guard"),
    [
        ("topic create t --no-writes", "--allow-writes"),
        ("group reset g --exclude", "--execute"),
        ("serve --no-remote", "--allow-remote"),
        ("topic delete t --config", "--confirm"),
    ],
)
def test_option_that_disables_a_safety_guard_is_never_suggested(line: str, guard: str) -> None:
    assert guard not in usage_error(line)


def test_mistyped_ordinary_option_gets_a_suggestion() -> None:
    assert "--json" in usage_error("status --jsno")


@pytest.mark.slow
def test_mistyped_name_is_compared_with_a_limited_number_of_candidates(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    compared: list[int] = []

    def counting(word: str, names: Collection[str], **options: Any) -> list[str]:
        compared.append(len(names))
        return get_close_matches(word, names, **options)

    monkeypatch.setattr(suggestions, "get_close_matches", counting)
    names = [*(f"shop.events.{number}" for number in range(20_000)), "shop.events.Orders"]
    assert suggestions.similar_names("shop.events.ordres", names)[0] == "shop.events.Orders"
    assert compared == [suggestions.MAX_COMPARED]


NO_TOPIC = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


@pytest.mark.parametrize(
    ("line", "code", "named", "fetched", "meant"),
    [
        ("tail ordres", NO_TOPIC, "ordres", ["TOPIC"], "orders"),
        ("tail billing,ordres", NO_TOPIC, "ordres", ["TOPIC"], "orders"),
        ("produce ordres", NO_TOPIC, "ordres", ["TOPIC"], "orders"),
        ("partition elect ordres:0,3", NO_TOPIC, "ordres", ["TOPIC"], "orders"),
        ("config set a=b --topic ordres", NO_TOPIC, "ordres", ["TOPIC"], "orders"),
        ("group why biling", ErrorCode.GROUP_ID_NOT_FOUND, "biling", ["GROUP"], "billing"),
        ("group delete biling", ErrorCode.GROUP_ID_NOT_FOUND, "biling", [], None),
        ("topic delete orders1", NO_TOPIC, "orders1", [], None),
        ("tail orders --partition 9", NO_TOPIC, "orders", ["TOPIC"], None),
        ("tail ordres", NO_TOPIC, "other", [], None),
        ("tail ordres", ErrorCode.TOPIC_AUTHORIZATION_FAILED, "ordres", [], None),
    ],
)
async def test_names_for_a_did_you_mean_hint_are_fetched_only_after_a_not_found_error(
    line: str,
    code: ErrorCode,
    named: str,
    fetched: list[str],
    meant: str | None,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    requested: list[str] = []

    async def existing(_: object, placeholder: str) -> list[str]:
        requested.append(placeholder)
        return ["orders", "billing"]

    monkeypatch.setattr(missing_names, "_fetch_existing_names", existing)
    with parse(line.split()) as context:
        context.meta[TARGET] = object()
        question = await missing_names.suggestion_for(RequestError(code, code.name, f"Cannot find {named}."))
    assert requested == fetched
    assert question == (f"Did you mean '{meant}'?" if meant else "")


async def test_fetching_names_for_a_did_you_mean_hint_times_out_if_the_cluster_hangs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(missing_names, "_fetch_existing_names", lambda *_: asyncio.Event().wait())
    monkeypatch.setattr(missing_names, "LOOKUP_TIMEOUT_S", 0.01)
    with parse(["tail", "ordres"]) as context:
        context.meta[TARGET] = object()
        with pytest.raises(TimeoutError):
            await missing_names.suggestion_for(RequestError(NO_TOPIC, NO_TOPIC.name, "Cannot find ordres."))


async def test_error_that_already_suggests_a_name_gets_no_second_suggestion() -> None:
    code = ErrorCode.GROUP_ID_NOT_FOUND
    with parse(["group", "reset", "biling", "--to-latest"]) as context:
        context.meta[TARGET] = object()
        error = SimilarNameError(code, code.name, "Group biling does not exist. Did you mean billing?")
        assert await missing_names.suggestion_for(error) == ""
