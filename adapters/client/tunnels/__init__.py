"""Tunnels to addresses that cannot be reached directly: through a proxy, SSH or any command.

Start with `tunnel.py`. A `Tunnel` has one blocking `open` method, which is meant to run on a thread. Host names
are resolved at the far end, TLS runs end to end, and no local port is bound. `parse.py` builds a tunnel from
`--via`.

If no socket can be opened, `open` raises TunnelError with the reason. For SSH, the reason is the `failure_reason`
of the master connection. A caller that loses an open socket calls `explain_error`. If the error says only that
the connection ended, that method calls `disconnect_reason`, which blocks: an SSH tunnel probes the address
again, and a command tunnel reports how its process exited. Rejected credentials are backed off by
`login_gate.py`, or by the tunnel itself for SSH.
"""
