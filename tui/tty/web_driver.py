"""The driver of a visitor's console, which also receives the browser's Back and Forward."""

from textual.drivers.web_driver import WebDriver

from ktui.tui.tty.web_address import AddressChanged


class BrowserDriver(WebDriver):
    """Textual's web driver, with one more message from `ktui serve`."""

    def on_meta(self, packet_type: str, payload: dict[str, object]) -> None:
        """Pass a changed address to the application, and leave the other packets to Textual."""
        if packet_type == "address":
            self._app.post_message(AddressChanged(str(payload["path"])))
        else:
            super().on_meta(packet_type, payload)
