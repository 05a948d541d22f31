"""The configuration of the MTA in front of Tidemark, and the DNS records of a domain."""
