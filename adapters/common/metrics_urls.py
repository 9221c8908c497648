"""Parses the brokers' metrics URLs. Errors never quote a URL, which may contain a password."""

from urllib.parse import quote, urlsplit


def check_template(template: str) -> str:
    """Return a URL that covers all brokers. Raises ValueError unless it gives each broker a valid URL of its own."""
    url = fill_template(template, 1, "broker")
    if url == template or not _is_http_url(url):
        raise ValueError(
            "must be an http or https URL with {host} or {id}, such as http://{host}:9404/metrics"
        )
    return template


def fill_template(template: str, broker: int, host: str) -> str:
    """Return one broker's URL. The host is escaped, so that an advertised name cannot choose the port or path."""
    escaped = quote(host, safe=":")
    return template.replace("{id}", str(broker)).replace("{host}", f"[{escaped}]" if ":" in host else escaped)


def parse_broker_urls(text: str) -> dict[int, str]:
    """Parse `ID=URL,ID=URL`. Raises ValueError if it is invalid."""
    urls: dict[int, str] = {}
    for broker, _, url in (pair.strip().partition("=") for pair in text.split(",")):
        if not broker.isdecimal() or int(broker) in urls or not _is_http_url(url):
            raise ValueError(
                "must list each broker once, such as 1=http://a:9404/metrics,2=http://b:9404/metrics"
            )
        urls[int(broker)] = url
    return urls


def _is_http_url(url: str) -> bool:
    try:
        parts = urlsplit(url)
        has_address = bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False
    return has_address and parts.scheme in ("http", "https") and "{" not in url.rpartition("@")[2]
