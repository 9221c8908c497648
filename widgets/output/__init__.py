"""Terminal output with flow control, and strictly ordered key handling.

Textual writes whole regions, and written output cannot be recalled. On a slow link, seconds of it would queue
up ahead of the response to a key. `flow_control.py` therefore keeps two copies of the screen, wanted and shown,
and sends only the cells that differ. Each frame ends with a cursor position query, which the terminal answers
once it has read that far. Until then, at most a kilobyte more is sent, followed by the newest frame. A terminal
that never answers gets every frame. Exiting waits for the last response, which the shell would otherwise read
as key presses.

`ordered_keys.py` delivers a key only after everything that the previous key triggered has finished, and after
any new screen is mounted. This wait has no timeout, because on a busy machine typed text would then be taken
for commands. Code that opens a dialog must put a timeout on its own requests, and `^c` never waits.
"""
