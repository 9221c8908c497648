"""Terminal handling: capabilities, the splash frame, signals, crashes and process exit.

The console draws its first frame directly (`splash.py`) before Textual and the Kafka libraries are loaded, and
buffers what is typed in the meantime. An unexpected error ends it through `crash.py`, whose report holds only
code locations and types, because Textual's own report would print every local variable.

On exit (`terminal.py`), the terminal is restored, the feed gets a second to stop and exit hooks run. The
process then ends with `os._exit`, so that a stuck DNS lookup cannot keep it alive.
"""
