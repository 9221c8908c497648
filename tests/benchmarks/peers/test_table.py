"""The published comparison tables and charts: which tool is best, and how failures are shown."""

import json
import re
from typing import Any, Final
from xml.etree import ElementTree

import pytest

from tests.benchmarks.peers import __main__ as peers
from tests.benchmarks.peers.__main__ import FIGURES, PAGE
from tests.benchmarks.peers.curves import CURVES, chart_svg, series
from tests.benchmarks.peers.figures import BASELINE, NOT_TRIED, ROWS, Figures, summarize
from tests.benchmarks.peers.table import (
    BEGIN,
    END,
    best,
    format_number,
    headlines,
    lines,
    published,
    with_figures,
)
from tests.support.programs.terminal import ROOT

DOCUMENT: Final[dict[str, Any]] = {
    "made": "2026-01-31",
    "machine": {"cores": 2, "system": "Linux", "python": "3.11", "slower_than_a_usual_core": 2.0},
    "tools": {"ktui": "1", "kcat": "2", "kafui": "not measured: it is not there"},
    "places": {
        "small": {
            "mode": "kraft",
            "partitions": 600,
            "rows": {
                "first_row": {"ktui": 0.5, "kaskade": 1.0},
                "listing": {"ktui": 0.3, "kcat": 0.01},
                "memory": {"ktui": 60.0, "kaskade": 90.0},
                "controller": {"ktui": 10, "kcat": 0},
            },
        },
        "large": {
            "mode": "kraft",
            "partitions": 200_000,
            "rows": {
                "first_row": {"ktui": 1.5, "kaskade": "not within 60 s"},
                "listing": {"ktui": 1.2, "kcat": 0.8, BASELINE: 0.4},
                "memory": {"ktui": 90.0, "kafui": NOT_TRIED},
            },
        },
    },
}


def test_benchmark_table_marks_the_best_result_and_explains_failures() -> None:
    text = "\n".join(lines(published(DOCUMENT)))
    rows = {
        line.split("|")[1].strip(): [cell.strip() for cell in line.split("|")[2:-1]]
        for line in text.splitlines()
        if line.count("|") > 2
    }
    assert rows["correct controller, out of 10 queries"] == ["**10**", "", "0"]
    assert rows["cluster status command, s"] == ["1.20", "", "**0.80**", "0.40"]
    assert "not within 60 s" in rows["time to first topic row, s"]
    assert "2 times slower than the reference core" in text


@pytest.mark.parametrize(
    ("told", "row", "first"),
    [
        ({"ktui": 2.0, "kcat": 1.0}, "listing", "kcat"),
        ({"ktui": 2.0, "kcat": 10.0}, "controller", "kcat"),
        ({"ktui": 2.0, BASELINE: 1.0}, "listing", None),
        ({"ktui": 2.0, "kaskade": "not within 60 s"}, "first_row", "ktui"),
        ({"ktui": 9.0, "kaskade": "failed in 1 of 3 trials, otherwise 8"}, "death", None),
        ({"ktui": 2.0, "kaskade": "not tried"}, "first_row", None),
        ({"ktui": 10, "kcat": 10}, "controller", None),
        ({"ktui": "no", "kaskade": "no"}, "first_row", None),
    ],
)
def test_best_tool_is_declared_the_winner_only_if_at_least_two_tools_were_benchmarked(
    told: dict[str, Any], row: str, first: str | None
) -> None:
    assert best(told, ROWS[row]) == first


def test_larger_benchmark_figures_are_printed_with_fewer_decimal_places() -> None:
    assert [format_number(value) for value in (0.123, 3.456, 34.56, 3456.7, 10.0)] == [
        "0.12",
        "3.46",
        "34.6",
        "3,457",
        "10",
    ]


def test_new_benchmark_results_replace_only_the_generated_section_of_the_page() -> None:
    page = f"before\n{BEGIN}\nold\n{END}\nafter\n"
    once = with_figures(page, DOCUMENT)
    assert "old" not in once
    assert once.startswith("before\n")
    assert once.endswith("after\n")
    assert with_figures(once, DOCUMENT) == once


@pytest.mark.parametrize("curve", CURVES, ids=lambda curve: curve.row)
def test_benchmark_chart_has_a_line_for_each_tool(curve: Any) -> None:
    drawn = series(DOCUMENT, curve.row)
    root = ElementTree.fromstring(chart_svg(DOCUMENT, curve))
    lines_drawn = [one for one in root.iter() if one.get("fill") == "none"]
    assert len(lines_drawn) == len(drawn) >= 2


@pytest.mark.parametrize(
    ("row", "trials", "result"),
    [
        ("death", [9.0, 40.0, 10.0], 10.0),
        ("death", ["not within 45 s", 10.0, 11.0], "failed in 1 of 3 trials, otherwise 10.5"),
        ("death", ["not within 45 s"] * 3, "not within 45 s"),
        ("controller", [True, False, True], 2),
    ],
)
def test_result_accounts_for_every_trial(row, trials, result) -> None:
    assert summarize(trials, ROWS[row]) == result


@pytest.mark.parametrize("trial", [10.0, "not within 45 s"])
def test_single_trial_cannot_be_published(trial) -> None:
    with pytest.raises(ValueError, match="trials"):
        summarize([trial], ROWS["death"])


def test_manual_omits_what_was_not_measured_and_explains_its_keys(tmp_path, monkeypatch) -> None:
    page, stored, measured = (tmp_path / name for name in ("page.md", "stored.json", "measured.json"))
    for name, path in {"PAGE": page, "FIGURES": stored, "ROOT": tmp_path}.items():
        monkeypatch.setattr(peers, name, path)
    (tmp_path / "screenshots").mkdir()
    page.write_text(f"{BEGIN}\n{END}\n")
    measured.write_text(
        json.dumps({**DOCUMENT, "places": {"1,000,000 partitions": DOCUMENT["places"]["large"]}})
    )
    peers.write(measured)
    assert "ktui 1, kcat 2." in page.read_text()
    assert "kafui" not in page.read_text() + stored.read_text()
    legend = json.loads(stored.read_text())["legend"]
    assert legend.keys() == {"first_row", "listing", "memory", BASELINE}
    assert legend["memory"].endswith(", MB")


@pytest.mark.slow
@pytest.mark.parametrize(("version", "kept"), [("1", ["small", "large"]), ("2", [])])
def test_partial_run_keeps_only_results_of_the_same_version(tmp_path, version, kept) -> None:
    (path := tmp_path / "figures.json").write_text(json.dumps(DOCUMENT))
    assert list(Figures(path, {"ktui": version}, keeps_others=True).document["places"]) == kept


def test_manual_shows_the_stored_results() -> None:
    page = PAGE.read_text("utf-8")
    stored = json.loads(FIGURES.read_text("utf-8"))
    assert published(stored) == stored
    assert with_figures(page, headlines(stored)) == page


def test_readme_repeats_the_version_and_the_figures_of_the_manual() -> None:
    section = (ROOT / "README.md").read_text("utf-8").partition("## Performance")[2].partition("\n## ")[0]
    stored = json.loads(FIGURES.read_text("utf-8"))
    first_row = stored["places"]["200 topics, KRaft"]["rows"]["first_row"]["ktui"]
    assert re.findall(r"([\d.]+)\ss\b", section) == [format_number(first_row)]
    assert f"ktui {stored['tools']['ktui']}" in section
