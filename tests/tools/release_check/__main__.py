"""Run the checks that have not passed on the current product. Exits 0 once they all have."""

from __future__ import annotations

import argparse
import signal
import sys
from collections.abc import Collection
from contextlib import suppress
from functools import partial

import ktui
from tests.support.compare.expected import LAST_RELEASE
from tests.tools.ktui_at import ROOT, Commit, UnavailableCommitError
from tests.tools.release_check.checks import release_checks
from tests.tools.release_check.gate import Gate
from tests.tools.release_check.record import GateError
from tests.tools.release_check.report import report


def require_new_version() -> None:
    """Refuse the last release's version. Setting it later would change the product, and outdate every result."""
    released = (Commit(LAST_RELEASE).source() / "ktui/__init__.py").read_text()
    if f'__version__ = "{ktui.__version__}"' in released:
        raise GateError(
            f"{ktui.__version__} is already released. Set __version__ in src/ktui/__init__.py first"
        )


def parse_arguments(checks: Collection[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 dev.py release-check", description=__doc__)
    parser.add_argument(
        "names",
        nargs="*",
        metavar="CHECK",
        help="run only these, even if they have passed, and exit 0 if they pass",
    )
    parser.add_argument(
        "--jobs", "-j", type=int, default=1, metavar="N", help="run up to N checks side by side"
    )
    parser.add_argument("--status", action="store_true", help="show the results so far, and run nothing")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in checks]:
        parser.error(f"unknown check {unknown[0]!r}. Available checks: {', '.join(checks)}")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    return options


def interrupt_on_signals(gate: Gate) -> None:
    """Stop the gate on Ctrl-C, SIGTERM and SIGHUP. A second Ctrl-C does not wait for the checks to clean up."""
    # A shell ignores SIGINT in background jobs. The checks would inherit that, and could not be stopped.
    signal.signal(signal.SIGINT, lambda *_: gate.interrupt(may_skip_cleanup=True))
    signal.signal(signal.SIGTERM, lambda *_: gate.interrupt())
    # The same goes for SIGHUP under nohup, which tests send to ktui. Unlike SIG_IGN, a handler is not inherited.
    is_under_nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    signal.signal(signal.SIGHUP, lambda *_: None if is_under_nohup else gate.interrupt())


def main() -> int:
    checks = release_checks()
    options = parse_arguments(checks)
    if not options.names and not options.status:
        require_new_version()
    gate = Gate(ROOT, ktui.__version__, checks)
    candidate = f"{ktui.__version__} at {gate.checkout.head()}"
    if not options.status:
        interrupt_on_signals(gate)
        gate.run(options.names or gate.due(), partial(print, flush=True), options.jobs)
    statuses = gate.statuses()
    print(*report(statuses), sep="\n")
    if not gate.checkout.is_clean():
        print("These results do not cover your uncommitted changes.")
    passed = sum(status.has_passed for status in statuses.values())
    print(
        f"{passed} of {len(checks)} checks have passed on the product of commit {gate.checkout.product_commit()}."
    )
    print(f"{candidate} has {'passed' if gate.is_green() else 'not passed'} the release gate.")
    return 0 if gate.is_green(options.names) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (GateError, UnavailableCommitError) as error:
        print(f"dev.py: release-check: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        with suppress(OSError):  # After SIGHUP, there is no terminal.
            print("dev.py: release-check was interrupted. Run it again to resume", file=sys.stderr)
        sys.exit(130)
