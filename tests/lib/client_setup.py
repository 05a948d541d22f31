"""client_setup.py: requests a client's settings, as Outlook and an Apple device would."""
import contextlib
import http.client
import plistlib
from typing import Any

SCHEMAS = "http://schemas.microsoft.com/exchange/autodiscover/"
OUTLOOK = SCHEMAS + "outlook/responseschema/2006a"
AUTODISCOVER_PATHS = ("/autodiscover/autodiscover.xml", "/Autodiscover/Autodiscover.xml",
                      "/AutoDiscover/AutoDiscover.xml")
PROFILE = "/me/apple-profile"


def outlook_request(address: str, schema: str = OUTLOOK) -> bytes:
    """The address is inserted as markup."""
    return f"""<?xml version="1.0" encoding="utf-8"?>
<Autodiscover xmlns="{SCHEMAS}outlook/requestschema/2006">
  <Request>
    <EMailAddress>{address}</EMailAddress>
    <AcceptableResponseSchema>{schema}</AcceptableResponseSchema>
  </Request>
</Autodiscover>""".encode()


def autodiscover(server: tuple[str, int], body: bytes,
                 path: str = AUTODISCOVER_PATHS[0]) -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection(*server, timeout=120)) as c:
        c.request("POST", path, body, {"Content-Type": "text/xml"})
        response = c.getresponse()
        return response.status, response.read()


def mail_payload(profile: str) -> Any:
    payload, = plistlib.loads(profile.encode())["PayloadContent"]
    return payload
