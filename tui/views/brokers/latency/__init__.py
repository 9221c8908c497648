"""The screen that shows which broker is slow, and why."""
