// Makes selecting, copying and pasting in the terminal work as in any page.
const useClipboard = (terminal) => {
  // The terminal would send these keys to the console, where ctrl+c quits.
  terminal.attachCustomKeyEventHandler(({ ctrlKey, altKey, keyCode, key }) => {
    const isClipboardKey = ctrlKey && !altKey && "CV".includes(String.fromCharCode(keyCode));
    const isHistoryKey = altKey && ["ArrowLeft", "ArrowRight"].includes(key);
    return !(isClipboardKey || isHistoryKey);
  });

  // Plain HTTP has no clipboard API, but browsers allow this shortly after a key press.
  let commanded = null;
  const copyByCommand = (text) => {
    commanded = text;
    const isCopied = document.execCommand("copy");
    commanded = null;
    return isCopied;
  };
  // Rows scroll under a selection, so its text is taken when it is made.
  let selected = "";
  const fillClipboard = (event) => {
    if (commanded === null && !terminal.hasSelection()) return;
    event.clipboardData.setData("text/plain", commanded ?? selected);
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("copy", fillClipboard, true);
  terminal.onSelectionChange(() => (selected = terminal.getSelection()));
  const refusal = document.querySelector(".not-copied");
  const copy = async (text) => {
    try {
      await navigator.clipboard.writeText(text);
    } catch {
      refusal.hidden = copyByCommand(text);
    }
  };
  // The console copies with OSC 52. The terminal's own handler does not report a refusal.
  terminal.parser.registerOscHandler(52, (data) => {
    copy(new TextDecoder().decode(Uint8Array.from(atob(data.split(";")[1]), (byte) => byte.charCodeAt(0))));
    return true;
  });
  for (const type of ["keydown", "mousedown"]) addEventListener(type, () => (refusal.hidden = true), true);

  // A drag selects text, so the console gets a press only once it has turned out to be a click.
  const screen = terminal.element.querySelector(".xterm-screen");
  const cellAt = ({ clientX, clientY }) => {
    const box = screen.getBoundingClientRect();
    const within = (value, most) => Math.min(Math.max(value, 0), most);
    const column = within(Math.round(((clientX - box.left) / box.width) * terminal.cols), terminal.cols);
    const row = within(Math.floor(((clientY - box.top) / box.height) * terminal.rows), terminal.rows - 1);
    return { column, index: row * terminal.cols + column };
  };
  const SCROLLBAR_COLUMNS = 2;
  const DRAG_PIXELS = 6;
  let press = null;
  const intercept = (type, isTaken) =>
    addEventListener(type, (event) => event.isTrusted && isTaken(event) && event.stopPropagation(), true);
  intercept("mousedown", (event) => {
    if (!screen.contains(event.target)) {
      if (event.target.contains(screen)) event.preventDefault(); // A click in the margin would take the focus.
      return false;
    }
    if (event.button === 2) return terminal.hasSelection(); // Keep the selection for the context menu.
    if (event.button !== 0 || cellAt(event).column >= terminal.cols - SCROLLBAR_COLUMNS) return false;
    press = event;
    event.preventDefault();
    terminal.clearSelection();
    terminal.focus();
    return true;
  });
  intercept("mousemove", (event) => {
    if (press && Math.hypot(event.clientX - press.clientX, event.clientY - press.clientY) > DRAG_PIXELS) {
      const [from, to] = [cellAt(press).index, cellAt(event).index].sort((a, b) => a - b);
      terminal.select(from % terminal.cols, Math.floor(from / terminal.cols), to - from);
    }
    return press || terminal.hasSelection(); // Reporting a movement to the console clears the selection.
  });
  intercept("mouseup", (event) => {
    if (!press) return false;
    selected = terminal.getSelection();
    if (!terminal.hasSelection()) {
      press.target.dispatchEvent(new MouseEvent("mousedown", press));
      press.target.dispatchEvent(new MouseEvent("mouseup", event));
    }
    press = null;
    return true;
  });
};
