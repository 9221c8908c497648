"""Runs a process's threads one at a time and in a fixed order, on a clock that advances when all of them wait.

The tests' virtual clock follows real time while a second thread works, so the console's counts would not repeat on it.
A thread that waits while it holds a plain lock can block all others, which the scenario reports as a timeout.
"""

import queue
import select
import selectors
import sys
import threading
import time
from _thread import allocate_lock
from collections import deque
from math import inf

from tests.benchmarks.counted.inside.meter import uncounted

EPOCH = 1_800_000_000.0
"""The wall time at monotonic time zero."""
START = 1_000.0
TURN_S = 1e-6
"""The time that a thread's turn takes, so that timers also fire in a loop that is never idle."""


class _Waiter:
    def __init__(self, poll, deadline):
        self.poll = poll
        self.deadline = deadline
        self.result = None
        self.turn = allocate_lock()
        self.turn.acquire()


class _Notification:
    """The lock on which `threading.Condition` waits, and with it events, queues, semaphores and futures."""

    def __init__(self, wait):
        self._wait = wait
        self._is_locked = False

    def acquire(self, blocking=True, timeout=None):
        if self._is_locked and not (blocking and self._wait(lambda: not self._is_locked, timeout)):
            return False
        self._is_locked = True
        return True

    def release(self):
        self._is_locked = False


class Lockstep:
    """The scheduler. When all threads wait, `on_idle` gets the time and the next deadline, and returns the new time."""

    def __init__(self, on_idle):
        self.now = START
        self._on_idle = on_idle
        self._waiters = deque()
        self._running = {threading.current_thread()}

    @uncounted
    def wait(self, poll, timeout=None):
        """Let the other threads run until `poll` returns a true value or the time is up. Return its last result."""
        waiter = _Waiter(poll, inf if timeout is None else self.now + timeout)
        self._waiters.append(waiter)
        self._pass_turn()
        waiter.turn.acquire()
        return waiter.result

    @uncounted
    def _pass_turn(self):
        self.now += TURN_S
        while True:
            for waiter in self._waiters:
                waiter.result = waiter.poll()
                if waiter.result or waiter.deadline <= self.now:
                    self._waiters.remove(waiter)
                    waiter.turn.release()
                    return
            self.now = self._on_idle(self.now, min(each.deadline for each in self._waiters))

    def install(self):
        """Replace the standard library's clocks and waits, for the rest of the process's life."""
        time.monotonic = lambda: self.now
        time.time = lambda: EPOCH + self.now
        time.time_ns = lambda: int(time.time() * 1e9)
        time.sleep = lambda seconds: self.wait(lambda: None, seconds)
        threading._time = queue.time = time.monotonic
        threading._allocate_lock = lambda: _Notification(self.wait)
        queue.SimpleQueue = queue._PySimpleQueue
        self._replace_selects()
        self._replace_threads()

    def _replace_selects(self):
        select_files = select.select
        select_keys = selectors.DefaultSelector.select

        def wait_for_files(readers, writers, errors, timeout=None):
            self.wait(lambda: any(select_files(readers, writers, errors, 0)), timeout)
            return select_files(readers, writers, errors, 0)

        def wait_for_keys(selector, timeout=None):
            return self.wait(lambda: select_keys(selector, 0), timeout)

        select.select = wait_for_files
        selectors.DefaultSelector.select = wait_for_keys

    def _replace_threads(self):
        start = threading.Thread.start
        bootstrap = threading.Thread._bootstrap
        first_turns = {}

        def enqueue_and_start(thread):
            first_turns[thread] = _Waiter(lambda: True, inf)
            self._waiters.append(first_turns[thread])
            self._running.add(thread)
            # The caller keeps its turn, because thread pools start their threads while they hold a shared lock.
            thread._started.wait = lambda: True
            start(thread)

        def run_in_turn(thread):
            first_turns.pop(thread).turn.acquire()
            try:
                bootstrap(thread)
            finally:
                sys.setprofile(None)  # The thread's last steps run beside the next thread.
                self._running.remove(thread)
                self._pass_turn()

        threading.Thread.start = enqueue_and_start
        threading.Thread._bootstrap = run_in_turn
        threading.Thread.is_alive = lambda thread: thread in self._running
        threading.Thread.join = lambda thread, timeout=None: self.wait(lambda: not thread.is_alive(), timeout)
