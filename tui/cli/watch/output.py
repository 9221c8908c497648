"""The text of alerts, and the lines that `ktui watch` prints."""

import json
import shlex
import time
from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.common.suggestions import naming_cluster
from ktui.adapters.problems.model import Problem
from ktui.adapters.watch.alerts.model import Alert
from ktui.adapters.watch.alerts.payloads import alert_document
from ktui.tui.cli.watch.printer import BackgroundPrinter
from ktui.tui.problems.commands import next_command
from ktui.tui.problems.descriptions import describe_effect, problem_title, shell_step
from ktui.tui.problems.severity_words import SEVERITY_WORDS
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe

_OUTPUT: Final = BackgroundPrinter(1)
_ERRORS: Final = BackgroundPrinter(2)


def alert_annotations(
    profile: str | None, problem: Problem, *, options: Sequence[str] = ()
) -> Mapping[str, str]:
    """Return the summary, description and next step for a problem's alert.

    A suggested ktui command includes the profile, since the person on call may have several. `next_command`
    has all the `options` that select the cluster.
    """
    with naming_cluster(options):
        command = next_command(problem) if options else None
    step = shell_step(problem)
    if profile is not None and step.startswith("ktui "):
        step = f"ktui -p {shlex.quote(profile)} {step.removeprefix('ktui ')}"
    description = "; ".join(filter(None, (describe_effect(problem.impact), problem.reason)))
    return {
        "summary": problem_title(problem),
        "description": safe(description) or problem_title(problem),
        "next": safe(step),
        **({"next_command": safe(command)} if command else {}),
    }


def alert_line(alert: Alert) -> str:
    """Format a firing or resolved alert as one line.

    For example: `prod: critical: broker 3 is down: 2 partitions are offline. Next: start broker 3`.
    """
    annotations = alert.annotations
    summary = annotations.get("summary", alert.key)
    if alert.ends_at is not None:
        return f"{alert.cluster}: resolved after {age(alert.ends_at - alert.starts_at)}: {summary}"
    text = ": ".join(dict.fromkeys((summary, annotations.get("description", summary))))
    step = annotations.get("next_command") or annotations.get("next")
    return f"{alert.cluster}: {SEVERITY_WORDS[alert.severity]}: {text}" + (f". Next: {step}" if step else "")


def print_alert(alert: Alert, *, as_json: bool) -> None:
    """Print an alert to standard output as text or JSON, and warn if earlier alerts were dropped."""
    line = json.dumps(alert_document(alert)) if as_json else _with_timestamp(alert_line(alert))
    if dropped := _OUTPUT.print(line):
        log_status(None, f"{counted(dropped, 'alert')} could not be printed: standard output was blocked")


def log_status(cluster: str | None, message: str) -> None:
    """Print a timestamped message about the watcher itself to standard error."""
    if dropped := _ERRORS.print(_with_timestamp(message if cluster is None else f"{cluster}: {message}")):
        log_status(None, f"{counted(dropped, 'line')} could not be printed: standard error was blocked")


def _with_timestamp(message: str) -> str:
    """Sanitise a message and prefix it with the current UTC time."""
    return f"{time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())} {safe(message)}"
