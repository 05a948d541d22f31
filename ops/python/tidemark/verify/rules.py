"""rules.py: every violation that can be found, and the sentence it rests on.

level MUST: no server may do it. SHOULD: the RFC says that a server should not, and a client that
relies on it loses or doubles something. STRICT: allowed by the RFCs, and looked at only with
--strict, for a server that promises more.
"""

RULES = {
    # claims
    "two-winners": ("MUST", "RFC 7162 3.1.3: if the mod-sequence is greater than the UNCHANGEDSINCE "
                    "value, then the requested operation MUST NOT be performed"),
    "held-by-two": ("MUST", "RFC 7162 1: the mechanism can be used to guarantee that only one "
                    "client can change the message state at any given time; 3.1.3"),
    "claim-without-modseq": ("MUST", "RFC 7162 3.1.3: an untagged FETCH response MUST be sent, and "
                             "MUST include the MODSEQ message data item"),
    "claims-not-linearizable": ("MUST", "RFC 7162 3.1.3: the operation is performed if and only if "
                                "no mod-sequence is greater than UNCHANGEDSINCE"),
    # registers
    "modseq-twice": ("MUST", "RFC 7162 3.1: whenever the state of a flag changes, the modification "
                     "sequence of the message MUST be updated"),
    "modseq-shared": ("MUST", "RFC 7162 3.1: each STORE command performed on the same mailbox will "
                      "get a different mod-sequence value"),
    "modseq-back": ("MUST", "RFC 7162 3.1: the mod-sequence of the second completed operation MUST "
                    "be greater than that of the first"),
    "stale-read": ("MUST", "RFC 3501 6.1.2: NOOP polls for message status updates; a change that "
                           "was acknowledged before the NOOP must be visible after it"),
    "flags-from-nowhere": ("MUST", "RFC 3501 2.3.2: a flag is set by adding its name and cleared "
                                   "by removing it; no client stored these flags"),
    "registers-not-linearizable": ("MUST", "RFC 3501 6.4.6 and RFC 7162 3.1.3: each STORE takes "
                                           "effect once, between the command and its OK; a "
                                           "rejected STORE has no effect"),
    "seen-not-linearizable": ("MUST", "RFC 3501 6.4.6: each STORE takes effect once, between the "
                                      "command and its OK; on this server each user has a separate "
                                      "\\Seen flag"),
    # appends
    "append-lost": ("MUST", "RFC 3501 6.3.11: OK - append completed; a new message is at the end of "
                    "the mailbox"),
    "append-twice": ("MUST", "RFC 3501 6.3.11: APPEND appends the literal as a (one) new message"),
    "append-after-no": ("MUST", "RFC 3501 6.3.11: if the append is unsuccessful, the mailbox MUST "
                        "be restored to its state before the APPEND attempt"),
    "append-from-nowhere": ("MUST", "RFC 3501 6.3.11: no client appended this message"),
    "append-damaged": ("MUST", "RFC 3501 6.3.11: the literal argument is appended; its size differs"),
    "append-not-seen": ("MUST", "RFC 3501 6.3.1: EXISTS and UIDs are those of the mailbox at its "
                        "selection, which began after the APPEND was answered OK"),
    "appenduid-false": ("MUST", "RFC 4315 3: APPENDUID contains the UID assigned to the appended "
                        "message"),
    "uid-twice": ("MUST", "RFC 3501 2.3.1.1: a UID MUST NOT refer to any other message in the "
                  "mailbox"),
    "uid-not-ascending": ("MUST", "RFC 3501 2.3.1.1: each message that is added is assigned a "
                          "higher UID than those added previously"),
    "multiappend-torn": ("MUST", "RFC 3502 2: a MULTIAPPEND is atomic; either all messages are "
                         "appended or none"),
    # moves
    "message-lost": ("MUST", "RFC 6851 3.3: each message is in at least one of the source or target "
                     "mailboxes (no message can be lost or orphaned)"),
    "message-doubled": ("SHOULD", "RFC 6851 3.3: the server SHOULD NOT leave any message in both "
                        "mailboxes"),
    "moved-by-two": ("SHOULD", "RFC 6851 3.3: each message SHOULD either be moved or unaffected; "
                     "the server confirmed the same move to two clients"),
    "copyuid-false": ("MUST", "RFC 4315 3: COPYUID contains the UIDs assigned to the copied "
                      "messages, in the order of the source set"),
    "copy-lost": ("MUST", "RFC 3501 6.4.7: COPY copies the messages to the end of the mailbox; it "
                  "was answered OK"),
    "copied-twice": ("MUST", "RFC 3501 6.4.7: COPY copies each message once, and restores the "
                     "destination if it is unsuccessful"),
    # QRESYNC replicas
    "expunge-missed": ("MUST", "RFC 7162 3.2: untagged events are sent in a way that the client "
                       "doesn't lose any changes; 3.2.6: VANISHED reports all that were expunged"),
    "message-missed": ("MUST", "RFC 7162 3.2: the client doesn't lose any changes (a message)"),
    "flags-missed": ("MUST", "RFC 7162 3.2: the client doesn't lose any changes (flags); 3.1.4.1"),
    "vanished-alive": ("MUST", "RFC 7162 3.2.10: VANISHED reports UIDs that have been permanently "
                       "removed; this message still exists"),
    # rights
    "right-outlived": ("MUST", "RFC 4314 4: before executing a command, a server MUST check which "
                       "rights are required to perform it; they had been revoked"),
    "right-refused": ("MUST", "RFC 4314 3.1: after SETACL the identifier is granted the permissions"),
    "changed-without-right": ("MUST", "RFC 4314 4: rights are checked before a command is executed; "
                              "this command took effect after they had been revoked"),
    # JMAP
    "cache-wrong-email": ("MUST", "RFC 8620 5.2: /changes allows a client to update its cache to "
                          "match the new state on the server; RFC 8621 4.1.1"),
    "cache-wrong-thread": ("MUST", "RFC 8620 5.2: updated has the ids of records that have been "
                           "updated since the old state; RFC 8621 3"),
    "cache-wrong-mailbox": ("MUST", "RFC 8620 5.2: updated has the ids of records that have been "
                            "updated since the old state; RFC 8621 2.2: also their counts"),
    "cache-wrong-list": ("MUST", "RFC 8620 5.6: /queryChanges allows a client to update a cached "
                         "query to match the new state on the server"),
    "list-differs": ("MUST", "RFC 8620 5.5: queryState MUST change if the results of the query have "
                     "changed; 5.6: the spliced list is the new one"),
    "list-total-wrong": ("MUST", "RFC 8620 5.6: total is the number of records in the results, if it "
                         "is requested"),
    "state-twice": ("MUST", "RFC 8620 5.1: if the data changes, the state string MUST change"),
    "state-two-winners": ("MUST", "RFC 8620 5.3: ifInState must match the current state; otherwise "
                          "the method is aborted"),
    "mismatch-false": ("MUST", "RFC 8620 5.3: stateMismatch says that ifInState does not match the "
                       "current state"),
    "change-missed": ("MUST", "RFC 8620 5.2: updated has the ids of records that have been updated "
                      "since the old state"),
    "change-invented": ("MUST", "RFC 8620 5.2: the ids are of records that have been created, "
                        "updated or destroyed since the old state"),
    "changes-too-many": ("MUST", "RFC 8620 5.2: the server MUST NOT return more ids than maxChanges"),
    "changes-refused": ("STRICT", "RFC 8620 5.2: servers SHOULD be able to calculate changes from "
                        "any state string that was given to a client within the last 30 days"),
    "state-back": ("STRICT", "RFC 8620 5.1: the state represents all the data of this type; an old "
                             "state that reappears indicates a stale read"),
    "set-lost": ("MUST", "RFC 8620 5.3: updated and destroyed name what was successfully done; "
                 "3.6.2: after an error the state MUST NOT have changed"),
    "set-not-atomic": ("MUST", "RFC 8620 5.3: each update is an atomic unit, so concurrent updates "
                       "must have the result of some order of them"),
    "email-lost": ("MUST", "RFC 8621 4.1.1: an Email MUST belong to one or more Mailboxes at all "
                   "times, until it is destroyed"),
    "email-from-nowhere": ("MUST", "RFC 8620 5.3: each successful creation makes one record, and a "
                                   "rejected creation makes none"),
    # nothing goes back
    "highestmodseq-back": ("MUST", "RFC 7162 3.2: the per-mailbox mod-sequence is incremented; it "
                           "is the highest of all changes"),
    "highestmodseq-below-told": ("MUST", "RFC 7162 3.1.2.1: HIGHESTMODSEQ is the highest mod-"
                                 "sequence of all messages in the mailbox"),
    "uidnext-back": ("MUST", "RFC 3501 2.3.1.1: messages that arrive later have a UID greater than "
                     "or equal to UIDNEXT, which MUST change whenever messages are added"),
    "uidnext-below-told": ("MUST", "RFC 3501 2.3.1.1: UIDNEXT MUST change whenever messages are "
                           "added; this UID had already been assigned"),
    "uidvalidity-back": ("MUST", "RFC 3501 2.3.1.1: the UIDVALIDITY MUST be greater than the one "
                         "used in the earlier session"),
    "uidvalidity-changed": ("STRICT", "RFC 3501 2.3.1.1: UIDs SHOULD persist at all times"),
}

MOST_SHOWN = 5  # violations of one rule that are shown whole; the others are counted


class Findings:
    """What the checks of one history found."""

    def __init__(self):
        self.violations = []
        self.counts = {}
        self.notes = {}       # what is allowed, and still worth to know: text -> number
        self.undecided = []   # what could not be decided, and why

    def violation(self, rule, workload, what, ops):
        """`what`: one sentence; `ops`: the few that contradict each other."""
        level, sentence = RULES[rule]
        self.counts[rule] = self.counts.get(rule, 0) + 1
        if self.counts[rule] <= MOST_SHOWN:
            self.violations.append({"rule": rule, "level": level, "workload": workload,
                                    "what": what, "rests_on": sentence,
                                    "ops": sorted(ops, key=lambda o: (o["t0"], o.get("i", 0)))})

    def note(self, text, number=1):
        if number:
            self.notes[text] = self.notes.get(text, 0) + number
