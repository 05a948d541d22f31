"""smtp_relay.py: an SMTP server that keeps what it gets, for tests; `answers` says what it does not
take: {recipient: "451 later"}, or with "." for the end of a text. `silent` says at which command it
says nothing more, or with "." that it takes a mail without a word. `gate` holds up that end."""
import re
import socketserver
import threading

from lib.ports import free_ports


class Mail:
    def __init__(self, sender, recipients, data, parameters):
        self.sender, self.recipients, self.data = sender, recipients, data
        self.parameters = parameters  # of MAIL

    def __repr__(self):
        return "<%s -> %s>" % (self.sender, self.recipients)


class Session(socketserver.StreamRequestHandler):
    def say(self, text):
        self.wfile.write(text.encode() + b"\r\n")

    def data(self):
        lines = []
        while (line := self.rfile.readline()) != b".\r\n":
            assert line.endswith(b"\r\n"), line
            lines.append(line[1:] if line.startswith(b"..") else line)
        return b"".join(lines)

    def take(self, mail):
        relay = self.server.relay
        answer = relay.answers.get(".", "250 taken")
        if answer.startswith("250"):
            relay.mails.append(mail)
        if relay.gate:
            relay.reached.set()
            relay.gate.wait()
        if relay.silent != ".":
            self.say(answer)

    def handle(self):
        relay = self.server.relay
        sender, recipients, parameters = None, [], []
        self.say(relay.greeting)
        while line := self.rfile.readline().decode("utf-8"):
            verb = line.strip().upper()
            if relay.silent and verb.startswith(relay.silent):
                relay.reached.set()
                self.rfile.read()  # until the client hangs up
                return
            address = re.search("<(.*?)>", line)
            if verb.startswith(("EHLO", "HELO")):
                self.say("".join("250-%s\r\n" % e for e in ["relay.example", *relay.offers])
                         + "250 HELP")
            elif verb.startswith("MAIL"):
                sender, recipients = address.group(1), []
                parameters = line[address.end():].split()
                self.say("250 ok")
            elif verb.startswith("RCPT"):
                answer = relay.answers.get(address.group(1), "250 ok")
                if answer.startswith("250"):
                    recipients.append(address.group(1))
                self.say(answer)
            elif verb == "DATA":
                self.say("354 go on")
                self.take(Mail(sender, recipients, self.data(), parameters))
            elif verb == "QUIT":
                self.say("221 bye")
                return
            else:
                self.say("250 ok")


class Relay:
    def __init__(self):
        self.port = free_ports(1)[0]
        self.reached = threading.Event()
        self.listener = None
        self.reset()

    def reset(self):
        self.mails = []
        self.answers = {}
        self.greeting = "220 relay.example ESMTP"
        self.offers = ["SMTPUTF8", "8BITMIME"]
        self.silent = self.gate = None
        self.reached.clear()

    def start(self, host="127.0.0.1"):
        socketserver.ThreadingTCPServer.allow_reuse_address = True
        socketserver.ThreadingTCPServer.daemon_threads = True
        self.listener = socketserver.ThreadingTCPServer((host, self.port), Session)
        self.listener.relay = self
        threading.Thread(target=self.listener.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self):
        self.listener.shutdown()
        self.listener.server_close()

    def take(self):
        """What has come since the last call."""
        mails, self.mails = self.mails, []
        return mails
