#!/bin/sh
# This protocol forgets to break ties between equal Lamport timestamps. The simulator finds a run
# that exposes the bug, makes it as small as possible (two processes, one message each), and
# prints the command that repeats it exactly. Exit code 3 means that a promise was broken.
mpcomm simulate order --bug no-tie-break --peers 3 --seed 1 --shrink
