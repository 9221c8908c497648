"""A program that prints the CPU time of the console's first row and keystrokes on 200,000 partitions, as JSON.

Its arguments are the screen and a naming scheme. It uses only names that release 0.3.0 has too.
"""

from __future__ import annotations

import asyncio
import json
import statistics
import sys
import time
from dataclasses import replace

from textual import events

from tests.support import naming
from tests.tui.builders import kraft, large

KEYS = {
    "down": ["down"] * 40,
    "page down": ["pagedown"] * 20,
    "filter": ["1", "2", "backspace", "backspace"] * 4,
}
PAUSE_S = 0.08
"""Long enough for the repaint that follows a key."""


async def measure(screen, snapshot, started_at):
    from ktui.adapters.common.gc_tuning import collect_with_short_pauses, freeze_loaded_objects
    from tests.tui.harness import console

    collect_with_short_pauses()
    async with console(snapshot, first_screen=screen) as ui:

        async def press(key):
            before = time.process_time()
            ui.app.post_message(events.Key(key, key if len(key) == 1 else None))
            await asyncio.sleep(2 * PAUSE_S if ui.app.filter_bar.is_open else 0)
            await asyncio.gather(*(each.wait() for each in ui.app.workers if each.group == "rebuild"))
            await asyncio.sleep(PAUSE_S)
            return time.process_time() - before

        await ui.until(lambda: ui.app.pages.view.table.listed_rows.count > 0)
        figures = {"first row": time.process_time() - started_at}
        freeze_loaded_objects()
        for name, keys in KEYS.items():
            if name == "filter":
                await ui.press("slash")
            figures[name] = statistics.mean([await press(key) for key in keys])
    return figures


if __name__ == "__main__":
    rename = getattr(naming, sys.argv[2])
    cluster = large(10_000, 20)
    cluster = replace(
        cluster, topics=kraft(replace(each, name=rename(each.name)) for each in cluster.topics).topics
    )
    json.dump(asyncio.run(measure(sys.argv[1], cluster, time.process_time())), sys.stdout)
