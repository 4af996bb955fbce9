#!/bin/sh
# A run that breaks causal order, made as small as possible, with its logs. The output is a page with
# pictures and a file for ShiViz, whose first lines are shown. The page opens in any browser and
# works offline. This script writes to a folder that it removes; to see the page, type the two
# commands yourself.
cd "$(mktemp -d)" || exit
trap 'rm -r "$PWD"' EXIT
mpcomm simulate order --order causal --bug dependencies-ignored --peers 3 --messages 1 --delay-mean 50ms --seed 1 --shrink --out logs --quiet
mpcomm report logs --out report.html --shiviz shiviz.log
head -n 6 shiviz.log
