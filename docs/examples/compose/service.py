"""A service with no idea of RabbitMQ: it charges an order for each POST and keeps no keys."""

import signal
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Orders(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.answer(204 if self.path == "/healthz" else 405)

    def do_POST(self) -> None:
        key = self.headers.get("Idempotency-Key", "no ID")
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:  # the request broke off
            self.answer(503)
            return
        if b"poison" in body:
            print("refused", key, flush=True)
            self.answer(422)
            return

        print("charged", key, body.decode(errors="replace"), flush=True)
        self.answer(204)

    def refuse_method(self) -> None:
        self.answer(405)

    do_HEAD = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = refuse_method

    def answer(self, status: int) -> None:
        self.send_response(status)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass  # only charges are shown, not each health check


class Server(ThreadingHTTPServer):
    daemon_threads = False  # on SIGTERM, end the requests that have begun


server = Server(("", 8080), Orders)
signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
server.serve_forever()
server.server_close()
