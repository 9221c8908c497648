"""The `ktui doctor` command. Start with `command.py`. The other modules run its checks and format its output."""
