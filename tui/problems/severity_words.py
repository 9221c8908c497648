"""The words for severities in text output. JSON output and alert labels keep the values of `Severity`."""

from typing import Final

from ktui.adapters.problems.model import Severity

SEVERITY_WORDS: Final = {Severity.RED: "critical", Severity.AMBER: "warning", Severity.NOTE: "note"}
