"""The gateway accepts an OpenID Connect issuer's tokens, and no others."""

import contextlib
import time

import httpx
import pytest
from control_plane import ControlPlane
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from issuer import Issuer
from lab import Lab, client

from processes import await_, free_port
from services import installed

_RULES = "oidc operator groups=admins\noidc submitter groups=lab tenant=$team\n"


@pytest.fixture(scope="module")
def signing(tmp_path_factory):
    """Yields the issuer, and a function that asks the gateway for a token's identity."""
    with contextlib.ExitStack() as stack:
        issuer = Issuer(stack)
        lab = stack.enter_context(Lab(tmp_path_factory.mktemp("lab")))
        url = lab.gateway(_RULES, f"--oidc-issuer={issuer.url}", "--oidc-audience=warpsmith")

        def ask(token):
            return client(url, token).get("/v1/identity")

        await_("the issuer's keys", lambda: ask(issuer.token()).status_code != 503)
        yield issuer, ask


def test_claims_give_the_role_and_the_tenant(signing):
    issuer, ask = signing
    assert ask(issuer.token()).json() == {"name": "oidc:ada", "role": "submitter", "tenant": "red"}
    admin = ask(issuer.token(groups=["lab", "admins"], aud=["other", "warpsmith"])).json()
    assert (admin["role"], admin["tenant"]) == ("operator", "")
    for changes in ({"groups": ["guests"]}, {"team": None}, {"team": ""}, {"team": "../blue"}):
        assert ask(issuer.token(**changes)).status_code == 403, changes


def test_invalid_tokens_are_rejected(signing):
    issuer, ask = signing
    header, _, signature = issuer.token().split(".")
    tokens = {
        "expired": issuer.token(exp=int(time.time()) - 600),
        "without an end": issuer.token(exp=None),
        "early": issuer.token(nbf=int(time.time()) + 600),
        "wrong audience": issuer.token(aud="other"),
        "wrong issuer": issuer.token(iss="https://other.example.com"),
        "unsigned": issuer.token("none"),
        "shared secret": issuer.token("HS256", "s" * 32),
        "foreign key": issuer.token(key=rsa.generate_private_key(65537, 2048)),
        "changed": f"{header}.{issuer.token(groups=['admins']).split('.')[1]}.{signature}",
        "garbage": "a.b.c",
    }
    statuses = {name: ask(token).status_code for name, token in tokens.items()}
    assert statuses == dict.fromkeys(tokens, 401)


def test_a_new_key_is_fetched(signing):
    issuer, ask = signing
    issuer.keys["ES256"] = ec.generate_private_key(ec.SECP256R1())
    assert await_("the new key", lambda: ask(issuer.token("ES256")).is_success)


def test_the_dashboard_works_behind_oauth2_proxy(signing, tmp_path):
    issuer, _ = signing
    with Lab(tmp_path) as lab:
        url = lab.gateway(_RULES, f"--oidc-issuer={issuer.url}", "--oidc-audience=warpsmith")
        proxy = f"127.0.0.1:{free_port()}"
        words = [installed("oauth2-proxy"), "--provider=oidc", f"--oidc-issuer-url={issuer.url}"]
        words += ["--client-id=warpsmith", "--client-secret=unused", "--email-domain=*"]
        words += [f"--cookie-secret={'c' * 32}", "--cookie-secure=false", "--skip-provider-button"]
        words += [f"--http-address={proxy}", f"--upstream={url}/", "--pass-authorization-header"]
        lab.run("proxy", words)
        browser = httpx.Client(base_url=f"http://{proxy}", follow_redirects=True, trust_env=False)

        def is_signed_in():
            with contextlib.suppress(httpx.ConnectError):
                return browser.get("/v1/identity").is_success
            return False

        await_("the sign-on", is_signed_in)
        assert browser.get("/v1/identity").json()["name"] == "oidc:ada@example.com"
        assert "<title>Warpsmith" in browser.get("/").text
        with browser.stream(
            "GET", "/v1/cluster", headers={"Accept": "text/event-stream"}
        ) as events:
            assert next(events.iter_lines()) == "event: answer"


def test_full_a_kubernetes_service_account_signs_in(tmp_path):
    with contextlib.ExitStack() as stack:
        (tmp_path / "kubernetes").mkdir()
        kubernetes = ControlPlane(tmp_path / "kubernetes", stack)
        await_("the namespace", lambda: kubernetes.api.get("/api/v1/namespaces/default").is_success)
        kubernetes.shell("kubectl create serviceaccount trainer")
        create = "kubectl create token trainer"
        (tmp_path / "own-token").write_text(kubernetes.shell(create))
        url = stack.enter_context(Lab(tmp_path)).gateway(
            "oidc submitter sub=* tenant=$/kubernetes.io/namespace\n",
            f"--oidc-issuer={ControlPlane.ISSUER}",
            "--oidc-audience=warpsmith",
            f"--oidc-keys-url={kubernetes.api.base_url.join('/openid/v1/jwks')}",
            f"--oidc-ca={kubernetes.certificate}",
            "--oidc-bearer-file=own-token",
        )
        account = client(url, kubernetes.shell(f"{create} --audience=warpsmith").strip())
        await_("the issuer's keys", lambda: account.get("/v1/identity").status_code != 503)
        name = "oidc:system:serviceaccount:default:trainer"
        identity = {"name": name, "role": "submitter", "tenant": "default"}
        assert account.get("/v1/identity").json() == identity
        assert client(url, kubernetes.shell(create).strip()).get("/v1/identity").status_code == 401
