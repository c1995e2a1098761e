"""An OpenID Connect issuer whose tokens PyJWT signs. It logs every browser in as `ada`."""

import http.server
import json
import threading
import time
from urllib.parse import parse_qsl, urlencode, urlsplit

import jwt
from cryptography.hazmat.primitives.asymmetric import rsa


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        issuer, url = self.server, urlsplit(self.path)
        query = dict(parse_qsl(url.query))
        if url.path == "/authorize":
            answer = urlencode({"code": "any", "state": query["state"]})
            self._reply({}, 302, Location=f"{query['redirect_uri']}?{answer}")
        elif url.path == "/keys":
            self._reply({"keys": [issuer.public_key(name) for name in list(issuer.keys)]})
        else:
            paths = {"jwks_uri": "keys", "token_endpoint": "token"}
            paths |= {"authorization_endpoint": "authorize"}
            urls = {name: f"{issuer.url}/{path}" for name, path in paths.items()}
            self._reply({"issuer": issuer.url} | urls)

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        token = self.server.token(email="ada@example.com", email_verified=True)
        self._reply({"id_token": token, "access_token": "unused", "expires_in": 3600})

    def _reply(self, body, status=200, **headers):
        self.send_response(status)
        for name, value in ({"Content-Type": "application/json"} | headers).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


class Issuer(http.server.ThreadingHTTPServer):
    def __init__(self, stack):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.keys = {"RS256": rsa.generate_private_key(65537, 2048)}
        stack.enter_context(self)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        stack.callback(self.shutdown)

    def public_key(self, name):
        key = self.keys[name].public_key()
        return jwt.get_algorithm_by_name(name).to_jwk(key, as_dict=True) | {"kid": name}

    def token(self, algorithm="RS256", key=None, **changes):
        claims = {"iss": self.url, "aud": "warpsmith", "sub": "ada", "exp": int(time.time()) + 3600}
        claims |= {"groups": ["lab"], "team": "red"} | changes
        claims = {name: value for name, value in claims.items() if value is not None}
        return jwt.encode(claims, key or self.keys.get(algorithm), algorithm, {"kid": algorithm})
