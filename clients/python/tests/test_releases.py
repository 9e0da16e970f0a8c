"""Repeated releases, with a scripted node and simulated time."""

import asyncio
import os
import subprocess
import sys
import threading
from contextlib import suppress
from types import SimpleNamespace

import pytest
from harness import ALLOWED, PATIENCE, eventually, response
from test_slot_queue import LOST, PLACED, clock  # noqa: F401 - clock is a fixture

from weir_client import AsyncClient, Client, Decision, RefusedError, RequestError
from weir_client._calls import _releases

REQUEST = {"route": "POST /exports", "caller": {"account": "ann"}}
CHECKS = [{"key": "k", "limit": 1, "hold": "20s"}]
TAKEN = {**ALLOWED, "hold": "h", "hold_for": 20}
DEGRADED = {**ALLOWED, "degraded": True}
INVALID = {"error": {"status": 400, "detail": "invalid"}}


def threads():
    return [thread for thread in threading.enumerate() if thread.name == "weir-release"]


@pytest.fixture
def background(monkeypatch, fake):
    """A node that answers releases with `answer`, and the time of repetitions. That stands still until `run`."""
    earlier = set(threads())

    class Background:
        def __init__(self):
            self.now, self.is_running = 0, False
            self.tries = []  # the time of each release that the node has got
            self.take, self.answer = lambda _: TAKEN, lambda: DEGRADED

        def threads(self):
            return set(threads()) - earlier

        def run(self):
            """Returns the tries once all repetitions have ended."""
            self.is_running = True
            eventually(lambda: not self.threads())
            return self.tries

    class Condition(threading.Condition):
        def wait(self, timeout):
            if background.is_running:
                background.now += timeout
            else:
                super().wait(0.001)

    def answer(request):
        if request.get("action") != "release":
            return background.take(request)
        background.tries.append(background.now)
        return background.answer()

    def reply(requests):
        answers = list(map(answer, requests))
        return b"" if LOST in answers else response(answers)

    background, fake.reply = Background(), reply
    monkeypatch.setattr(_releases, "threading", SimpleNamespace(Condition=Condition, Thread=threading.Thread))
    monkeypatch.setattr(_releases, "monotonic", lambda: background.now)
    return background


def work(weir, request=REQUEST):
    with weir.acquire(request):
        pass


ENDINGS = {
    "permit": work,
    "permit for checks": lambda weir: work(weir, CHECKS),
    "reservation": lambda weir: weir.reserve(REQUEST, 1).settle(1),
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_degraded_release_is_repeated_until_its_hold_has_passed(connect, fake, background, ending):
    ENDINGS[ending](connect(fake.url))
    assert background.tries == [0]
    assert background.run() == [0, 1, 3, 7, 11, 15, 19]
    assert fake.calls[-1] == fake.calls[1]


def test_lost_release_is_repeated_until_a_node_answers_and_is_reported_once(connect, fake, background, caplog):
    background.answer = lambda: LOST if background.now < 3 else ALLOWED
    reports = []
    work(connect(fake.url, on_away=reports.append))
    assert background.run() == [0, 0, 1, 1, 3]  # a call tries the only address twice
    assert (len(reports), caplog.messages) == (1, [])


@pytest.mark.parametrize("answer", [ALLOWED, INVALID])
def test_release_that_is_answered_or_rejected_is_not_repeated(connect, fake, background, answer):
    background.answer = lambda: answer
    work(connect(fake.url))
    assert background.run() == [0]


def test_closing_ends_the_repetitions_but_not_those_of_later_releases(connect, fake, background):
    weir = connect(fake.url)
    work(weir)
    weir.close()
    eventually(lambda: not background.threads())
    work(weir)
    background.answer = lambda: ALLOWED
    assert background.run() == [0, 0, 1]


def test_one_thread_repeats_at_most_1000_releases_in_shared_calls(fake, background):
    async def end(number):
        async with weir.keep(REQUEST, Decision(allowed=True, hold=str(number), hold_for=20)):
            pass

    async def main():
        await asyncio.gather(*(end(number) for number in range(1001)))
        weir._sender()._queue.nodes.close()

    weir = AsyncClient(fake.url, when_away="raise", timeout=PATIENCE)
    asyncio.run(main())  # the repetitions outlive this loop
    assert len(background.threads()) == 1
    fake.calls.clear()
    background.answer = lambda: ALLOWED
    assert background.run() == [0] * 1001 + [1] * 1000
    assert len(fake.calls[0]) == 256


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize(("ask", "tries"), [(LOST, [0, 1]), (PLACED, [0])])
def test_release_of_a_place_is_repeated_if_a_lost_answer_may_hide_a_slot(connect, fake, background, ask, tries):
    def take(request):
        if "place" not in request:
            return PLACED
        weir.stop_waiting()
        return ask if request.get("can_wait") else INVALID

    weir, background.take = connect(fake.url), take
    background.answer = lambda: ALLOWED if background.now else DEGRADED
    with pytest.raises(RequestError):
        work(weir)
    assert background.run() == tries


def test_release_of_a_take_whose_caller_was_cancelled_is_repeated(fake, background):
    async def main():
        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            asking = asyncio.create_task(weir.decide(REQUEST))
            await asyncio.to_thread(eventually, lambda: fake.calls)
            asking.cancel()
            with suppress(asyncio.CancelledError):
                await asking
            is_cancelled.set()
            await asyncio.to_thread(eventually, background.threads)
            return await asyncio.to_thread(background.run)

    is_cancelled = threading.Event()
    background.take = lambda _: is_cancelled.wait(PATIENCE) and TAKEN
    assert asyncio.run(main()) == [0, 1, 3, 7, 11, 15, 19]


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_forked_child_repeats_its_own_releases_but_not_its_parents(fake, background):
    background.take = lambda _: {**TAKEN, "hold": str(len(fake.calls)), "hold_for": 2}
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        work(weir)
        if (child := os.fork()) == 0:
            try:
                work(weir)
                background.run()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        background.run()
    assert [request.get("hold") for [request] in fake.calls] == [None, "1", None, "3", "3", "1"]


def test_repetitions_keep_no_process_alive(dead):
    program = f"""
import threading
from weir_client import Client, Decision
weir = Client("http://{dead}", when_away="open", on_away=lambda _: None)
with weir.keep({REQUEST}, Decision(allowed=True, hold="h", hold_for=3600)):
    pass
print("weir-release" in [thread.name for thread in threading.enumerate()])
"""
    ended = subprocess.run([sys.executable, "-Werror", "-c", program], capture_output=True, text=True, timeout=PATIENCE)
    assert (ended.returncode, ended.stdout, ended.stderr) == (0, "True\n", "")


@pytest.fixture
def unanswered(connect, fake, background):
    """Creates a client that has seen the answer `first`. No further take is answered."""

    def create(first=TAKEN, **options):
        weir = connect(fake.url, when_away="closed", **options)
        background.take = lambda _: first
        weir.decide(REQUEST)
        background.take, background.answer = lambda _: LOST, lambda: ALLOWED
        return weir

    return create


def release_of(take, fake, index):
    """Returns the release of a take in the second call."""
    return {**take, "action": "release", "hold": f"{fake.headers[1]['Weir-Call']}/{index}"}


@pytest.mark.parametrize("first", [TAKEN, PLACED])
def test_take_without_an_answer_is_released_by_its_call(unanswered, fake, background, first):
    unanswered(first).decide({**REQUEST, "mode": "all", "can_wait": True})
    assert background.run() == [1]
    assert fake.calls[-1] == [release_of(REQUEST, fake, 0)]


def test_decide_all_releases_neither_peeks_nor_asks_with_a_place(unanswered, fake, background):
    unanswered().decide_all([{**REQUEST, "action": "peek"}, {**REQUEST, "place": "p"}, REQUEST])
    assert background.run() == [1]
    assert fake.calls[-1] == [release_of(REQUEST, fake, 2)]


def test_each_take_of_a_shared_call_is_released_by_its_index_also_in_a_later_loop(fake, background):
    async def decide(*requests):
        await asyncio.gather(*map(weir.decide, requests))
        weir._sender()._queue.nodes.close()

    weir, other = AsyncClient(fake.url, when_away="closed", timeout=PATIENCE), {"route": "GET /"}
    asyncio.run(decide(REQUEST))
    background.take, background.answer = lambda _: LOST, lambda: ALLOWED
    asyncio.run(decide(REQUEST, other))
    assert background.run() == [1, 1]
    releases = [request for call in fake.calls[3:] for request in call]
    releases.sort(key=lambda release: release["hold"])
    assert releases == [release_of(REQUEST, fake, 0), release_of(other, fake, 1)]


def test_check_without_an_answer_is_released(unanswered, fake, background):
    unanswered().check(CHECKS)
    assert background.run() == [1]
    assert fake.calls[-1] == [release_of({"checks": CHECKS}, fake, 0)]


def test_first_ask_of_a_waiter_is_released_in_a_call_that_cannot_queue(unanswered, fake, background):
    with pytest.raises(RefusedError):
        work(unanswered())
    assert background.run() == [1]
    assert fake.can_queue == [False, True, True, False]


def test_take_is_not_released_if_no_node_can_have_processed_it(unanswered, background):
    weir = unanswered()
    background.take = lambda _: {"error": {"status": 503, "detail": "this node is not ready to decide"}}
    weir.decide(REQUEST)
    assert background.run() == []


def test_take_is_not_released_before_the_client_has_seen_a_hold(unanswered, background):
    unanswered(ALLOWED).decide(REQUEST)
    assert background.run() == []


def test_release_by_call_is_repeated_until_a_400_ends_it_silently(unanswered, background, caplog):
    reports = []
    weir = unanswered(on_away=reports.append)
    background.answer = lambda: LOST if background.now < 3 else INVALID
    weir.decide(REQUEST)
    assert background.run() == [1, 1, 3]  # a call tries the only address twice
    assert (len(reports), caplog.messages) == (1, [])


def test_takes_without_an_answer_get_half_of_the_repetitions(unanswered, background):
    unanswered().decide_all([REQUEST] * 501)
    assert background.run() == [1] * 500


def test_take_is_released_if_its_retry_is_rejected(unanswered, fake, background):
    weir, reply = unanswered(), fake.reply
    rejection = response({"status": 429, "detail": "too many calls"}, 429, "application/problem+json")
    fake.reply = lambda requests: rejection if len(fake.calls) == 3 else reply(requests)
    with pytest.raises(RequestError):
        weir.decide(REQUEST)
    assert background.run() == [1]
