"""The lanes: separate connections to one node, so that a slow request does not delay a quick one."""

from enum import StrEnum


class Lane(StrEnum):
    """A category of requests that gets its own connection to each node.

    A node serves one request per connection at a time, so slow requests must not share one with quick requests.
    """

    READ = "read"
    """Metadata, DescribeCluster, ListOffsets: requests that a broker serves from memory."""
    WHOLE = "whole"
    """Metadata of all topics: megabytes on a large cluster."""
    FORWARD = "forward"
    """Reads that a broker forwards to the controller. They may hang for a minute."""
    BULK = "bulk"
    """Configurations, ACLs and searches by timestamp."""
    LOG_DIRS = "log-dirs"
    """DescribeLogDirs, which a hung disk blocks."""
    OFFSETS = "offsets"
    """End offsets of many partitions, every second."""
    TAIL = "tail"
    """Fetches that wait for records. Responses are a `bytearray`, which saves a copy."""
    FETCH = "fetch"
    """Fetches that return at once. A broker mutes the connection of a client that is over its fetch quota."""
    GROUPS = "groups"
    """Reads from group and transaction coordinators."""
    LOG = "log"
    """The metadata log of a controller: a response may take seconds, and is also a `bytearray`."""
    ADMIN = "admin"
    """Changes."""
    PRODUCE = "produce"
    """Records. A broker that enforces a produce quota ignores this connection for a while."""
    PROBE = "probe"
    """Timed requests to a broker that may take seconds to respond."""

    @property
    def carries_changes(self) -> bool:
        """Whether requests on this lane change the cluster, so that the lane must never resend one."""
        return self in (Lane.ADMIN, Lane.PRODUCE)
