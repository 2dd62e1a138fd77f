"""The mail server and the chat server of docs/alerts.md. They run on a fresh machine, and print what they accept.

Arguments: the certificate, its key, and the secret that serves as password and as token.
"""

from __future__ import annotations

import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult


def serve(certificate: str, key: str, secret: str) -> None:
    class Mail:
        async def handle_DATA(self, server, session, envelope) -> str:
            print("mail from", session.peer[0], "to", *envelope.rcpt_tos, flush=True)
            return "250 OK"

    class Chat(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            print("chat from", body["reporter"], "to", self.path, flush=True)
            self.send_response(204 if self.headers["Authorization"] == f"Bearer {secret}" else 401)
            self.end_headers()

    def login(server, session, envelope, mechanism, data) -> AuthResult:
        return AuthResult(success=(data.login, data.password) == (b"hamgr", secret.encode()), handled=False)

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    Controller(
        Mail(), "mail.example.org", 587, ready_timeout=120, tls_context=tls, authenticator=login, auth_required=True
    ).start()
    chat = HTTPServer(("chat.example.org", 443), Chat)
    chat.socket = tls.wrap_socket(chat.socket, server_side=True)
    print("ready", flush=True)
    chat.serve_forever()


if __name__ == "__main__":
    serve(*sys.argv[1:])
