#!/bin/sh
# Runs ktui with the Python beside this file. A symbolic link to this file works too.
self=$0
if [ -L "$self" ]; then self=$(readlink -f -- "$self"); fi
case $self in */*) here=${self%/*} ;; *) here=. ;; esac

if [ ! -x "$here/bin/python3" ]; then
    echo "ktui: cannot run $here/bin/python3. Unpack the whole archive, on a file system without noexec." \
        "To put ktui on the PATH, link to this file instead of copying it." >&2
    exit 2
fi

# The bundled OpenSSL does not know where this distribution keeps its CA certificates.
for file in /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem /etc/ssl/certs/ca-certificates.crt \
    /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem /etc/ssl/cert.pem; do
    if [ -z "${SSL_CERT_FILE:-}" ] && [ -r "$file" ]; then export SSL_CERT_FILE="$file"; fi
done
exec "$here/bin/python3" -I -c 'from ktui.tui.cli import main; main()' "$@"
