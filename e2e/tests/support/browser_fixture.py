"""A headless Chromium that a test drives over its DevTools protocol.

    with Browser() as browser:
        browser.open("http://127.0.0.1:8030/")
        browser.run("document.title")
"""

import base64
import itertools
import json
import pathlib
import shutil
import subprocess
import tempfile
import time

import pytest
import websocket  # comes with kubernetes

from engine_fixture import PATIENCE


class Browser:
    def __init__(self, credentials=None):
        """credentials: the user and password for the login page."""
        self.program = shutil.which("chromium")
        if not self.program:
            pytest.fail("no chromium: tools/deps web")
        self.credentials = credentials
        self.ids = itertools.count(1)
        self.problems = []  # what the page's scripts threw, and what its policy forbade

    def __enter__(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roost-browser-"))
        self.process = subprocess.Popen(
            [self.program, "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
             "--disable-background-networking", "--remote-debugging-port=0", "--remote-allow-origins=*", "--window-size=1360,1500",
             f"--user-data-dir={self.folder}", "about:blank"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            port_file = self.folder / "DevToolsActivePort"
            self.until("it listens", lambda: port_file.exists() and port_file.read_text().count("\n"))
            port, path = port_file.read_text().split("\n")[:2]
            self.socket = websocket.create_connection(f"ws://127.0.0.1:{port}{path}", timeout=PATIENCE)
            self.session = None
            page = next(t for t in self.call("Target.getTargets")["targetInfos"] if t["type"] == "page")
            self.session = self.call("Target.attachToTarget", targetId=page["targetId"], flatten=True)["sessionId"]
            for domain in ("Page", "Runtime", "Log"):
                self.call(f"{domain}.enable")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(PATIENCE)
        shutil.rmtree(self.folder, ignore_errors=True)

    def until(self, what, probe):
        end = time.monotonic() + PATIENCE
        last = None
        while time.monotonic() < end:
            assert self.process.poll() is None, "the browser ended"
            last = probe()
            if last:
                return last
            time.sleep(0.1)
        raise AssertionError(f"{what}: not within {PATIENCE} s; last: {last!r}; the page's problems: {self.problems}")

    def send(self, method, **params):
        number = next(self.ids)
        message = {"id": number, "method": method, "params": params}
        self.socket.send(json.dumps({**message, "sessionId": self.session} if self.session else message))
        return number

    def call(self, method, **params):
        number = self.send(method, **params)
        while True:
            answer = json.loads(self.socket.recv())
            if answer.get("id") == number:
                assert "error" not in answer, answer
                return answer["result"]
            self.on_event(answer)

    def on_event(self, event):
        kind, told = event.get("method"), event.get("params", {})
        if kind == "Runtime.exceptionThrown":
            self.problems.append(told["exceptionDetails"])
        elif kind == "Log.entryAdded" and told["entry"]["level"] == "error":
            self.problems.append(told["entry"]["text"])

    def log_in(self):
        """Fills in the login page, which opens by itself if root has a password."""
        self.wait("document.querySelector('#sign-in[open], #login:not([hidden])') !== null")
        user, password = map(json.dumps, self.credentials)
        self.run(f"{{ $('login').click(); const fields = $('sign-in-form').elements; fields.user.value = {user};"
                 f"fields.password.value = {password}; $('sign-in-run').click(); }}")

    def open(self, url):
        self.call("Page.navigate", url=url)

    def reload(self):
        """Waits for the event, because a script that is evaluated during the navigation fails."""
        self.send("Page.reload")
        while (event := json.loads(self.socket.recv())).get("method") != "Page.loadEventFired":
            self.on_event(event)

    def run(self, script):
        """The value of an expression in the page."""
        answer = self.call("Runtime.evaluate", expression=script, returnByValue=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def wait(self, script):
        return self.until(script, lambda: self.run(script))

    def picture(self, path):
        pathlib.Path(path).write_bytes(base64.b64decode(self.call("Page.captureScreenshot", captureBeyondViewport=True)["data"]))
