"""Stands before MinIO on loopback, writes down each request, and lets a rule slow it, refuse it or lie about it."""
import contextlib
import dataclasses
import http.client
import http.server
import select
import ssl
import threading
from collections.abc import Callable
from typing import Any


@dataclasses.dataclass
class Request:
    method: str
    path: str
    if_match: str | None
    headers: Any = None
    # What a rule may set:
    reply: Callable[[bytes], tuple[int, dict[str, str], bytes]] | None = None  # from the request's body, in the store's place
    answer: tuple[int, str] | None = None  # status and S3's code, in the store's place; a body is thrown away
    body: Callable[[bytes], bytes] = bytes  # what the store's answer becomes
    hold: Callable[[], Any] = lambda: None  # runs when the request is whole, before the store sees it


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: StoreProxy

    def handle(self) -> None:
        self.store = http.client.HTTPConnection("127.0.0.1", self.server.store_port, timeout=600)
        with contextlib.closing(self.store), contextlib.suppress(OSError, http.client.HTTPException):
            super().handle()

    def drop_closed_connection(self) -> None:
        """The store closes idle connections. Using one would be a fault that no test asked for."""
        if self.store.sock:
            poll = select.poll()
            poll.register(self.store.sock, select.POLLIN)
            if poll.poll(0):
                self.store.close()

    def take(self, request: Request) -> bytes:
        size, done, pieces = int(self.headers.get("Content-Length", 0)), 0, []
        while done < size:
            piece = self.rfile.read(min(size - done, 1 << 20))
            if not piece:
                raise ConnectionResetError
            done += len(piece)
            pieces.append(b"" if request.answer else piece)
        return b"".join(pieces)

    def serve(self) -> None:
        request = Request(self.command, self.path, self.headers["If-Match"], self.headers)
        self.server.seen.append(request)
        self.server.rule(request)
        sent = self.take(request)
        request.hold()
        if request.answer:
            status, code = request.answer
            body = f"<Error><Code>{code}</Code></Error>".encode() if code and self.command != "HEAD" else b""
            headers = [("Content-Length", str(len(body))), ("ETag", '"0"')]
        elif request.reply:
            status, named, body = request.reply(sent)
            headers = [("Content-Length", str(len(body))), *named.items()]
        else:
            self.drop_closed_connection()
            self.store.request(self.command, self.path, sent or None, {k: v for k, v in self.headers.items() if k != "Expect"})
            reply = self.store.getresponse()
            status, headers, body = reply.status, reply.getheaders(), request.body(reply.read())
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() != "connection":
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_HEAD = do_DELETE = do_POST = serve


class StoreProxy(http.server.ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self, store_port: int, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.store_port, self.tls, self.connections, self.handshakes_to_break = store_port, tls, 0, 0
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.server_port}"
        self.reset()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        self.connections += 1
        if self.handshakes_to_break > 0:
            self.handshakes_to_break -= 1
            return
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) if self.tls else request as link:
            super().finish_request(link, client_address)

    def reset(self, rule: Callable[[Request], Any] = lambda _: None) -> None:
        self.rule = rule
        self.seen: list[Request] = []

    def exchanged(self, method: str) -> list[Request]:
        return [r for r in self.seen if r.method == method and "/_exchange/" in r.path]
