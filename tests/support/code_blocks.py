"""Extracts code blocks from the manual."""

import re
from pathlib import Path
from typing import Final

GUIDES: Final = Path(__file__).parents[2] / "docs" / "guide"
PAGES: Final = {
    name: (GUIDES / f"{name}.md").read_text() for name in ("connect", "authentication", "zookeeper")
}


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", PAGES[page], re.MULTILINE | re.DOTALL)
