"""Waiting for a slot, with a scripted node and simulated time. test_slot_queue_live has real nodes and servers."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace

import pytest
from harness import ALLOWED, PATIENCE, eventually, response

from weir_client import AsyncClient, Client, Fallback, RefusedError, RequestError, asgi, wsgi
from weir_client._calls import _waiting
from weir_client._calls._nodes import Nodes

REQUEST = {"route": "POST /exports", "caller": {"account": "ann"}}
TAKE = {**REQUEST, "can_wait": True}
RELEASE = {**REQUEST, "action": "release", "hold": "p"}
REFUSED = {**ALLOWED, "allowed": False, "reason": "concurrency", "status": 429, "body": {}}
PLACED = {**REFUSED, "place": "p", "ask_in": 0.125}
ADMITTED = {**ALLOWED, "hold": "p", "hold_for": 3600}
LOST = None


@pytest.fixture
def clock(monkeypatch):
    """The time of waiters. Their sleeps advance it at once, unless it is frozen."""
    clock = SimpleNamespace(now=0.0, is_frozen=False)

    def elapse(seconds):
        if not clock.is_frozen:
            clock.now += seconds
        return 0.001

    async def wait(futures, timeout=None):
        await asyncio.wait(futures, timeout=timeout and elapse(timeout))

    monkeypatch.setattr(_waiting, "time", SimpleNamespace(sleep=lambda seconds: time.sleep(elapse(seconds))))
    monkeypatch.setattr(_waiting, "asyncio", SimpleNamespace(**{**vars(asyncio), "wait": wait}))
    for module in ("_calls._waiting", "_calls._waiter", "_permit._refunds", "_middleware._outcome"):
        monkeypatch.setattr(f"weir_client.{module}.monotonic", lambda: clock.now)
    return clock


def script(fake, answer):
    """Lets a function answer each take. The call breaks if it returns LOST."""

    def reply(requests):
        answers = [ALLOWED if request.get("action") else answer(request) for request in requests]
        return b"" if LOST in answers else response(answers)

    fake.reply = reply


def in_turn(*answers):
    rest = iter(answers)
    return lambda _: next(rest)


def full(ask):
    return PLACED if ask.get("can_wait") else REFUSED


def asks(fake):
    return [ask for call in fake.calls for ask in call]


def outcome(weir, request=REQUEST):
    try:
        with weir.acquire(request) as permit:
            return "uncounted" if permit.decision.away else "served"
    except RefusedError as error:
        assert not hasattr(error.decision, "place")
        return error.decision.reason


def test_waiter_asks_again_with_its_latest_place_and_its_wait(connect, fake, clock):
    script(fake, in_turn(PLACED, {**PLACED, "place": "q", "ask_in": 0.5}, ADMITTED))
    assert outcome(connect(fake.url)) == "served"
    again = [{**TAKE, "place": "p", "waited": 0.125}, {**TAKE, "place": "q", "waited": 0.625}]
    assert asks(fake) == [TAKE, *again, RELEASE]
    assert fake.can_queue == [True, True, True, False]


def test_waiters_are_served_in_the_order_of_their_arrival(connect, fake, clock):
    clock.is_frozen = True
    weir, waits, served, is_open = connect(fake.url), {}, [], threading.Event()

    def answer(ask):
        account = ask["caller"]["account"]
        waits[account] = ask.get("waited", 0)
        if not is_open.is_set() or account != max(waits.keys() - served, key=waits.get):
            return PLACED
        served.append(account)
        return ADMITTED

    script(fake, answer)
    with ThreadPoolExecutor() as pool:
        try:
            for account in "bca":
                pool.submit(outcome, weir, {**REQUEST, "caller": {"account": account}})
                eventually(lambda: account in waits)  # noqa: B023
                clock.now += 1
            eventually(lambda: waits == {"b": 3, "c": 2, "a": 1})
        finally:
            is_open.set()
    assert served == ["b", "c", "a"]


def test_methods_that_return_one_decision_do_not_opt_in(connect, fake):
    weir = connect(fake.url)
    weir.decide(TAKE), weir.decide_all([TAKE]), weir.wait(REQUEST), weir.reserve(TAKE, 1)
    outcome(connect(fake.url, max_waiting=0))
    assert fake.can_queue == [False] * 5


def test_only_waiters_share_a_call_with_waiters(fake, monkeypatch):
    monkeypatch.setattr("weir_client._calls._queue.singles_at", lambda _: 0)

    async def main():
        async def work():
            async with weir.acquire(REQUEST):
                pass

        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            await asyncio.gather(work(), weir.decide(TAKE), work())

    asyncio.run(main())
    assert (sorted(map(len, fake.calls)), sorted(fake.can_queue)) == ([1, 2], [False, True])


def test_override_of_decide_sees_one_take_and_changes_each_ask(fake, clock):
    seen = []

    class Tenant(Client):
        def decide(self, request):
            seen.append(super().decide({**request, "params": {"org": "acme"}}))
            return seen[-1]

    script(fake, in_turn(PLACED, PLACED, REFUSED))
    with Tenant(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        assert outcome(weir) == "concurrency"
    assert (len(seen), [ask["params"] for ask in asks(fake)]) == (1, [{"org": "acme"}] * 3)


@pytest.mark.parametrize(("last", "want"), [(REFUSED, "concurrency"), (ADMITTED, "served"), (LOST, "concurrency")])
@pytest.mark.parametrize("method", ["close", "stop_waiting"])
def test_stopping_gives_waiters_a_last_try(connect, fake, clock, method, last, want):
    clock.is_frozen = True
    weir = connect(fake.url, when_away="open")
    script(fake, lambda ask: PLACED if ask.get("can_wait") else last)
    pool = ThreadPoolExecutor()
    waiting = pool.submit(outcome, weir)
    try:
        eventually(lambda: len(fake.calls) > 1)
        getattr(weir, method)()
        assert waiting.result(PATIENCE) == want
        assert {**REQUEST, "place": "p", "waited": 0} in asks(fake)
        assert (RELEASE in asks(fake)) == (last is not REFUSED)
        script(fake, lambda _: REFUSED)
        assert (outcome(weir), fake.can_queue[-1]) == ("concurrency", method == "close")
    finally:
        script(fake, lambda _: REFUSED)
        pool.shutdown()


def test_aclose_ends_a_long_sleep_and_waits_for_the_last_try(fake):
    async def main():
        async def work():
            async with weir.acquire(REQUEST):
                pass

        async with asyncio.timeout(PATIENCE), AsyncClient(fake.url, when_away="open", timeout=PATIENCE) as weir:
            task = asyncio.create_task(work())
            while not weir._sender().waits._wakers:
                await asyncio.sleep(0.001)
        assert isinstance(task.exception(), RefusedError)

    script(fake, in_turn({**PLACED, "ask_in": 3600}, REFUSED))
    asyncio.run(main())


def test_ask_that_times_out_under_open_lets_no_waiter_in(connect, fake, clock):
    def answer(ask):
        if ask.get("waited") == 0.125:
            clock.now = 8  # the call has taken longer than the waiter's patience
            return LOST
        return ADMITTED if "place" in ask else PLACED

    away = []
    script(fake, answer)
    assert (outcome(connect(fake.url, when_away="open", on_away=away.append)), away) == ("served", [])


def test_three_seconds_of_outage_begin_with_the_first_ask_that_fails(connect, fake, clock):
    def answer(ask):
        if "place" not in ask:
            return {**PLACED, "ask_in": 0.75}
        return LOST if ask["waited"] < 3.75 else ADMITTED

    script(fake, answer)
    assert outcome(connect(fake.url, when_away="open")) == "served"


def test_waiter_tries_a_node_that_has_hung_before_it_gives_up(connect, fake, clock, monkeypatch):
    def omit_unless_needed(nodes, once, needs_node, owner, order=Nodes._order):
        has_hung = bool(fake.calls)
        return order(nodes, once, needs_node, owner) if needs_node or not has_hung else []

    monkeypatch.setattr(Nodes, "_order", omit_unless_needed)
    script(fake, in_turn(PLACED, ADMITTED))
    assert (outcome(connect(fake.url, when_away="open")), asks(fake)[1]["waited"]) == ("served", 3.125)


def test_waiter_outlasts_three_seconds_of_outage_and_then_counts_once_in_the_fallback(connect, fake, clock):
    away = []
    weir = connect(fake.url, when_away="open", on_away=away.append, fallback=Fallback(limit=1, window=86400))
    script(fake, lambda ask: PLACED if ask.get("waited", 0) <= 1 else LOST)
    assert (outcome(weir), clock.now, len(away)) == ("uncounted", 4.125, 1)
    assert outcome(weir) == "unreachable"


@pytest.mark.parametrize(
    "last", [LOST, {**ALLOWED, "degraded": True}, {"error": {"status": 400, "detail": "no route", "field": "route"}}]
)
def test_wait_without_a_sure_end_releases_its_place_with_any_slot_that_a_lost_answer_hides(connect, fake, clock, last):
    script(fake, lambda ask: last if "place" in ask else PLACED)
    with suppress(RequestError):
        outcome(connect(fake.url, when_away="open"))
    assert asks(fake)[-1] == RELEASE


def test_answer_after_a_lost_one_is_degraded_because_units_may_be_spent_twice(connect, fake, clock):
    script(fake, lambda ask: {0: PLACED, 0.125: LOST, 0.375: ADMITTED}[ask.get("waited", 0)])
    with connect(fake.url).acquire(REQUEST) as permit:
        assert (permit.decision.degraded, permit.decision.taken) == (True, True)


def test_burst_that_its_queue_refuses_does_not_use_up_max_waiting(fake):
    def answer(ask):
        if ask["caller"]["account"] == "flood":
            return (
                {**PLACED, "ask_in": 3600} if ask.get("can_wait") else REFUSED
            )  # these have no place in the queue yet
        return next(answers) if ask.get("can_wait") else REFUSED

    async def main():
        async def work(account):
            async with weir.acquire({**REQUEST, "caller": {"account": account}}):
                return "served"

        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE, max_waiting=2) as weir:
            flood = asyncio.gather(work("flood"), work("flood"), return_exceptions=True)
            while len(weir._sender().waits._wakers) < 2:
                await asyncio.sleep(0.001)
            assert await work("ann") == "served"
        await flood

    answers = iter([{**PLACED, "ask_in": 0.001}] * 2 + [ADMITTED])
    script(fake, answer)
    asyncio.run(asyncio.wait_for(main(), PATIENCE))


def test_request_beyond_max_waiting_has_its_last_try(connect, fake, clock):
    clock.is_frozen = True
    weir = connect(fake.url, max_waiting=2)
    for _ in range(2):  # the second round finds the vacancies again
        script(fake, full)
        with ThreadPoolExecutor() as pool:
            try:
                waiting = [pool.submit(outcome, weir) for _ in range(3)]
                eventually(lambda: any(future.done() for future in waiting))  # noqa: B023
            finally:
                script(fake, lambda ask: ADMITTED if ask.get("can_wait") else REFUSED)
        assert sorted(future.result() for future in waiting) == ["concurrency", "served", "served"]
    with pytest.raises(ValueError, match="max_waiting"):
        connect(fake.url, max_waiting=-1)


def test_time_for_a_refund_counts_from_the_last_ask(connect, fake, clock):
    refundable = [{"bucket": "calls", "statuses": ["5xx"], "within": 0.5, "receipt": "r"}]
    script(fake, in_turn({**PLACED, "ask_in": 0.75}, {**ALLOWED, "refundable": refundable}))
    weir = connect(fake.url)
    with weir.acquire(REQUEST) as permit:
        assert permit._refunds.for_status(500) == {**REQUEST, "action": "refund", "undo": ["calls"], "receipts": ["r"]}


def test_interrupted_thread_releases_its_place(fake, monkeypatch):
    def interrupt(_):
        raise KeyboardInterrupt

    monkeypatch.setattr(_waiting, "time", SimpleNamespace(sleep=interrupt))
    script(fake, full)
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir, pytest.raises(KeyboardInterrupt):
        weir.acquire(REQUEST)
    assert asks(fake) == [TAKE, RELEASE]


def test_task_that_is_cancelled_during_its_last_ask_gives_everything_back(fake, clock):
    refundable = [{"bucket": "calls", "statuses": ["5xx"], "receipt": "r"}]

    async def main():
        async def work():
            async with weir.acquire(REQUEST):
                pytest.fail("the work has run")

        def answer(ask):
            if "place" not in ask:
                return PLACED
            loop.call_soon_threadsafe(task.cancel)
            eventually(lambda: RELEASE in asks(fake))  # so the slot is taken after the first release
            return {**ADMITTED, "refundable": refundable}

        loop = asyncio.get_running_loop()
        script(fake, answer)
        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            task = asyncio.create_task(work())
            await asyncio.wait([task])

    asyncio.run(main())
    refund = {**REQUEST, "action": "refund", "undo": ["calls"], "receipts": ["r"]}
    assert sorted(asks(fake)[2:], key=lambda ask: ask["action"]) == [refund, RELEASE, RELEASE]


def call_wsgi(fake, environ=None, **options):
    """Returns the status of a request through the WSGI middleware, and whether its handler has run."""
    statuses, ran = [], []

    def app(_, start_response):
        ran.append(True)
        start_response("200 OK", [])
        return []

    with Client(fake.url, when_away="open", timeout=PATIENCE) as weir:
        middleware = wsgi.WeirMiddleware(app, weir, **options)
        environ = {"REQUEST_METHOD": "POST", "PATH_INFO": "/", **(environ or {})}
        list(middleware(environ, lambda status, *_: statuses.append(int(status[:3]))))
    return statuses[0], bool(ran)


def test_wsgi_lets_none_wait_by_default_and_says_so_once(fake, caplog):
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        middleware, statuses = wsgi.WeirMiddleware(None, weir), []
        script(fake, in_turn(REFUSED, PLACED, REFUSED, PLACED, REFUSED))
        for warnings in (0, 1, 1):
            middleware({"REQUEST_METHOD": "POST", "PATH_INFO": "/"}, lambda status, *_: statuses.append(status[:3]))
            assert len(caplog.messages) == warnings
    assert statuses == ["429"] * 3
    assert "max_waiting" in caplog.messages[0]
    assert [ask.get("can_wait") for ask in asks(fake)] == [True, True, None, True, None]


def test_wsgi_with_max_waiting_0_does_not_opt_in(fake):
    assert (call_wsgi(fake, max_waiting=0), fake.can_queue) == ((200, True), [False])


def test_request_has_its_last_try_before_the_deadline_of_grpc(fake, clock):
    script(fake, full)
    assert call_wsgi(fake, {"HTTP_GRPC_TIMEOUT": "500m"}, max_waiting=1) == (429, False)
    assert [(ask.get("waited"), "can_wait" in ask) for ask in asks(fake)][-2:] == [(0.25, True), (0.25, False)]


def test_wsgi_visitor_that_leaves_during_the_ask_that_gets_its_slot_is_not_served(fake, clock, monkeypatch):
    monkeypatch.setattr("weir_client._middleware._wsgi_outcome.Outcome._has_left", lambda _: len(fake.calls) > 1)
    script(fake, in_turn(PLACED, ADMITTED))
    assert (call_wsgi(fake, max_waiting=1), asks(fake)[-1]["action"]) == ((499, False), "release")


def test_asgi_visitor_that_leaves_during_the_ask_that_gets_its_slot_is_not_served(fake, clock):
    statuses, has_left = [], threading.Event()

    async def receive():
        while len(fake.calls) < 2:
            await asyncio.sleep(0.001)
        has_left.set()
        return {"type": "http.disconnect"}

    async def send(message):
        statuses.append(message.get("status"))

    async def main():
        async with AsyncClient(fake.url, when_away="open", timeout=PATIENCE) as weir:
            scope = {"type": "http", "method": "POST", "path": "/", "headers": []}
            await asgi.WeirMiddleware(lambda *_: pytest.fail("the work has run"), weir)(scope, receive, send)

    script(fake, lambda ask: ADMITTED if "place" in ask and has_left.wait(PATIENCE) else PLACED)
    asyncio.run(main())
    assert (statuses[0], asks(fake)[-1]["action"]) == (499, "release")
