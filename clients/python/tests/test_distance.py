from types import SimpleNamespace
from typing import Any

from weir_client._calls import _distance
from weir_client._calls._queue import Job, Queue


def test_only_a_process_with_spare_cpu_time_sends_requests_alone_to_distant_nodes(monkeypatch: Any) -> None:
    clock = SimpleNamespace(wall=0.0, cpu=0.0)
    monkeypatch.setattr(_distance, "monotonic", lambda: clock.wall)
    monkeypatch.setattr(_distance, "process_time", lambda: clock.cpu)
    nodes: Any = SimpleNamespace(distance=lambda: 0.002, is_retrying=lambda _: False)
    meter = _distance.Load()
    queue: Queue[Any] = Queue(nodes)

    def size_of_call() -> int:
        queue.waiting = dict.fromkeys(Job("v1/decide", {}) for _ in range(3))
        batch = queue.begin(next(iter(queue.waiting)))
        queue.end(batch)
        return len(batch)

    for load, size in ((0.1, 1), (0.9, 3), (0.1, 1)):
        clock.wall += 1
        clock.cpu += load
        nodes.is_busy = meter.is_high()
        assert size_of_call() == size
