"""For `mpcomm test lin-kv`: passes each request on to the service lin-kv, and its answer back."""

import json
import sys

asked = []
for line in sys.stdin:
    message = json.loads(line)
    dest, body = message["src"], message["body"]
    if body["type"] == "init":
        body = {"type": "init_ok", "in_reply_to": body["msg_id"]}
    elif dest == "lin-kv":
        dest, body["in_reply_to"] = asked[body["in_reply_to"]]
    else:
        asked.append((dest, body["msg_id"]))
        dest, body["msg_id"] = "lin-kv", len(asked) - 1
    print(json.dumps({"src": message["dest"], "dest": dest, "body": body}), flush=True)
