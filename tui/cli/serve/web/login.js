// Returns the key that opens a console, once the visitor has logged in. It is empty if a proxy sends the token.
// The key is in the storage of this origin, because browsers would send a cookie to every port of the host.
const logIn = async (url, storageName, linkedToken) => {
  const form = document.querySelector(".login");
  // A browser that blocks site data throws. The login then lasts as long as the page.
  const withStorage = (use) => {
    try {
      return use(localStorage);
    } catch {
      return null;
    }
  };
  const askForToken = (problem) => {
    form.querySelector("[role=alert]").textContent = problem;
    form.hidden = false;
    form.elements.token.focus();
    form.elements.token.select();
    return new Promise((resolve) => {
      form.onsubmit = (event) => {
        event.preventDefault();
        resolve(form.elements.token.value);
      };
    });
  };
  let token = linkedToken;
  for (;;) {
    const body = new URLSearchParams({ token, key: withStorage((storage) => storage.getItem(storageName)) ?? "" });
    const response = await fetch(url, { method: "POST", body }).catch(() => null);
    if (response?.ok) {
      const key = await response.text();
      if (key) withStorage((storage) => storage.setItem(storageName, key));
      form.remove();
      return key;
    }
    if (response?.status !== 401) {
      const cause = response ? `responded with HTTP ${response.status}` : "did not respond";
      token = await askForToken(`Cannot log in: the server ${cause}. Try again.`);
    } else {
      token = await askForToken(token && "That token is wrong. The token may have changed when the server restarted.");
    }
  }
};
