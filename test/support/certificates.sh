#!/bin/sh
# `certificates.sh DIR` makes keys and certificates that are valid for two days: an authority (ca),
# a server and a client that it signed, and a self-signed stranger.
set -eu
cd "$1"
make() {
  name=$1
  shift
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$name" \
    -keyout "$name.key" -out "$name.crt" "$@" 2> openssl.log || { cat openssl.log >&2; exit 1; }
}
signed='-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE'
make ca
make stranger
# shellcheck disable=SC2086
{
  make server $signed -addext subjectAltName=DNS:localhost,IP:127.0.0.1
  make client $signed
}
