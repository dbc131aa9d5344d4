"""An S3 server in this process whose objects need not exist: each is a size, and a function that returns a range of its bytes.

MinIO cannot hold terabytes here. This server records every request, and can delay it. It checks no signature.
"""
import contextlib
import http.server
import re
import threading
import time
import urllib.parse
import zlib
from collections.abc import Callable
from typing import Any, NamedTuple
from xml.sax.saxutils import escape, unescape

Reply = tuple[int, dict[str, str], bytes]


class Object(NamedTuple):
    size: int
    read: Callable[[int, int], bytes]  # from the first offset up to the second
    tag: int = 0


class Request(NamedTuple):
    method: str
    key: str  # with the S3 bucket
    size: int
    began: float
    ended: float


class Requests(list[Request]):
    def of(self, method: str, part: str) -> Requests:
        return Requests(request for request in self if request.method == method and part in request.key)

    @property
    def data(self) -> Requests:
        return self.of("GET", ".parquet")

    @property
    def manifests(self) -> Requests:
        return self.of("GET", "/manifest-")

    @property
    def exchange_puts(self) -> Requests:
        return self.of("PUT", "_exchange/")

    @property
    def objects(self) -> int:
        return len({request.key for request in self})

    @property
    def rounds(self) -> int:
        """The longest chain of requests in which each began after the previous one had ended."""
        count, free = 0, 0.0
        for request in sorted(self, key=lambda r: r.ended):
            if request.began >= free:
                count, free = count + 1, request.ended
        return count


def error(status: int, code: str) -> Reply:
    return status, {}, f"<Error><Code>{code}</Code></Error>".encode()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: VirtualStore

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # a client abandons the slower of two hedged requests
            super().handle()

    def serve(self) -> None:
        began, url = time.monotonic(), urllib.parse.urlsplit(self.path)
        key, query = urllib.parse.unquote(url.path).strip("/"), dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, headers, body = self.server.reply(self.command, key, query, self.headers, sent)
        if self.server.in_rounds:
            self.server.await_end_of_round(key)
        if self.server.delay:
            time.sleep(self.server.delay)
        self.server.requests.append(Request(self.command, key, len(sent) + len(body), began, time.monotonic()))
        self.send_response_only(status)
        for name, value in ({"Content-Length": str(len(body))} | headers).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_PUT = do_HEAD = do_DELETE = do_POST = serve


class VirtualStore(http.server.ThreadingHTTPServer):
    request_queue_size = 2048

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.delay, self.requests = f"http://127.0.0.1:{self.server_port}", 0.0, Requests()
        self.objects: dict[str, Object] = {}
        self.in_rounds = False
        self.requested: set[str] = set()
        self.round_ended = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def put(self, key: str, body: bytes) -> str:
        self.objects[key] = Object(len(body), lambda first, end: body[first:end], zlib.crc32(body))
        return f"s3://{key}"

    def await_end_of_round(self, key: str) -> None:
        """Returns once the client has stopped requesting new objects. It counts polls, so a pause of this process does not end a round."""
        self.requested.add(key)
        ended, quiet_polls = self.round_ended, 0
        while quiet_polls < 5:
            before = len(self.requested)
            if ended.wait(0.1):
                return
            quiet_polls = quiet_polls + 1 if len(self.requested) == before else 0
        if self.round_ended is ended:
            self.round_ended = threading.Event()
        ended.set()

    def take(self) -> Requests:
        """Returns the requests since the last call."""
        taken, self.requests = self.requests, Requests()
        return taken

    def reply(self, method: str, key: str, query: dict[str, str], headers: Any, body: bytes) -> Reply:
        if "list-type" in query:
            return 200, {}, self.listing(key, query.get("prefix", ""), query.get("delimiter", "")).encode()
        if method == "DELETE" or "delete" in query:
            for name in [key, *(f"{key}/{unescape(name)}" for name in re.findall("<Key>(.*?)</Key>", body.decode()))]:
                self.objects.pop(name, None)
            return (204, {}, b"") if method == "DELETE" else (200, {}, b"<DeleteResult/>")
        if query or method == "POST":
            return error(501, "NotImplemented")
        if method == "PUT":
            if headers["If-None-Match"] and key in self.objects:
                return error(412, "PreconditionFailed")
            self.put(key, body)
            return 200, {"ETag": f'"{self.objects[key].tag}"'}, b""
        return self.download(self.objects[key], method, headers["Range"]) if key in self.objects else error(404, "NoSuchKey")

    @staticmethod
    def download(found: Object, method: str, wanted: str | None) -> Reply:
        headers = {"ETag": f'"{found.tag}"'}
        if method == "HEAD":
            return 200, headers | {"Content-Length": str(found.size)}, b""
        if not wanted:
            return 200, headers, found.read(0, found.size)
        low, high = wanted.removeprefix("bytes=").split("-")
        first, end = (int(low), min(int(high or found.size) + 1, found.size)) if low else (max(0, found.size - int(high)), found.size)
        if first >= end:
            return error(416, "InvalidRange")
        return 206, headers | {"Content-Range": f"bytes {first}-{end - 1}/{found.size}"}, found.read(first, end)

    def listing(self, bucket: str, prefix: str, delimiter: str) -> str:
        """All on one page."""
        entries: dict[str, str] = {}
        for key, found in sorted(item for item in list(self.objects.items()) if item[0].startswith(f"{bucket}/{prefix}")):
            name = key.removeprefix(f"{bucket}/")
            if delimiter and (at := name.find(delimiter, len(prefix))) >= 0:
                entries[name[:at + 1]] = f"<CommonPrefixes><Prefix>{escape(name[:at + 1])}</Prefix></CommonPrefixes>"
            else:
                entries[name] = (f'<Contents><Key>{escape(name)}</Key><Size>{found.size}</Size><ETag>"{found.tag}"</ETag>'
                                 "<LastModified>2026-01-01T00:00:00.000Z</LastModified></Contents>")
        return f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(entries.values())}</ListBucketResult>"
