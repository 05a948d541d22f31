"""domain_keys.py: makes certificates for customers, and checks which keys a node uses."""
import base64
import datetime
import os
import socket
import ssl

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from lib.imapc import insecure_tls
from lib.mtac import TIMEOUT
from lib.mtas import contents


def certificate(*names, days=(-1, 90), key=None):
    """Returns the body of an upload. A name is a host name or an x509.GeneralName."""
    key = key or ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "test")])
    start, end = (datetime.datetime.now() + datetime.timedelta(n) for n in days)
    made = x509.CertificateBuilder(subject, subject, key.public_key(), x509.random_serial_number(),
                                   start, end)
    if names:
        made = made.add_extension(x509.SubjectAlternativeName(
            [x509.DNSName(n) if isinstance(n, str) else n for n in names]), False)
    pem = serialization.Encoding.PEM
    return {"certificate": made.sign(key, hashes.SHA256()).public_bytes(pem).decode(),
            "key": key.private_bytes(pem, serialization.PrivateFormat.TraditionalOpenSSL,
                                     serialization.NoEncryption()).decode()}


def dkim_key():
    """Returns a small key in PEM, and its public key as in a DNS record."""
    key = rsa.generate_private_key(65537, 1024)
    public = key.public_key().public_bytes(serialization.Encoding.DER,
                                           serialization.PublicFormat.SubjectPublicKeyInfo)
    return certificate(key=key)["key"], base64.b64encode(public).decode()


def upload(admin, domain, *names, **more):
    """Returns the certificate in PEM."""
    body = certificate(*names, **more)
    admin.checked("POST", "/domains/%s/certificates" % domain, body)
    return body["certificate"]


def presented_on(connection, name):
    with insecure_tls().wrap_socket(connection, server_hostname=name) as s:
        return ssl.DER_cert_to_PEM_cert(s.getpeercert(True))


def presented(port, name):
    return presented_on(socket.create_connection(("127.0.0.1", port), TIMEOUT), name)


def selectors(admin, domain, step=None):
    """Returns the selector for each state, after an optional step of a rotation."""
    page = "/domains/%s/dkim" % domain
    answer = admin.checked("POST", page + "/" + step) if step else admin.checked("GET", page)
    return {key["state"]: key["selector"] for key in answer["keys"]}


def signing_selector(keys, domain):
    """Returns the selector that rspamd finds in the directory `keys`, or an empty string."""
    return contents(os.path.join(keys, domain + ".dkim")).partition("\n")[0]
