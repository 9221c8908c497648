"""A mask hides its field however the topic and the path are spelled."""

import json
import random
from pathlib import Path

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.tui.profiles.config import read_config

SECRET = "4711"
RECORD = {"items": [{"cardNumber": SECRET, "sum": 5}], "note": "open"}


def shown(file: Path, masks: str) -> str:
    file.write_text(f"[profiles.p]\nbootstrap_servers = 'h:1'\nmasks = {{ {masks} }}")
    decoder = Decoder(masks=Masks(read_config(file).profile("p").mask_rules))
    return decoder.read(json.dumps(RECORD).encode(), "payments-in", RecordPart.VALUE).text


def random_mask(chance: random.Random) -> str:
    """Return a mask for the secret, with its topic and path in a random notation."""
    name = chance.choice(("cardNumber", "CardNumber", "card_number", "CARD-NUMBER"))
    items = chance.choice(("items", "Items", "ITEMS"))
    each = chance.choice(("", "[]", "[*]", "[0]", ".0", ".*"))
    ways = (f"{items}{each}.{name}", f".{items}{each}.{name}", f"$.{items}{each}.{name}", f"*.*.{name}")
    path = chance.choice((*ways, f"..{name}", f"$..{name}", f"$['{items}'][]['{name}']"))
    blank = chance.choice(("", " "))
    topic = chance.choice(("payments*", "Payments*", "PAYMENTS-IN", "orders, pay*"))
    return f'"{blank}{topic}" = ["{blank}{path}{blank}"]'


@pytest.mark.slow
def test_field_is_masked_regardless_of_how_the_masking_rule_is_written(tmp_path: Path) -> None:
    chance = random.Random(4711)
    for _ in range(150):
        masks = random_mask(chance)
        text = shown(tmp_path / "config.toml", masks)
        assert SECRET not in text, masks
        assert "open" in text, masks


@pytest.mark.parametrize(
    "path",
    [
        "note2, items.cardNumber", "note2;items.cardNumber", "note2 items.cardNumber", ".note2 .items.cardNumber",
        "/items/0/cardNumber", "#/items/0/cardNumber", "items/cardNumber", "items:cardNumber", "items->cardNumber",
        "value.items.cardNumber", "$.value.items[*].cardNumber", "$['items'][0]['cardNumber'], note2",
    ],
)  # fmt: skip
def test_masking_rule_accepts_common_path_syntaxes_such_as_jsonpath(tmp_path: Path, path: str) -> None:
    text = shown(tmp_path / "config.toml", f'"pay*" = ["{path}"]')
    assert SECRET not in text
    assert "open" in text


@pytest.mark.parametrize(
    "path",
    [".card[number]", "card*", ".items[?(@.sum)]", ".a(b)", "card|number", "amount, card=number", "{card}"],
)
def test_an_invalid_mask_path_is_rejected_with_its_line(tmp_path: Path, path: str) -> None:
    with pytest.raises(
        ConfigError,
        match=r"line 3: profiles\.p\.masks\.x: .* is not a valid field path\. Use a path such as \.card\.number",
    ):
        shown(tmp_path / "config.toml", f'x = ["{path}"]')
