"""Drives a headless Chromium with the DevTools protocol, and reads the terminal on its page."""

import asyncio
import base64
import itertools
import json
import os
import shutil
import signal
import subprocess
from contextlib import asynccontextmanager

import aiohttp
import pyte
import pytest

from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

FLAGS = """
    --headless --disable-gpu --disable-quic --no-first-run --disable-background-networking --disable-component-update
    --disable-sync --no-proxy-server --ignore-certificate-errors --remote-debugging-port=0 --window-size=1200,700
"""
CTRL = 2


class Browser:
    """One tab. The page draws on a canvas, so `text` comes from the frames that its WebSocket receives."""

    def __init__(self, devtools, login):
        self._devtools = devtools
        self._login = login
        self._ids = itertools.count()
        self.logins = self.sockets = 0
        self.referers = []
        self._size = {}
        self.clear()

    def clear(self):
        self._screen = pyte.Screen(200, 60)
        self._stream = pyte.ByteStream(self._screen)

    @property
    def text(self):
        return "\n".join(self._screen.display)

    async def _send(self, method, **params):
        await self._devtools.send_json(
            {"id": (number := next(self._ids)), "method": method, "params": params}
        )
        return number

    async def call(self, method, **params):
        """Send a command, and handle events until its result arrives."""
        number = await self._send(method, **params)
        while (message := await self._devtools.receive_json(timeout=SERVER_PATIENCE_S)).get("id") != number:
            match message.get("method"), message.get("params"):
                case "Network.webSocketCreated", _:
                    self.sockets += 1
                    self.clear()
                case "Network.webSocketFrameSent", {"response": {"payloadData": data}} if data.startswith(
                    '["resize"'
                ):
                    self._size = json.loads(data)[1]
                case "Network.requestWillBeSentExtraInfo", {"headers": {"Referer": referer}}:
                    self.referers.append(referer)
                case "Network.webSocketFrameReceived", {"response": {"opcode": 2, "payloadData": data}}:
                    self._stream.feed(base64.b64decode(data))
                case "Fetch.requestPaused", {"requestId": request}:
                    await self._send("Fetch.continueRequest", requestId=request)
                case "Fetch.authRequired", {"requestId": request}:
                    self.logins += 1
                    answer = {"response": "ProvideCredentials", **self._login}
                    await self._send(
                        "Fetch.continueWithAuth", requestId=request, authChallengeResponse=answer
                    )
        return message.get("result", {})

    async def evaluate(self, script):
        result = await self.call("Runtime.evaluate", expression=script, awaitPromise=True)
        return result["result"].get("value")

    async def press(self, letter, modifiers=CTRL):
        for kind in "rawKeyDown", "keyUp":
            await self.call(
                "Input.dispatchKeyEvent",
                type=kind,
                key=letter,
                modifiers=modifiers,
                windowsVirtualKeyCode=ord(letter.upper()),
            )

    async def mouse(self, text, *, drags):
        """Click on the first occurrence of `text`, or drag over it. Then move the pointer away, as a hand does."""
        row, line = next((row, line) for row, line in enumerate(self._screen.display) if text in line)
        box = await self.evaluate(
            "JSON.stringify(document.querySelector('.xterm-screen').getBoundingClientRect())"
        )
        box = json.loads(box)
        width = box["width"] / self._size["width"]
        height = box["height"] / self._size["height"]
        start = box["x"] + line.index(text) * width + 1
        y = box["y"] + (row + 0.5) * height
        end = start + len(text) * width * drags
        for kind, x, button in (
            ("mousePressed", start, "left"),
            ("mouseMoved", end, "left"),
            ("mouseReleased", end, "left"),
            ("mouseMoved", end + 50, "none"),
        ):
            await self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button=button, clickCount=1)

    async def until(self, shows, script="true"):
        """Wait until the terminal's text satisfies `shows`, and a JavaScript expression is true."""
        try:
            async with asyncio.timeout(SERVER_PATIENCE_S):
                while True:
                    result = await self.call("Runtime.evaluate", expression=script)
                    if result.get("result", {}).get("value") and shows(self.text):
                        return
                    await asyncio.sleep(0.3)
        except TimeoutError:
            pytest.fail(f"{script} is {result}, and the terminal shows:\n{self.text}")

    async def type(self, text):
        for key in text:
            event = (
                {"key": "Enter", "windowsVirtualKeyCode": 13} if key == "\r" else {"key": key, "text": key}
            )
            for kind in "keyDown", "keyUp":
                await self.call("Input.dispatchKeyEvent", type=kind, **event)


@asynccontextmanager
async def chromium(profile, hostname, login):
    """Open a browser that resolves only `hostname`, to 127.0.0.1, and answers password prompts with `login`."""
    command = [
        shutil.which("chromium") or pytest.skip("needs Chromium: apt install chromium"),
        *FLAGS.split(),
    ]
    command += [
        f"--user-data-dir={profile}",
        f"--host-resolver-rules=MAP {hostname} 127.0.0.1, MAP * ~NOTFOUND",
    ]
    command += ["--no-sandbox"] * (os.geteuid() == 0)
    process = await asyncio.create_subprocess_exec(
        *command, "about:blank", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, process_group=0
    )
    try:
        port = profile / "DevToolsActivePort"
        wait_until(lambda: port.exists() and port.read_text(), SERVER_PATIENCE_S, "Chromium")
        async with aiohttp.ClientSession() as session:
            tab = await (await session.put(f"http://127.0.0.1:{port.read_text().split()[0]}/json/new")).json()
            async with session.ws_connect(tab["webSocketDebuggerUrl"]) as devtools:
                browser = Browser(devtools, login)
                await browser.call("Network.enable")
                await browser.call("Fetch.enable", handleAuthRequests=True)
                yield browser
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        await process.wait()
