"""How the clients log in: run sets it in the environment."""

import os
import ssl

MECHANISM = os.environ.get("LOGIN", "")
USER, PASSWORD, TOKEN, CA, CERTIFICATE = (
    os.environ.get("LOGIN_" + name, "")
    for name in ("USER", "PASSWORD", "TOKEN", "CA", "CERTIFICATE")
)


def librdkafka() -> dict[str, object]:
    """The properties of librdkafka, none without a login."""
    if not MECHANISM:
        return {}
    if MECHANISM == "mTLS":
        return {
            "security.protocol": "SSL",
            "ssl.ca.location": CA,
            "ssl.certificate.location": CERTIFICATE,
            "ssl.key.location": CERTIFICATE,
        }
    config: dict[str, object] = {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": CA,
        "sasl.mechanism": MECHANISM,
    }
    if MECHANISM == "OAUTHBEARER":
        return config | {
            "enable.sasl.oauthbearer.unsecure.jwt": True,
            "sasl.oauthbearer.config": f"principal={USER}",
        }
    return config | {"sasl.username": USER, "sasl.password": PASSWORD}


def arguments(provider: object) -> dict[str, object]:
    """The arguments of kafka-python and aiokafka, with their provider of tokens."""
    if not MECHANISM:
        return {}
    context = ssl.create_default_context(cafile=CA)
    if MECHANISM == "mTLS":
        context.load_cert_chain(CERTIFICATE)
        return {"security_protocol": "SSL", "ssl_context": context}
    found: dict[str, object] = {
        "security_protocol": "SASL_SSL",
        "ssl_context": context,
        "sasl_mechanism": MECHANISM,
    }
    if MECHANISM == "OAUTHBEARER":
        return found | {"sasl_oauth_token_provider": provider}
    return found | {"sasl_plain_username": USER, "sasl_plain_password": PASSWORD}
