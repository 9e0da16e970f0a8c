import asyncio
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from harness import ALLOWED, PATIENCE, Connect, Fake, Node, response, set_clock

from weir_client import AsyncClient, Check, Client, Decision, RequestError
from weir_client._transport._async_pool import _timeout


@pytest.fixture(autouse=True)
def near_nodes(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a busy machine from making the nodes seem far away, unless the test sets a round trip."""
    if "round_trip" not in request.fixturenames:
        monkeypatch.setattr("weir_client._calls._nodes.Nodes.distance", lambda _: 0)


def test_each_thread_gets_its_own_answer(connect: Connect, node: Node, key: str) -> None:
    weir = connect(node.url)

    def admitted(limit: int) -> int:
        return sum(weir.check([{"key": f"{key}{limit}", "limit": limit, "window": "300d"}]).allowed for _ in range(32))

    with ThreadPoolExecutor(32) as threads:
        assert list(threads.map(admitted, range(32))) == list(range(32))


def test_waiting_threads_share_a_call(fake: Fake, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("weir_client._calls._queue.MAX_WAIT", PATIENCE)
    proceed, reply = threading.Event(), fake.reply
    fake.reply = lambda requests: reply(requests) if proceed.wait(PATIENCE) else b""
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir, ThreadPoolExecutor(10) as threads:
        calls = [threads.submit(weir.decide, {}) for _ in range(10)]
        while len(weir._sender()._queue.waiting) < 8 and not calls[0].done():
            time.sleep(0.001)
        proceed.set()
        assert all(call.result() for call in calls)
    assert sorted(map(len, fake.calls)) == [1, 1, 8]


def test_slow_calls_do_not_block_later_ones(connect: Connect, fake: Fake) -> None:
    arrived, all_three, weir = threading.Semaphore(0), threading.Barrier(3), connect(fake.url)

    def reply(_: Any) -> bytes:
        arrived.release()
        all_three.wait(PATIENCE)
        return response([ALLOWED])

    fake.reply = reply
    with ThreadPoolExecutor(3) as threads:
        calls = [(threads.submit(weir.decide, {}), arrived.acquire(timeout=PATIENCE))[0] for _ in range(3)]
    assert all(call.result() for call in calls)
    assert len(fake.calls) == 3


def decide_together(url: str, requests: list[Any]) -> list[Decision | BaseException]:
    async def main() -> list[Decision | BaseException]:
        async with AsyncClient(url, when_away="raise", timeout=PATIENCE) as weir:
            return await asyncio.gather(*map(weir.decide, requests), return_exceptions=True)

    return asyncio.run(main())


def test_tasks_share_calls_by_action(fake: Fake) -> None:
    decide_together(fake.url, [{"action": "take"}, {"action": "charge"}] * 5 + [{"action": "take"}] * 295)
    assert sorted((call[0]["action"], len(call)) for call in fake.calls) == [("charge", 5), ("take", 44), ("take", 256)]


@pytest.mark.parametrize(
    ("round_trip", "burst", "sizes"), [(0.0009, 10, [10]), (0.005, 50, [1] * 50), (0.005, 51, [51])]
)
def test_requests_for_far_nodes_get_calls_of_their_own(
    fake: Fake, monkeypatch: pytest.MonkeyPatch, round_trip: float, burst: int, sizes: list[int]
) -> None:
    set_clock(monkeypatch, lambda: round_trip * len(fake.calls))
    monkeypatch.setattr("weir_client._calls._queue.monotonic", lambda: 0)

    async def main() -> None:
        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            await weir.decide({})
            await asyncio.gather(*(weir.decide({}) for _ in range(burst)))

    asyncio.run(main())
    assert list(map(len, fake.calls[1:])) == sizes


def test_invalid_request_spares_the_others(node: Node, key: str) -> None:
    good = {"route": "POST /login", "caller": {"account": key}}
    answers = decide_together(node.url, [good, good | {"cost": "many"}, good | {"typo": 1}, good, good])
    assert [a.allowed if isinstance(a, Decision) else type(a) for a in answers] == [
        True,
        RequestError,
        RequestError,
        True,
        False,
    ]


@pytest.mark.parametrize(("action", "sizes"), [("take", [2, 1, 1]), ("charge", [2])])
def test_only_takes_are_repeated_after_a_proxy_rejects_them(fake: Fake, action: str, sizes: list[int]) -> None:
    fake.reply = lambda _: response("no", 400, "text/plain")
    decide_together(fake.url, [{"action": action}] * 2)
    assert list(map(len, fake.calls)) == sizes


@pytest.mark.parametrize("turns", [1, 2, 3, 4, 5, 6, 10, 100])
def test_cancelled_task_keeps_no_slot(node: Node, key: str, turns: int) -> None:
    weir = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    checks: list[Check] = [{"key": key, "limit": 1, "hold": "1h"}]

    async def work() -> None:
        async with weir.keep(checks, await weir.check(checks)):
            await asyncio.Event().wait()

    async def cancel() -> None:
        async with weir:
            task = asyncio.create_task(work())
            for _ in range(turns):
                await asyncio.sleep(0)
            while task.cancel():  # again at each await, as Starlette does
                await asyncio.sleep(0)

    async def take() -> Decision:
        async with weir:
            return await weir.check(checks)

    asyncio.run(cancel())
    assert asyncio.run(take())


def test_cancelled_task_still_settles(fake: Fake) -> None:
    async def main() -> None:
        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            task = asyncio.create_task((await weir.reserve({}, {"a": 5, "b": 5})).settle({"a": 6, "b": 4}))
            await asyncio.sleep(0)
            while task.cancel():
                await asyncio.sleep(0)

    asyncio.run(main())
    assert [call[0]["action"] for call in fake.calls] == ["take", "charge", "refund"]


def test_blocked_loop_gets_ten_turns_before_a_timeout() -> None:
    async def main() -> int:
        turns = 0
        with pytest.raises(TimeoutError):
            async with _timeout(0.001, lambda _: 0.001):
                while turns := turns + 1:
                    time.sleep(0.002)
                    await asyncio.sleep(0)
        return turns

    assert asyncio.run(main()) >= 10


@pytest.mark.filterwarnings("ignore:.*fork")
def test_child_process_has_its_own_connection_and_lock(fake: Fake) -> None:
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        weir.decide({})
        with weir._sender()._changed:
            if (child := os.fork()) == 0:
                try:
                    threading.Timer(PATIENCE, os._exit, [1]).start()
                    weir.decide({})
                finally:
                    os._exit(0)
        os.waitpid(child, 0)
        weir.decide({})
    before, in_child, after = fake.ports
    assert before == after != in_child


@pytest.mark.parametrize(
    ("action", "is_sent"),
    [("fail", True), ("issue", True), ("impose", True), ("charge", True), ("take", False), ("succeed", False)],
)
def test_cancelled_task_still_reports_what_has_happened(
    fake: Fake, action: Any, is_sent: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Django cancels a view when its visitor leaves, and Starlette a stream. The request waits behind two calls."""
    monkeypatch.setattr("weir_client._calls._queue.monotonic", lambda: 0.0)
    may_answer = threading.Event()
    fake.reply = lambda _: response([ALLOWED] * may_answer.wait(PATIENCE))

    async def cancel() -> None:
        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            others = []
            for calls in (1, 2):
                others.append(asyncio.create_task(weir.decide({})))
                while len(fake.calls) < calls:
                    await asyncio.sleep(0.001)
            request: Any = {"action": action}
            task = asyncio.create_task(
                weir.decide(request) if action == "charge" else weir.allowance("log_in", request)
            )
            await asyncio.sleep(0)
            task.cancel()
            await asyncio.wait([task])
            may_answer.set()
            await asyncio.gather(*others)

    asyncio.run(cancel())
    assert fake.calls[2:] == [[{"action": action}]] * is_sent
