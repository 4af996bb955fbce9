"""Stands in for https://api.ipify.org in a scenario: tells each client its own address.

It makes a self-signed certificate with `openssl`, and writes it to the path in its argument.
Clients trust it through REQUESTS_CA_BUNDLE (requests) or SSL_CERT_FILE (urllib).
"""

import ssl
import subprocess
import sys
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

HOST = "api.ipify.org"

MAKE_CERTIFICATE = f"""
    openssl req -x509 -days 1 -subj /CN={HOST} -addext subjectAltName=DNS:{HOST}
    -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem
"""


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path != "/":
            self.send_error(404)
            return
        address = self.client_address[0].encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(address)))
        self.end_headers()
        self.wfile.write(address)


def main(certificate):
    subprocess.run([*MAKE_CERTIFICATE.split(), "-out", certificate], check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, "key.pem")
    server = ThreadingTCPServer(("", 443), Handler)
    # Leave each handshake to its connection's thread, so that a distant client delays no other.
    server.socket = context.wrap_socket(
        server.socket, server_side=True, do_handshake_on_connect=False
    )
    server.serve_forever()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("Usage: ipify.py CERTIFICATE")
    main(sys.argv[1])
