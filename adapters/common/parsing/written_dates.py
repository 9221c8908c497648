"""Rewrites dates and times as people and other programs write them into the ISO form that `timestamps` parses."""

import re
from typing import Final

MONTHS: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_FLAGS: Final = re.ASCII | re.IGNORECASE
_MONTH: Final = (
    r"(?P<month>jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?"
    r"|oct(?:ober)?|(?:nov|dec)(?:ember)?)\b\.?"
)
_DAY: Final = r"(?P<day>\d\d?)(?:st|nd|rd|th|\.)?"
_CLOCK: Final = r"(?:,? (?:at |@ )?(?P<clock>.+?))??"
_YEAR_AND_CLOCK: Final = rf"(?:,?[ -](?P<year>\d{{4}}))?{_CLOCK}(?: (?P<last_year>\d{{4}}))?"
"""The year follows the date, or comes last as in the output of `date`."""
_NAMED_DATES: Final = (
    re.compile(rf"{_MONTH} {_DAY}{_YEAR_AND_CLOCK}", _FLAGS),
    re.compile(rf"{_DAY}[ -]{_MONTH}{_YEAR_AND_CLOCK}", _FLAGS),
)
_WEEKDAY: Final = re.compile(
    r"(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?,? (?=.*\d{4})", _FLAGS
)
_YEAR_FIRST: Final = re.compile(r"^(\d{4})([/.])(\d\d?)\2(\d\d?)(?!\d)", _FLAGS)
_YEAR_LAST: Final = re.compile(rf"(\d\d?)([./-])(\d\d?)\2(\d{{4}}){_CLOCK}", _FLAGS)
_TWELVE_HOURS: Final = re.compile(r"(?<![\d:.])(\d\d?)(:\d\d(?::\d\d(?:[.,]\d+)?)?)? ?([ap])m\b", _FLAGS)
_NOON: Final = 12


def to_iso_form(text: str) -> str:
    """Rewrite month names, numeric dates, AM and PM, and the brackets of a broker log. Other text is unchanged.

    Raises ValueError if the day and the month could be swapped, or the hour does not fit AM or PM.
    """
    if text[:1] == "[" and text[-1:] == "]":
        text = text[1:-1].strip()
    if weekday := _WEEKDAY.match(text):
        text = text[weekday.end() :]
    text = _TWELVE_HOURS.sub(_to_24_hours, text, count=1)
    if named := next(filter(None, (form.fullmatch(text) for form in _NAMED_DATES)), None):
        return f"{_named_date(named)} {named['clock'] or ''}".strip()
    if numeric := _YEAR_LAST.fullmatch(text):
        return (
            f"{_numeric_date(int(numeric[1]), int(numeric[3]), numeric[4])} {numeric['clock'] or ''}".strip()
        )
    return _YEAR_FIRST.sub(lambda date: _iso_date(date[1], int(date[3]), int(date[4])), text)


def _to_24_hours(match: re.Match[str]) -> str:
    if not 1 <= int(match[1]) <= _NOON:
        raise ValueError("with AM or PM, the hour must be between 1 and 12")
    hour = int(match[1]) % _NOON + (_NOON if match[3].lower() == "p" else 0)
    return f"{hour:02}{match[2] or ':00'}"


def _named_date(match: re.Match[str]) -> str:
    """Return a date with a month's name in ISO form, or as `jan 5` if it has no year."""
    month = match["month"][:3].lower()
    if match["year"] and match["last_year"]:
        raise ValueError("write the time of day with a colon, as in 13:00")
    year = match["year"] or match["last_year"]
    return _iso_date(year, MONTHS.index(month) + 1, int(match["day"])) if year else f"{month} {match['day']}"


def _numeric_date(first: int, second: int, year: str) -> str:
    """Return a date that ends with its year in ISO form. Raises ValueError if either number can be the month."""
    if first != second and max(first, second) <= len(MONTHS):
        readings = f"{_iso_date(year, second, first)} or {_iso_date(year, first, second)}"
        raise ValueError(f"the day and the month could be swapped; write the year first, as in {readings}")
    return _iso_date(year, min(first, second), max(first, second))


def _iso_date(year: str, month: int, day: int) -> str:
    return f"{year}-{month:02}-{day:02}"
