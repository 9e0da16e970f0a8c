"""Prints 10,000 seeded period ends: python3 ends.py | gzip -9n > ends.csv.gz

It shares no formula with the Go package: it steps through time until the period's name changes.
All cases are in the past, so that new laws do not change them.
"""

import calendar
import random
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

ZONES = [
    "UTC",
    "Africa/Cairo",
    "Africa/Casablanca",
    "America/Havana",
    "America/Los_Angeles",
    "America/Nuuk",
    "America/Santiago",
    "America/Sao_Paulo",
    "Asia/Beirut",
    "Asia/Kathmandu",
    "Australia/Lord_Howe",
    "Europe/Berlin",
    "Pacific/Apia",
    "Pacific/Kiritimati",
]
STEP, DAY = 900, 86400
FIRST, LAST = 1293840000, 1736000000  # 2011 to 2024
LEAP_DAYS = [calendar.timegm((y, m, d, 0, 0, 0)) for y in (2016, 2020, 2024) for m, d in ((2, 29), (12, 31))]


def name(at: int, zone: ZoneInfo, period: str, starts: int) -> object:
    t = datetime.fromtimestamp(at, zone)
    if period == "hour":
        return t.hour, t.utcoffset()
    if period == "day":
        return t.date()
    if period == "week":
        return (t.date() - timedelta(days=starts)).isocalendar()[:2]
    return 12 * t.year + t.month - (t.day < min(starts, calendar.monthrange(t.year, t.month)[1]))


def transitions(zone: ZoneInfo) -> list[int]:
    offsets = {at: datetime.fromtimestamp(at, zone).utcoffset() for at in range(FIRST, LAST + DAY, DAY)}
    return [at for at in range(FIRST, LAST, DAY) if offsets[at] != offsets[at + DAY]]


def main() -> None:
    rng = random.Random(1)
    special = {key: transitions(ZoneInfo(key)) + LEAP_DAYS for key in ZONES}
    for _ in range(10_000):
        zone = ZoneInfo(rng.choice(ZONES))
        period = rng.choice(["hour", "day", "day", "week", "month"])
        near = rng.choice(special[zone.key]) if rng.random() < 0.8 else rng.randrange(FIRST, LAST, DAY)
        now = near + rng.randrange(-DAY, 2 * DAY, STEP) - rng.randrange(2)
        starts = rng.randrange(7) if period == "week" else rng.choice([1, 29, 30, 31, rng.randint(1, 31)])
        end, current = now - now % STEP, name(now, zone, period, starts)
        for step in (23 * 3600, STEP):
            while name(end + step, zone, period, starts) == current:
                end += step
        text = {"week": calendar.day_name[starts % 7], "month": str(starts)}.get(period, "")
        print(period, zone.key, text, now, end + STEP - now, sep=",")


main()
