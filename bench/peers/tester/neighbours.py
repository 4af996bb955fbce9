"""For `mpcomm test broadcast`: passes each new message on to its neighbours, who acknowledge it. Notes
how long each took from one program to the other, in milliseconds, in a file in the folder argv[1]."""

import json
import sys
import time

seen = set()


def send(dest, **body):
    body["sent"] = time.monotonic()
    print(json.dumps({"src": name, "dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    now = time.monotonic()
    message = json.loads(line)
    src, body = message["src"], message["body"]
    kind = body["type"]
    if "sent" in body:
        times.append(1000 * (now - body["sent"]))
    if kind == "init":
        name, times = body["node_id"], []
    elif kind == "topology":
        neighbours = body["topology"][name]
    elif kind == "broadcast" and body["message"] not in seen:
        seen.add(body["message"])
        for other in set(neighbours) - {src}:
            send(other, type="broadcast", message=body["message"], msg_id=body["message"])
    elif kind == "read":
        with open(f"{sys.argv[1]}/{name}", "a") as file:
            file.writelines(f"{it}\n" for it in times)
        times = []
    if not kind.endswith("_ok"):
        more = {"messages": list(seen)} if kind == "read" else {}
        send(src, type=kind + "_ok", in_reply_to=body["msg_id"], **more)
