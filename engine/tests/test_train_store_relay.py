"""Only a host with the launcher's secret reaches the ranks' store."""

import socket

from warpsmith_engine.train import store_relay

LOOPBACK = store_relay.LOOPBACK


def test_the_store_gets_only_authenticated_connections():
    store, public = (socket.create_server((LOOPBACK, 0)) for _ in range(2))
    store_relay.admit(public, store.getsockname()[1], b"secret")

    def send(secret, text):
        port = store_relay.local_port(*public.getsockname(), secret)
        client = socket.create_connection((LOOPBACK, port))
        client.sendall(text)
        return client

    def wait_for_end(client):
        try:
            while client.recv(4096):
                pass
        except ConnectionResetError:
            pass

    with socket.create_connection(public.getsockname()) as stranger:
        stranger.sendall(b"a request without any handshake")
        wait_for_end(stranger)
    with send(b"other", b"wrong") as client:
        wait_for_end(client)
    with send(b"secret", b"right") as client, store.accept()[0] as admitted:
        assert admitted.recv(16) == b"right"
        admitted.sendall(b"reply")
        assert client.recv(16) == b"reply"
