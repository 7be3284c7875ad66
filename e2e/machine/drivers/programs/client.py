# One connection of PyMySQL, which has autocommit off. See ../drivers.ts.
import itertools
import os
import time
from urllib.parse import urlparse

import pymysql

env = os.environ
url = urlparse(env["DATABASE_URL"])
db = None
for n in itertools.count(int(env["WORKER"]), int(env["WORKERS"])):
    if os.path.exists(env["STOP"]):
        break
    due = time.monotonic() + float(env["PAUSE"])
    try:
        db = db or pymysql.connect(host=url.hostname, port=url.port, user=url.username, password=url.password, database=url.path[1:])
        with db.cursor() as cursor:
            for half in (1, 2):
                cursor.execute("INSERT INTO work (client, n, half) VALUES (%s, %s, %s)", (env["CLIENT"], n, half))
        db.commit()
        print(n, "ok", flush=True)
    except pymysql.Error as error:
        print(n, "error", *error.args, flush=True)
        if error.args[0] != 1213:
            db = None
    time.sleep(max(0, due - time.monotonic()))
