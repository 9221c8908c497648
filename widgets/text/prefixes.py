"""The prefix that two strings share."""


def common_prefix(first: str, second: str) -> str:
    for length, (one, other) in enumerate(zip(first, second, strict=False)):
        if one != other:
            return first[:length]
    return first[: len(second)]
