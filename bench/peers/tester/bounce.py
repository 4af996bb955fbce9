"""For `mpcomm test echo`: keeps 64 messages on their way to each other node, and answers each one."""

import json
import os

rest, name = b"", None
while more := os.read(0, 1 << 16):
    *lines, rest = (rest + more).split(b"\n")
    out = []
    for line in lines:
        message = json.loads(line)
        body, sends = message["body"], []
        if body["type"] == "ball":
            sends.append((message["src"], body))
        else:
            answer = {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
            sends.append((message["src"], answer))
        if body["type"] == "init":
            name, others = body["node_id"], set(body["node_ids"]) - {body["node_id"]}
        elif body["type"] == "echo":
            sends += [(other, {"type": "ball", "number": i}) for other in others for i in range(64)]
            others = []
        out += [json.dumps({"src": name, "dest": dest, "body": it}) + "\n" for dest, it in sends]
    print("".join(out), end="", flush=True)
