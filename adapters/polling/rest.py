"""The rest of a console, during which it polls less often for what is neither visible nor changing.

A rest begins after `REST_AFTER_S` without a key press, a change of the metadata or a failed request. Any of these
ends it for all pollers at once (`PollState.end_rest`).
"""

from typing import Final

REST_AFTER_S: Final = 30.0
REST_PERIOD_S: Final = 2
"""The longest interval to which a poll of every second is slowed, so that nothing shows more than a second later."""
SHARED_RESPONSE_S: Final = 0.1
"""How long a liveness poll waits for another poller's response that would make its own request redundant.

The wait counts towards the request's timeout, so that a hung broker is noticed no later.
"""
