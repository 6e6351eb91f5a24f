#!/usr/bin/env python3
"""Two servers of a shop take orders for a few seconds. Afterwards, every order must be stored.

Run it with `vordb-sim serve`; see docs/testing/applications.md. It needs redis-py.
"""

import os
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import redis

URLS = os.environ["VORDB_SIM_REDIS_URLS"].split(",")


def place_order(db, item):
    number = uuid.uuid4().hex if "--fixed" in sys.argv else db.incr("last-order")
    db.set(f"order:{number}", item)
    return number


def take_orders(server):
    """Returns the orders that the server has confirmed to its customers."""
    db = redis.from_url(URLS[server], client_name=f"server{server}")
    confirmed = []
    end = time.monotonic() + 12
    while time.monotonic() < end:
        item = f"item {len(confirmed)} of server {server}"
        try:
            confirmed.append((place_order(db, item), item))
        except redis.RedisError:
            pass  # The customer sees an error.
        time.sleep(0.1)
    return confirmed


with ThreadPoolExecutor() as pool:
    orders = sum(pool.map(take_orders, [0, 1]), [])
time.sleep(3)  # The replicas catch up.
db = redis.from_url(URLS[2], client_name="audit", decode_responses=True)
lost = [number for number, item in orders if db.get(f"order:{number}") != item]
print(f"{len(orders)} orders confirmed, {len(lost)} lost")
sys.exit(1 if lost or not orders else 0)
