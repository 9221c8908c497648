"""The lock that keeps two processes from writing the same file or directory."""

import fcntl


def lock_now(descriptor: int) -> None:
    """Lock an open file exclusively, without waiting. Raises BlockingIOError if it is locked already."""
    fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)


def try_lock(descriptor: int) -> bool:
    """Lock like `lock_now`, but return False if the file is locked already."""
    try:
        lock_now(descriptor)
    except BlockingIOError:
        return False
    return True
