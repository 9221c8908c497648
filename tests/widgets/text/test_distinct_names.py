import random

import pytest

from ktui.widgets.text.distinct_names import cut_distinct
from ktui.widgets.text.fitting import cut, cut_middle, cut_start, text_width


def test_truncation_keeps_the_distinguishing_part_of_similar_names() -> None:
    names = [
        "payments.settlement.eu.events.v2",
        "payments.settlement.us.events.v2",
        "orders.settlement.events.v3",
    ]
    assert [*cut_distinct(names, 16).values()] == ["payments…eu…v2", "payments…us…v2", "orders…events.v3"]


@pytest.mark.slow
@pytest.mark.parametrize("width", [4, 8, 16, 30])
def test_truncated_names_never_look_identical(width: int) -> None:
    generator = random.Random(width)
    for _ in range(30):
        names = {"".join(generator.choices(["a" * 12, "b", "注文"], (6, 1, 1), k=6)) for _ in range(40)}
        shown = cut_distinct(names, width, generator.choice([cut, cut_middle, cut_start])).values()
        assert len(set(shown)) == len(names)
        assert max(map(text_width, shown)) <= width
