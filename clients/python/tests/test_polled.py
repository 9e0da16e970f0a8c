"""A PolledSocket behaves like the socket that it wraps."""

import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from weir_client._transport._polled import PolledSocket, polled

LONG = bytes(range(256)) * 16_384  # more than a socket buffers


@pytest.fixture(params=[lambda plain: plain, PolledSocket], ids=["plain", "polled"])
def ends(request):
    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.settimeout(60)
        theirs.settimeout(60)
        yield request.param(ours), theirs


@pytest.mark.parametrize(("seconds", "error"), [(0, BlockingIOError), (0.001, TimeoutError)])
def test_tells_silence_from_data_and_the_end(ends, seconds, error):
    ours, theirs = ends
    ours.settimeout(seconds)
    with pytest.raises(error):
        ours.recv(10)
    theirs.sendall(b"answer")
    theirs.close()
    assert [ours.recv(10), ours.recv(10)] == [b"answer", b""]


def test_sends_a_long_message_whole(ends):
    ours, theirs = ends
    with ThreadPoolExecutor() as threads, theirs.makefile("rb") as stream:
        received = threads.submit(stream.read)
        ours.sendall(LONG)
        ours.close()
        assert received.result() == LONG


def test_gives_up_on_a_peer_that_reads_nothing(ends):
    ours, _ = ends
    ours.settimeout(0.001)
    for _ in range(2):  # the second time, the buffer is full from the start
        with pytest.raises(TimeoutError):
            ours.sendall(LONG)


def test_leaves_the_sockets_of_gevent_alone():
    import gevent.socket

    with gevent.socket.socket() as green, socket.socket() as plain:
        assert polled(green) is green
        assert isinstance(polled(plain), PolledSocket)
