"""For `mpcomm test echo`: the whole protocol, without node.py."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "echo":
        answer["echo"] = body["echo"]
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": answer}), flush=True)
