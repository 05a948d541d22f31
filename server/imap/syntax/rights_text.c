#include "server/imap/syntax/rights_text.h"

static const struct letter {
	char letter;
	unsigned rights;
} letters[] = {
	{ 'l', RIGHT_LOOKUP },
	{ 'r', RIGHT_READ },
	{ 's', RIGHT_SEEN },
	{ 'w', RIGHT_WRITE },
	{ 'i', RIGHT_INSERT },
	{ 'p', RIGHT_POST },
	{ 'k', RIGHT_CREATE },
	{ 'x', RIGHT_DELETE_MAILBOX },
	{ 't', RIGHT_DELETE },
	{ 'e', RIGHT_EXPUNGE },
	{ 'n', RIGHT_NOTE },
	{ 'c', RIGHT_CREATE | RIGHT_DELETE_MAILBOX },
	{ 'd', RIGHT_DELETE | RIGHT_EXPUNGE },
	{ 'a', RIGHT_ADMINISTER },
};
enum { LETTERS = sizeof(letters) / sizeof(letters[0]) };

static unsigned rights_of_letter(char c)
{
	for (size_t i = 0; i < LETTERS; i++)
		if (letters[i].letter == c)
			return letters[i].rights;
	return 0;
}

bool rights_text_get(struct span text, unsigned *ret)
{
	unsigned rights = 0;

	for (size_t i = 0; i < text.bytes; i++) {
		unsigned one = rights_of_letter(text.at[i]);

		if (one == 0)
			return false;
		rights |= one;
	}
	*ret = rights;
	return true;
}

void rights_text_put(struct buf *out, unsigned rights)
{
	if (rights == 0)
		buf_puts(out, "\"\"");
	for (size_t i = 0; i < LETTERS; i++)
		if ((letters[i].rights & rights) != 0)
			buf_putc(out, letters[i].letter);
}
