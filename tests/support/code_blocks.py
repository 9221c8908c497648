"""Extracts code blocks from the manual."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

DOCS: Final = Path(__file__).parents[2] / "docs"
GENERAL: Final = ("connect", "authentication", "tunnels", "zookeeper", "compatible-servers")
PLATFORMS: Final = sorted((DOCS / "connect").glob("*.md"))
PAGES: Final = {
    page.stem: page.read_text() for page in (*(DOCS / f"{name}.md" for name in GENERAL), *PLATFORMS)
}


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", PAGES[page], re.MULTILINE | re.DOTALL)
