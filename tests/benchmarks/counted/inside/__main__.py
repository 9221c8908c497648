"""The measured process. It runs the jobs that `process.py` sends, and reports to it whenever all threads wait."""

import gc
import marshal
import os
import random
import selectors
import sys
import threading
import time
from importlib import import_module
from importlib.machinery import SourceFileLoader

from tests.benchmarks.counted.inside import meter
from tests.benchmarks.counted.inside.lockstep import Lockstep

exit_process = os._exit


class Probe:
    def __init__(self, channel):
        self._channel = channel
        self._lockstep = Lockstep(self._serve)
        self._longest = meter.LongestCallback()
        self._job = self._result = self._workload = None

    def run(self, profiler):
        self._lockstep.install()
        time.perf_counter = time.process_time = time.thread_time = meter.cpu_seconds
        # Otherwise one more random draw in a version would shift all of its later polls.
        random.uniform = lambda low, high: (low + high) / 2
        os._exit = sys.exit
        self._prepare_first_loop(profiler)
        if profiler:
            # It must not matter whether a module's bytecode is cached yet.
            SourceFileLoader.get_code = meter.uncounted(SourceFileLoader.get_code)
            threading.setprofile(profiler)
            sys.setprofile(profiler)
        while True:
            name, *arguments = self._lockstep.wait(lambda: self._job)
            random.seed(0)
            self._result = getattr(self, name)(*arguments)
            self._job = None

    def _serve(self, now, deadline):
        """Respond to queries until one sets the time."""
        reply = now, deadline, self._job is not None
        while True:
            try:
                os.write(self._channel, marshal.dumps(reply))
                name, *arguments = marshal.loads(os.read(self._channel, 1 << 16))
            except OSError, EOFError:  # The benchmark was killed, and the other threads would wait forever.
                exit_process(1)
            if name == "resume":
                return arguments[0]
            reply = getattr(self, name)(*arguments)

    def _prepare_first_loop(self, profiler):
        """Patch asyncio once ktui uses it, because importing it is a cost that some commands avoid."""
        create = selectors.DefaultSelector.__init__

        def create_first(selector):
            import asyncio

            selectors.DefaultSelector.__init__ = create
            asyncio.SelectorEventLoop.sock_connect = _connect
            if profiler:
                self._longest.observe(asyncio.Handle, profiler)
            # On virtual time, computing would never end a combined step.
            import_module("ktui.adapters.common.steps").monotonic = meter.cpu_seconds
            create(selector)

        selectors.DefaultSelector.__init__ = create_first

    def submit(self, *job):
        self._job = job

    def result(self):
        return self._result

    def ktui(self, *arguments):
        sys.argv = ["ktui", *arguments]
        try:
            import_module("ktui.__main__").main()
        except SystemExit as end:
            return int(end.code or 0)
        return 0

    @meter.uncounted
    def prepare(self, name, *arguments):
        self._workload = getattr(import_module(f"{__package__}.workloads"), name)(*arguments)
        next(self._workload)
        gc.collect()
        gc.freeze()

    def step(self):
        next(self._workload, None)

    def calls(self):
        return meter.calls(), self._longest.take()

    def dump_functions(self):
        with open("functions", "wb") as file:  # noqa: PTH123 - importing pathlib is ktui's cost
            marshal.dump(dict(meter.by_function), file)

    def dump_live_objects(self):
        from tests.benchmarks.counted.inside.census import live_objects

        with open("objects", "wb") as file:  # noqa: PTH123 - as above
            marshal.dump(live_objects(), file)

    def lower_limits(self):
        import_module(f"{__package__}.census").lower_limits()

    def dump_instructions(self):
        """Return the ID of a fork that has ended. Cachegrind reports only at exit, and a fork inherits the count."""
        if not (pid := os.fork()):
            exit_process(0)
        return os.waitpid(pid, 0)[0]

    def memory(self):
        """Return the bytes that the workload retains, or else those of the whole process."""
        from tests.support.retained_memory import retained_bytes

        if self._workload:
            return retained_bytes(*self._workload.gi_frame.f_locals.values())
        gc.unfreeze()
        gc.collect()
        return retained_bytes(*gc.get_objects())


async def _connect(loop, sock, address):
    """Connect to the Unix socket that stands for the port. Unlike TCP, it delivers data before `send` returns."""
    import socket

    with socket.socket(socket.AF_UNIX) as local:
        local.connect(f"port-{address[1]}")
        os.dup2(local.fileno(), sock.fileno())
    sock.setblocking(False)
    await loop.sock_recv(sock, 1)  # The handshake takes a round trip.


try:
    Probe(int(sys.argv[1])).run(meter.PROFILERS[sys.argv[2]])
finally:
    sys.excepthook(*sys.exc_info())
    exit_process(1)
