/* note_values.h: annotations of messages as STORE and APPEND send them on (RFC 5257 4.5, 4.7). */
#ifndef SERVER_IMAP_COMMAND_NOTE_VALUES_H
#define SERVER_IMAP_COMMAND_NOTE_VALUES_H

#include "server/imap/session/session.h"

/* NULL: they may go. Else the code of the NO, or "" for none, and *text. */
const char *note_values_fault(const struct session *s, const struct note_list *l,
			      const char **text);
/* In the command's arena; the values stay where they are. */
Tm__NoteValue **note_values(struct command *c, const struct note_list *l, size_t *count);

extern const char notes_too_early[];

#endif
