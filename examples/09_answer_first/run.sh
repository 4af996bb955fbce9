#!/bin/sh
# Keeping each sender's messages in order is not enough. The direct way from Lima to Oslo is slow,
# and the way through Rome is fast. So with fifo, an answer from Rome may reach Oslo before the
# message it answers (look at the line "fifo: causal order was violated"). With causal, it never does.
cd "$(mktemp -d)" || exit
trap 'rm -r "$PWD"' EXIT
cat >network.txt <<'END'
lima oslo delay=400ms
lima rome delay=5ms
rome oslo delay=5ms
END
mpcomm lab --peers 3 --messages 100 --interval 10-30ms --order fifo,causal --seed 1 --topology network.txt
