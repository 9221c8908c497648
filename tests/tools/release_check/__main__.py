"""Run the checks that this version has not passed yet. Exits 0 once it has passed them all."""

from __future__ import annotations

import argparse
import signal
import sys
from functools import partial

import ktui
from tests.support.compare.expected import LAST_RELEASE
from tests.tools.ktui_at import ROOT, Commit, UnavailableCommitError
from tests.tools.release_check.checks import release_checks
from tests.tools.release_check.gate import Gate
from tests.tools.release_check.record import GateError
from tests.tools.release_check.report import report


def require_new_version() -> None:
    """Refuse the last release's version, whose results would make the gate green at once."""
    released = (Commit(LAST_RELEASE).source() / "ktui/__init__.py").read_text()
    if f'__version__ = "{ktui.__version__}"' in released:
        raise GateError(
            f"{ktui.__version__} is already released. Set __version__ in src/ktui/__init__.py first"
        )


def main() -> int:
    checks = release_checks()
    parser = argparse.ArgumentParser(prog="python3 dev.py release-check", description=__doc__)
    parser.add_argument(
        "names", nargs="*", metavar="CHECK", help="run only these, even if they have run before"
    )
    parser.add_argument("--status", action="store_true", help="show the results so far, and run nothing")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in checks]:
        parser.error(f"unknown check {unknown[0]!r}. Available checks: {', '.join(checks)}")
    require_new_version()
    gate = Gate(ROOT, ktui.__version__, checks)
    if not options.status:
        gate.run(options.names or gate.due(), partial(print, flush=True))
    print(*report(gate.statuses()), sep="\n")
    if not gate.checkout.is_clean():
        print("These results do not cover your uncommitted changes.")
    is_green = gate.is_green()
    print(f"{ktui.__version__} has {'passed' if is_green else 'not passed'} the release gate.")
    return 0 if is_green else 1


if __name__ == "__main__":
    # A shell ignores SIGINT in background jobs. The checks would inherit that, and could not be stopped.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # The same goes for SIGHUP under nohup, which tests send to ktui. Unlike SIG_IGN, a handler is not inherited.
    is_under_nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    signal.signal(signal.SIGHUP, (lambda *_: None) if is_under_nohup else signal.default_int_handler)
    try:
        sys.exit(main())
    except (GateError, UnavailableCommitError) as error:
        print(f"dev.py: release-check: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        print("dev.py: release-check was interrupted. Run it again to resume", file=sys.stderr)
        sys.exit(130)
