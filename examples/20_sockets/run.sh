#!/bin/sh
# Three students have written totally ordered multicast with their own UDP or TCP sockets. Each copy
# of a program gets a host in a private network that delays and loses packets. Look at the sentence
# below the table: cem forgot to break ties between timestamps. Exit code 3 means a wrong program.
#
# It needs Linux and Python 3.9 or newer, but no root.
mpcomm test sockets --grade class.txt --peers 3 --link delay=40ms,jitter=20ms,loss=3% \
  --deliveries 60 --seed 1
