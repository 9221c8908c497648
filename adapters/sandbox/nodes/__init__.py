"""The operating system processes of a sandbox: port allocation, spawning, readiness checks, signals and cleanup.

Start reading at `processes.py`. `guardian.py` stops the servers when the process that owns them exits.
"""
