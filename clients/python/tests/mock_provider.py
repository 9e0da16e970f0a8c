"""A provider of language models that streams as OpenAI's API does. The name of the model says what happens."""

import json
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import PATIENCE

TEXT = "la, " * 20  # of each chunk; the example counts it as 20 tokens
CHUNKS = 3
REPORTED = 77  # tokens, in the last chunk


class Provider(ThreadingHTTPServer):
    """Its models:

    good       sends all chunks
    down       answers 500
    picky      answers 400
    slow       waits for `proceed` before the finish
    silent     waits for `proceed` before its status, and then sends nothing
    cut        closes the connection before the finish
    erring     sends an error instead of the finish
    truncated  ends its response without the finish
    garbled    sends a chunk that is no JSON
    thinking   is slow, and sends its text as reasoning
    """

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/v1"
        self.proceed = threading.Event()  # a test may replace it; calls that have begun keep theirs
        self.asked = threading.Event()  # by a call of the model silent
        threading.Thread(target=self.serve_forever, args=(0.002,), daemon=True).start()


class _Handler(BaseHTTPRequestHandler):
    server: Provider
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        self.close_connection = True
        model = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["model"]
        with suppress(ConnectionError):
            if status := {"down": 500, "picky": 400}.get(model):
                self.send_error(status)
            else:
                self._stream(model)

    def _stream(self, model: str) -> None:
        proceed = self.server.proceed
        if model == "silent":
            self.server.asked.set()
            proceed.wait(PATIENCE)
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.send_header("Transfer-Encoding", "chunked")
        self.send_header("Connection", "close")
        self.end_headers()
        if model == "silent":
            self.rfile.read()  # until the gateway hangs up
            return
        field = "reasoning_content" if model == "thinking" else "content"
        for _ in range(CHUNKS):
            self._event({"choices": [{"index": 0, "delta": {"role": "assistant", field: TEXT}}]})
        match model:
            case "cut":
                return
            case "erring":
                self._event({"error": {"message": "overloaded"}})
            case "truncated":
                pass
            case "garbled":
                self._write("data: {\n\n")
            case "slow" | "thinking":
                proceed.wait(PATIENCE)
                self._finish()
            case _:
                self._finish()
        self._write("")

    def _finish(self) -> None:
        self._event({"choices": [{"index": 0, "delta": {}, "finish_reason": "stop"}]})
        self._event({"choices": [], "usage": {"total_tokens": REPORTED}})
        self._write("data: [DONE]\n\n")

    def _event(self, data: object) -> None:
        self._write(f"data: {json.dumps(data)}\n\n")

    def _write(self, text: str) -> None:
        self.wfile.write(f"{len(text):x}\r\n{text}\r\n".encode())

    def log_message(self, *_: object) -> None:
        pass
