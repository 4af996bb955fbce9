/** `mpcomm help security`. */

import { MAX_GROUP_SIZE } from "../../../base/process.ts";
import { MAX_LINE_BYTES as MAX_CHAT_LINE_BYTES } from "../../../chat/wire/chat_messages.ts";
import { examples, heading, items, paragraph } from "../../../cli/topics/topic.ts";
import { MAX_FRAME_BYTES } from "../../../codec/framing.ts";
import { MAX_DATAGRAM_BYTES } from "../../../codec/tuples.ts";
import {
  MAX_MEMBERS as MAX_GOSSIP_NODES,
  MAX_RUMOR_BYTES,
} from "../../../gossip/protocol/messages.ts";
import { MAX_GOSSIP_BYTES } from "../../../gossip/wire/gossip_messages.ts";
import { MAX_MEMBERS as MAX_MANAGED } from "../../../manager/wire/manager_messages.ts";
import { MAX_MESSAGE_BYTES } from "../../../multicast/protocol/frame.ts";
import {
  MAX_MEMBERS as MAX_PARTICIPANTS,
  MAX_PAYLOAD_BYTES,
} from "../../../persistent/protocol/messages.ts";
import { MAX_NODES as MAX_RING_NODES } from "../../../token_ring/protocol/messages.ts";

export const title =
  "Security: who can join a group, which ports are open, and what isn't protected";

export const blocks = [
  paragraph(
    "Only processes that share a secret can form a group, and all their traffic is encrypted and " +
      "authenticated with it. By default, a process uses your own secret, in " +
      "~/.config/mpcomm/secret, and creates that file if it is missing. So one machine, or " +
      "several with one home folder, need no set-up.",
  ),
  heading("Choosing the secret"),
  items(
    [
      "another machine",
      "Run mpcomm secret show here, and paste its line there. Or type the same passphrase into " +
      "mpcomm secret set --passphrase on each machine.",
    ],
    [
      "a separate group",
      "Anyone with your secret can join all your groups. So for a group with other people, run " +
      "mpcomm secret > group.key, and start every command with --secret-file group.key, or set " +
      "MPCOMM_SECRET_FILE to its path. A file that every user can read is refused.",
    ],
    [
      "an open group",
      "With --secret-file none, anybody who reaches a port can take part and read the messages. " +
      "It is for clients without encryption, and for packet captures.",
    ],
  ),
  paragraph(
    "A process without the right secret is rejected, and both sides report it. To change the " +
      "secret, restart the whole group. lab and deploy up create a secret of their own.",
  ),
  heading("What a secret doesn't protect against"),
  items(
    [
      "members",
      "They can impersonate each other, forge votes and tokens, and read all messages.",
    ],
    [
      "observers",
      "They see who sends how much to whom. A secret leaked later can decrypt the " +
      "recorded datagrams of every group that used it, but not recorded connections.",
    ],
    [
      "the network",
      "An attacker who controls it can drop, misdirect, flood and delay messages, and make a " +
      "majority exclude a healthy member, but can't make a minority proceed.",
    ],
    [
      "snapshots",
      "Restoring or cloning a running virtual machine reuses keys, on open connections, and in " +
      "datagrams until its clock is set: restart mpcomm in each copy.",
    ],
    [
      "your other groups",
      "An attacker on the network can connect the processes of two groups that have one secret. " +
      "A group with its own --secret-file is separate.",
    ],
  ),
  heading("What listens, and where"),
  items(
    [
      "all commands",
      "--listen, --metrics and --live-listen bind exactly their address, or fail. In --advertise " +
      "and in a machines file, a host on no interface, or a name for 127.0.1.1, means all addresses.",
    ],
    [
      "manager",
      "TCP, 0.0.0.0:5678 unless --listen says otherwise.",
    ],
    [
      "peer",
      "UDP for multicasts and TCP for backlogs, runs and logs, both on the host of --listen. By " +
      "default, any free ports of the address from which it connects to the manager; or of all " +
      "addresses, if the manager runs on this machine and others reach it.",
    ],
    [
      "compare",
      "Nothing. --live serves a page over unencrypted HTTP, at --live-listen or any free port of " +
      "127.0.0.1. Unless the group is open, the page opens only with the link that it prints.",
    ],
    ["--metrics", "HTTP at that address, without a secret."],
    ["lab", "All of the above, on 127.0.0.1 only, unless --live-listen says otherwise."],
    [
      "lab --inventory, deploy",
      "On the hosts in the file, on all of their addresses: the manager's TCP port, and UDP " +
      "and TCP for each peer. This machine talks to them only through ssh.",
    ],
    [
      "chat, member",
      "UDP, and TCP at the same port: their address in the file, or with --manager the same as " +
      "a peer.",
    ],
    [
      "coordinator",
      "TCP: the address in --listen or CONFIG. A port alone in CONFIG means all addresses, so others " +
      "can reach it.",
    ],
    [
      "participant",
      "TCP while online, for the coordinator: --listen, or the address from which it connects " +
      "to the coordinator.",
    ],
    [
      "tokenring, gossip",
      "UDP and TCP: their address in the machines file. A ring's node accepts commands only from " +
      "its own machine.",
    ],
  ),
  heading("What is checked in any group"),
  paragraph(
    "Every message is fully validated before it is used; malformed ones are dropped and counted. " +
      "Control characters from others don't reach the terminal. A report runs only its own script " +
      "and opens no connections, whatever names the logs contain. Nothing from the network is ever " +
      "run as a command.",
  ),
  heading("Limits"),
  items(
    [
      "frame over TCP",
      `${MAX_FRAME_BYTES} bytes, in gossip ${MAX_GOSSIP_BYTES}; a longer one closes the ` +
      "connection",
    ],
    ["datagram", `${MAX_DATAGRAM_BYTES} bytes`],
    [
      "members",
      `${MAX_GROUP_SIZE} in a run, ${MAX_MANAGED} at a manager, ${MAX_PARTICIPANTS} at a coordinator, ` +
      `${MAX_RING_NODES} in a ring, ${MAX_GOSSIP_NODES} in a gossip network`,
    ],
    [
      "message",
      `${MAX_MESSAGE_BYTES} bytes in a run, ${MAX_PAYLOAD_BYTES} at a coordinator, ${MAX_RUMOR_BYTES} in ` +
      `gossip, ${MAX_CHAT_LINE_BYTES} in a chat`,
    ],
    ["the rest", "Connections, queues and stored messages are limited, too."],
  ),
  heading("On a real network"),
  items(
    [
      "ports",
      "Open the manager's TCP port to all members, each peer's UDP port to the others, and the TCP " +
      "port with the same number to them and to compare. On a cloud, admit their private addresses " +
      "too: a VM's public DNS name resolves to one inside its network.",
    ],
    ["user", "Run it as a separate user, not as root: it needs no privileged port."],
    [
      "files",
      "The secret, stores (also on NATS) and logs are plain text. Their files are created for you " +
      "alone. On NATS, the login controls who can read a store.",
    ],
  ),
  examples({
    "manager --secret-file group.key":
      "admits the processes that have this file, instead of your own secret",
  }),
];
