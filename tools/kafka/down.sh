#!/bin/bash
# down.sh PID...: sends SIGTERM to the processes, and SIGKILL to each one that still runs after 30 s.
kill -TERM "$@" 2>/dev/null
for pid; do
  for _ in $(seq 300); do
    kill -0 "$pid" 2>/dev/null || continue 2
    sleep 0.1
  done
  kill -KILL "$pid"
done
true
