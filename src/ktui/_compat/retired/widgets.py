"""Released definitions from `widgets`."""

from __future__ import annotations

from textual.suggester import Suggester

from ktui._widgets.bars.command_bar import Suggest


class FirstCompletionSuggester(Suggester):
    """A suggester that shows the rest of the first matching completion after the cursor."""

    def __init__(self, suggest: Suggest) -> None:
        super().__init__(use_cache=False, case_sensitive=True)
        self._suggest = suggest

    async def get_suggestion(self, value: str) -> str | None:
        return next((text for text in self._suggest(value) if text.startswith(value)), None)
