"""Drives the web UI in a browser."""
import json
import os

from browser_fixture import Browser


class Page(Browser):
    def sign_in(self, engine):
        self.open(f"http://127.0.0.1:{engine.http_port}/")
        self.log_in()
        self.shows("about", self.credentials[0])

    def go(self, view):
        self.run(f"document.querySelector('nav a[href=\"#/{view}\"]').click()")
        self.wait(f"!$('{view}-view').hidden")

    def text(self, name):
        return self.run(f"document.getElementById('{name}')?.textContent ?? ''")

    def texts(self, selector):
        return self.run(f"[...document.querySelectorAll({json.dumps(selector)})].map((node) => node.textContent)")

    def shows(self, name, words):
        try:
            self.until(f"{words} in #{name}", lambda: words in self.text(name))
        except AssertionError as error:
            raise AssertionError(f"#{name} shows {self.text(name)[:300]!r}") from error

    def click(self, selector, text):
        self.wait(f"[...document.querySelectorAll({json.dumps(selector)})]"
                  f".some((node) => node.textContent === {json.dumps(text)} && !node.click())")

    def choose(self, name, value):
        self.run(f"$('{name}').value = {json.dumps(value)};"
                 f"for (const kind of ['input', 'change']) $('{name}').dispatchEvent(new Event(kind, {{bubbles: true}}))")

    def press(self, key, modifiers=0):
        code = {"Tab": 9, "Enter": 13}[key]
        self.call("Input.dispatchKeyEvent", type="rawKeyDown", key=key, windowsVirtualKeyCode=code, modifiers=modifiers)

    def select_file(self, path):
        field = self.call("Runtime.evaluate", expression="$('import-file')")["result"]["objectId"]
        self.call("DOM.setFileInputFiles", files=[str(path)], objectId=field)

    def resize(self, width):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=720, deviceScaleFactor=1, mobile=False)

    def is_within_width(self, selector):
        """Whether there are such elements, and none needs horizontal scrolling."""
        edges = self.run(f"[...document.querySelectorAll({json.dumps(selector)})].map((node) => node.getBoundingClientRect().right)")
        return bool(edges) and max(edges) <= self.run("innerWidth")

    def pictures(self, name):
        """Checks that the page fits a phone and a desktop, and saves a screenshot of each in ROOST_PICTURES."""
        for width, scheme in ((390, "dark"), (1280, "light")):
            self.resize(width)
            self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            assert self.run("document.documentElement.scrollWidth") <= width
            if "ROOST_PICTURES" in os.environ:
                self.call("Runtime.evaluate", expression="showResult(); editor.refresh(); refreshView()", awaitPromise=True)
                self.picture(f"{os.environ['ROOST_PICTURES']}/{name}-{width}.png")

    def ask(self, sql, words):
        self.run(f"editor.setValue({json.dumps(sql)}); $('run').click()")
        self.shows("told", words)
