"""A real recording made by ktui 0.1.0, whose cluster has no groups or connectors. Never record it again."""

from pathlib import Path
from typing import Final

FIRST_RELEASE: Final = Path(__file__).with_name("first_release.ktui")
