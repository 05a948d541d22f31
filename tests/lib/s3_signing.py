"""s3_signing.py: the tests' S3 credentials, and AWS Signature Version 4 without libcurl."""
import base64
import hashlib
import hmac
import http.client
import os
import time
from urllib.parse import parse_qsl, quote, unquote

ACCESS_KEY, SECRET_KEY, REGION = "TIDEMARKTESTKEY", "secret/of+the=tests", "us-east-1"


def write_credentials(folder, name="main.s3", secret=SECRET_KEY):
    path = os.path.join(folder, name)
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as f:
        f.write("aws_access_key_id = %s\naws_secret_access_key = %s\n" % (ACCESS_KEY, secret))
    return path


def authorization(method, target, headers, secret=SECRET_KEY, region=REGION):
    """Returns the Authorization header. `headers` has the signed headers, in lower case."""
    path, _, query = target.partition("?")
    names = ";".join(sorted(headers))
    pairs = sorted((quote(k, safe=""), quote(v, safe=""))
                   for k, v in parse_qsl(query, keep_blank_values=True))
    canonical = "\n".join([method, quote(unquote(path)), "&".join(map("=".join, pairs)),
                           "".join("%s:%s\n" % h for h in sorted(headers.items())), names,
                           headers["x-amz-content-sha256"]])
    scope = "%s/%s/s3/aws4_request" % (headers["x-amz-date"][:8], region)
    key = ("AWS4" + secret).encode()
    for part in scope.split("/") + ["\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], scope,
                                               hashlib.sha256(canonical.encode()).hexdigest()])]:
        key = hmac.digest(key, part.encode(), "sha256")
    return "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s" % (
        ACCESS_KEY, scope, names, key.hex())


def content_md5(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


def signed_request(port, method, target, body=b""):
    """Returns the status and the body of the response of a server on loopback."""
    headers = {"host": "127.0.0.1:%d" % port, "content-md5": content_md5(body),
               "x-amz-content-sha256": hashlib.sha256(body).hexdigest(),
               "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())}
    headers["authorization"] = authorization(method, target, headers)
    c = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
    try:
        c.request(method, target, body, headers)
        response = c.getresponse()
        return response.status, response.read()
    finally:
        c.close()
