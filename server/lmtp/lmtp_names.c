#include "server/lmtp/lmtp_names.h"

#include "server/imap/syntax/mailbox_name.h"
#include "storage/base/name_style.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

/* Takes it over. Returns it, or the same that is there. */
static const char *add(struct lmtp_names *n, char *name)
{
	for (size_t i = 0; i < n->count; i++) {
		if (strcmp(n->at[i], name) != 0)
			continue;
		g_free(name);
		return n->at[i];
	}
	assert(n->count < LMTP_NAMES_MAX);
	return n->at[n->count++] = name;
}

static char *as_nfc(const char *name)
{
	char *nfc = g_utf8_normalize(name, -1, G_NORMALIZE_NFC);

	return nfc == NULL ? g_strdup(name) : nfc;
}

/* Of modified UTF-7; else as it is. */
static char *decoded(const char *name)
{
	struct arena a;
	struct mailbox_name n;

	if (strchr(name, '&') == NULL)
		return g_strdup(name);
	arena_init(&a);
	mailbox_name_from_wire(span_str(name), &a, &n);
	char *ret =
		n.fault == MAILBOX_NAME_GOOD ? g_strndup(n.utf8.at, n.utf8.bytes) : g_strdup(name);
	arena_free(&a);
	return ret;
}

static bool is_below_inbox(const char *name)
{
	return g_ascii_strncasecmp(name, "INBOX", 5) == 0 && (name[5] == '.' || name[5] == '/') &&
	       name[6] != '\0';
}

/* As names are kept; NULL: none can be called so. */
static char *normalised(struct span name)
{
	struct arena a;
	struct mailbox_name n;

	arena_init(&a);
	mailbox_name_from_utf8(name, &a, &n);
	char *ret = n.fault == MAILBOX_NAME_GOOD ? g_strndup(n.utf8.at, n.utf8.bytes) : NULL;
	arena_free(&a);
	return ret;
}

char *lmtp_name_stored(const char *name, unsigned style)
{
	char *swapped = g_strdup(name);

	name_swap_levels(style, swapped, strlen(swapped));
	char *full = normalised(span_str(swapped)), *ret = NULL;
	struct span own;

	if (full != NULL && name_find_own(style, span_str(full), &own))
		ret = normalised(own);
	else if (full != NULL && strchr(full, '/') != NULL && !is_below_inbox(full))
		ret = g_strdup(full);
	g_free(full);
	g_free(swapped);
	return ret;
}

/* Takes over the name that it has in the account's style. */
static void add_stored(struct lmtp_names *n, const char *asked, unsigned style)
{
	char *plain = decoded(asked);
	char *stored = lmtp_name_stored(plain, style);

	g_free(plain);
	if (stored != NULL)
		(void)add(n, stored);
}

/* What else may be meant: it came along from a server where mailboxes were called otherwise. */
static void add_likely(const char *asked, struct lmtp_names *ret)
{
	const char *name = add(ret, as_nfc(asked));

	name = add(ret, decoded(name));
	if (!is_below_inbox(name)) {
		ret->new = name;
		(void)add(ret, g_strdelimit(g_strdup(name), ".", '/'));
		return;
	}
	char *below = g_strdelimit(g_strdup(name + 6), ".", '/');
	char *above = g_strconcat("INBOX/", below, NULL);

	const char *rest = add(ret, below);

	ret->new = name[5] == '.' ? rest : name;
	(void)add(ret, above);
}

void lmtp_names_find(const char *asked, unsigned style, struct lmtp_names *ret)
{
	*ret = (struct lmtp_names){ .count = 0 };
	if (style != NAMES_PLAIN)
		add_stored(ret, asked, style);
	const char *stored = ret->count == 0 ? NULL : ret->at[0];

	add_likely(asked, ret);
	if (stored != NULL)
		ret->new = stored;
}

void lmtp_names_free(struct lmtp_names *n)
{
	for (size_t i = 0; i < n->count; i++)
		g_free(n->at[i]);
	n->count = 0;
}
