"""The terminal: what it can show, the first frame, signals, errors of our own.

The console draws its first frame by hand (`splash.py`) before Textual and the Kafka libraries are loaded,
and keeps what is typed meanwhile. An error that nobody expected ends it through `crash.py`: Textual's own
report would print every local variable, ours holds places in the code and types.

On leaving the terminal is restored, the feed gets a second, exit hooks run, and the process ends with
`os._exit`: a stuck name lookup does not hold it.
"""
