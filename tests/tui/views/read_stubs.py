"""Replaces the reads that several views import, in each of those views."""


def stub_topic_details(monkeypatch, fetch) -> None:
    for module in ("changes", "page.details"):
        monkeypatch.setattr(f"ktui.tui.views.topics.{module}.fetch_topic_details", fetch)


def stub_last_writes(monkeypatch, fetch) -> None:
    for module in ("last_writes", "last_write_sweep"):
        monkeypatch.setattr(f"ktui.tui.views.{module}.fetch_last_writes", fetch)
