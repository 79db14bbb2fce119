#!/bin/bash
# An outbox followed by an inbox: the relay may send an order twice, and the consumer adds it once.
# If one of the two programs ends, so does the other, and whatever runs this script starts both again.
cd "$(dirname "$0")" || exit
trap 'kill $(jobs -p) 2>/dev/null' EXIT
python3 relay.py after &
python3 sum_inbox.py &
wait -n
