"""Run the widget gallery with sample data: `python -m ktui.widgets`."""

from __future__ import annotations

from ktui.widgets.samples.gallery import Gallery

if __name__ == "__main__":
    Gallery().run()
