/* body_lists.h: which parts of a message a program shows as its text, and which it offers as files
 * (RFC 8621, 4.1.4). The front end tells them, and a search for mails with files asks the same.
 * Pure; any thread. */
#ifndef STORAGE_MAIL_BODY_LISTS_H
#define STORAGE_MAIL_BODY_LISTS_H

#include "storage/base/arena.h"
#include "storage/mail/shape.h"

struct body_list {
	const struct shape_part **at;
	size_t count;
};

/* Parts of the shape, in its order. Texts in both forms (multipart/alternative) are in the list of
 * their form, all others in both. An image that only one of them shows is a file, too. */
struct body_lists {
	struct body_list text; /* for who prefers plain text */
	struct body_list html;
	struct body_list files;
};

/* The lists live in the arena. */
void body_lists_make(const struct shape *s, struct arena *a, struct body_lists *ret);

/* Does a list of mails mark this one, because there is a file that people would save? Not for what
 * belongs to the text (such as an image of a page) or to a signature. What it needs stays in the
 * arena. */
bool shape_has_file(const struct shape *s, struct arena *a);

#endif
