import socket

import pytest

from ktui.adapters.zookeeper.connection.buffered_socket import (
    MAX_FRAMES_PER_POLL,
    BufferedSocket,
    SocketSelector,
)


def test_buffered_socket_reads_ahead_and_keeps_the_extra_bytes_for_the_next_recv() -> None:
    ours, theirs = socket.socketpair()
    with theirs:
        ahead = BufferedSocket(ours)
        ahead.setblocking(False)
        theirs.sendall(b"0123456789")
        assert ahead.recv(4) == b"0123"
        assert ahead.pending() == 6
        assert (ahead.recv(100), ahead.pending()) == (b"456789", 0)
        with pytest.raises(BlockingIOError):
            ahead.recv(1)
        assert ahead.send(b"x") == 1
        assert theirs.recv(1) == b"x"
        theirs.shutdown(socket.SHUT_WR)
        assert ahead.recv(1) == b""
        assert ahead.fileno() == ours.fileno()
        ahead.close()


def test_selector_polls_other_sockets_even_while_one_socket_has_buffered_responses() -> None:
    ours, theirs = socket.socketpair()
    waiting, sender = socket.socketpair()
    with theirs, waiting, sender:
        ahead = BufferedSocket(ours)
        readiness = SocketSelector()
        frame = b"\0\0\0\x03abc"
        theirs.sendall(100 * frame + frame[:5])
        sender.send(b"x")
        turns: list[int] = []
        for number in range(100):
            readable, _ = readiness.select([ahead, waiting], [], 1)
            assert ahead in readable
            if waiting in readable:
                turns.append(number)
            assert ahead.recv(4) + ahead.recv(3) == frame
        assert turns == [0, MAX_FRAMES_PER_POLL + 1]
        assert ahead.pending() == 5
        assert readiness.select([ahead, waiting], [], 1) == ([ahead, waiting], [])
        ahead.close()
