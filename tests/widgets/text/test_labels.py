import random
import re
from itertools import product, takewhile

import pytest

from ktui.widgets.text.fitting import text_width
from ktui.widgets.text.labels import KNOWN_NAMES, Labels
from ktui.widgets.text.name_index import NameIndex
from ktui.widgets.text.names_in_text import fit_text, label_name
from tests.support.naming import LONG_NAMINGS, Naming
from tests.support.production.catalogue import TELEMETRY, TOPICS

WORDS = ("order", "orders", "refund", "reconciler", "reporter", "eu", "us", "1", "10", "v2", "注文")


def random_names(generator: random.Random, naming: Naming) -> list[str]:
    stems = (
        generator.choice(".-_").join(generator.choices(WORDS, k=generator.randint(1, 3)))
        for _ in range(generator.randint(1, 60))
    )
    return sorted({naming(stem) + generator.choice(("", "", "-dlq")) for stem in stems})


def labels_of(names: list[str], width: int) -> tuple[str, dict[str, str]]:
    labels = Labels(NameIndex([names]))
    prefix = labels.prefix(width)
    return prefix, {name: labels.label(name, width, prefix) for name in names}


@pytest.mark.slow
@pytest.mark.parametrize("naming", LONG_NAMINGS)
def test_labels_fit_differ_quote_their_names_and_ignore_the_order(naming: Naming) -> None:
    generator = random.Random(naming.__name__)
    for _ in range(40):
        names = random_names(generator, naming)
        width = generator.randint(6, 70)
        prefix, shown = labels_of(names, width)
        assert len(set(shown.values())) == len(names)
        assert all(0 < text_width(label) <= width for label in shown.values())
        if width >= 26:
            assert labels_of(generator.sample(names, len(names)), width) == (prefix, shown)
            for name, label in shown.items():
                assert re.fullmatch(".+".join(map(re.escape, (prefix + label).split("…"))), name)


@pytest.mark.parametrize("naming", LONG_NAMINGS)
def test_forks_are_the_first_differences_from_every_other_name(naming: Naming) -> None:
    names = random_names(random.Random(1), naming)
    index = NameIndex([names[1:], names[1:3]])
    for name in names:
        shared = (
            takewhile(bool, map(str.__eq__, name, other, strict=False))
            for other in names[1:]
            if other != name
        )
        assert index.forks(name) == sorted(set(map(sum, shared)))


@pytest.mark.slow
def test_labels_show_every_word_that_differs_at_the_needed_width() -> None:
    choices = product(("eu", "us"), ("card", "bank"), map(str, range(100, 400)), ("v1", "v2"))
    names = {"prod.payments.{}.settlement.{}.shard.{}.events.{}".format(*words): words for words in choices}
    prefix, shown = labels_of(list(names), Labels(NameIndex([list(names)])).needed_width)
    assert prefix == "prod.payments."
    assert all(set(words) <= set(re.split("[.…]", shown[name])) for name, words in names.items())


def test_names_that_fit_stay_whole() -> None:
    assert labels_of(["shop.orders", "shop.refunds"], 12) == (
        "",
        {"shop.orders": "shop.orders", "shop.refunds": "shop.refunds"},
    )


@pytest.mark.parametrize("naming", LONG_NAMINGS)
def test_a_sentence_loses_part_of_its_name_before_its_fact(naming: Naming) -> None:
    for width in range(40, 80):
        assert re.fullmatch(r"topic \S+ is offline", fit_text(f"topic {naming('orders')} is offline", width))


STREAMS = (
    "payments.card-authorization",
    "payments.card-settlement",
    "orders.checkout-completed",
    "orders.checkout-abandoned",
)
CLUSTER = [
    *(
        f"prod.eu-west-1.commerce.{stream}-events.{end}"
        for stream in STREAMS
        for end in ("v1", "v2", "v2.dlq")
    ),
    *(f"fraud-scoring-KSTREAM-AGGREGATE-STATE-STORE-00000000{store}-changelog" for store in (13, 17, 23)),
    "prod.gateway.reply-queue.e4d80b30-151e",
]


@pytest.mark.parametrize("width", [26, 30, 36])
def test_a_label_fits_only_one_known_name_whatever_is_listed_beside_it(width: int) -> None:
    KNOWN_NAMES.update("topic", [CLUSTER])
    for name, other in product(CLUSTER, repeat=2):
        label = Labels(NameIndex([[name, other]])).label(name, width)
        pattern = ".+".join(map(re.escape, label.split("…")))
        assert [each for each in CLUSTER if re.fullmatch(pattern, each)] == [name]
        assert label == label_name(name, width)


def test_a_narrow_label_omits_implied_words_to_keep_the_others_whole() -> None:
    name = "prod.eu-west-1.commerce.orders.checkout-abandoned-events.v2.dlq"
    assert labels_of(CLUSTER, 24)[1][name] == "prod.eu…abandoned…v2.dlq"


@pytest.mark.parametrize("width", range(26, 70, 3))
def test_labels_keep_their_first_and_last_words(width: int) -> None:
    names = [*CLUSTER, "fraud-scoring-KSTREAM-AGGREGATE-STATE-STORE-0000000013-repartition"]
    for name, label in labels_of(names, width)[1].items():
        first, *_, last = re.split("[.-]", name)
        assert label.startswith(first)
        assert label.endswith(last)


@pytest.mark.parametrize("width", range(33, 50, 4))
def test_labels_keep_the_noun_and_no_stray_fragments(width: int) -> None:
    shown = labels_of([topic.name for topic in TOPICS], width)[1]
    assert shown[TELEMETRY.name].endswith("telemetry.v2")
    assert shown["dbz.mysql-billing-prod.billing.invoice_adjustments"].endswith("invoice_adjustments")
    assert not [label for label in shown.values() if re.search("…[^…]{1,4}…", label)]


def test_only_a_prefix_that_the_heading_can_show_is_moved() -> None:
    for width in range(8, 70):
        assert len(f"TOPIC↓ {labels_of(CLUSTER[:3], width)[0]}…") <= width
        assert labels_of(CLUSTER[:1], width)[0] == ""
