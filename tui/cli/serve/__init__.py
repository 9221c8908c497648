"""The `ktui serve` command. Start with `command.py`. `web_server.py` serves the console and the files in `web/`."""
