#!/usr/bin/env bash
# Runs kv chaos with slowed clocks (slow-clocks.c), for a machine that is too small for its load. Needs Linux and gcc.
set -euo pipefail

if [[ ! ${1:-} =~ ^[1-9](\.[0-9]+)?$ ]]; then
  echo "Usage: npm run chaos:slowed -- FACTOR [flags of kv chaos], with a FACTOR such as 1.5 or 3." >&2
  exit 2
fi
here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

gcc -O2 -Wall -shared -fPIC -o "$work/slow-clocks.so" "$here/slow-clocks.c" -ldl
KV_CHAOS_SLOW=$1 KV_CHAOS_SINCE=$(date +%s) LD_PRELOAD="$work/slow-clocks.so" "$here/../../../bin/kv" chaos "${@:2}"
