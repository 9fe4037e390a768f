#!/bin/sh
# The image's defaults for `kv start`. Other commands get none, because a variable would override their configuration file.
if [ "$1" = start ]; then
  : "${KV_HOST:=0.0.0.0}" "${KV_DATA_DIR:=/data}"
  if [ -e /run/secrets/password ]; then : "${KV_PASSWORD_FILE:=/run/secrets/password}"; fi
  if [ -e /run/secrets/secret ]; then : "${KV_SECRET_FILE:=/run/secrets/secret}"; fi
  export KV_HOST KV_DATA_DIR KV_PASSWORD_FILE KV_SECRET_FILE
fi
exec kv "$@"
