#include "server/lmtp/lmtp_notice.h"

#include "server/config/brand.h"
#include "server/lmtp/lmtp_date.h"
#include "server/lmtp/lmtp_store.h"
#include "server/sieve/account_memory.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/mail/mail_build.h"

#include <glib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <xxhash.h>

enum { TOLD_SECONDS = 30 * 24 * 3600 }; /* so long it is not told again */

struct notice {
	struct lmtp_notice_options o;
	struct account_memory *memory;
	uint64_t id; /* of the mark that it was told */
	bool is_new;
	Tm__SieveStore store, *stores;
	struct frame_files texts;
};

static void end(struct notice *n)
{
	const struct lmtp_notice_options o = n->o;

	account_memory_free(&n->memory);
	frame_files_close(&n->texts, 0);
	g_free(n);
	o.done(o.data);
}

static void on_taken_back(void *data, Tm__Outcome outcome)
{
	(void)outcome;
	end(data);
}

static bool take_back(void *data, struct memory *now)
{
	marks_remove(&now->marks, ((const struct notice *)data)->id);
	return true;
}

static void on_stored(void *data, Tm__Outcome outcome)
{
	struct notice *n = data;

	if (outcome == TM__OUTCOME__DONE)
		end(n);
	else
		account_memory_change(n->memory, take_back, on_taken_back, n);
}

/* Indented, so that it stands out; lines end as those of mails do. */
static void put_lines(struct buf *out, const char *text)
{
	char **lines = g_strsplit(text, "\n", -1);

	for (char **l = lines; *l != NULL; l++)
		if ((*l)[0] != '\0')
			buf_printf(out, "    %s\r\n", g_strchomp(*l));
	g_strfreev(lines);
}

static void put_mail(const struct notice *n, struct buf *out)
{
	const struct config *c = front_config(n->o.front);

	buf_puts(out, "From: ");
	mail_put_phrase(out, brand_sender_name(c));
	buf_printf(out, " <postmaster@%s>\r\nTo: <%s>\r\n", n->o.hostname, n->o.address);
	buf_puts(out, "Subject: Error in your mail filter\r\nDate: ");
	lmtp_put_date(out);
	buf_printf(out, "\r\nMessage-ID: <sieve.%llx.%llx@%s>\r\n", (unsigned long long)n->id,
		   (unsigned long long)clock_real_seconds(), n->o.hostname);
	buf_puts(out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
		      "Content-Type: text/plain; charset=utf-8\r\n"
		      "Content-Transfer-Encoding: 8bit\r\n\r\n"
		      "There is an error in your mail filter \"");
	buf_put_span(out, n->o.name);
	buf_puts(out, "\":\r\n\r\n");
	put_lines(out, n->o.why);
	buf_puts(out, "\r\n"
		      "No mail is lost: messages that the filter cannot process are delivered\r\n"
		      "to your INBOX. Please correct the filter or turn it off.\r\n"
		      "This notice is sent only once.\r\n");
	brand_put_signature(c, out);
}

static void deliver(struct notice *n)
{
	struct buf text = { 0 };
	int fd = memfd_create("notice", MFD_CLOEXEC);

	put_mail(n, &text);
	if (fd < 0 || write(fd, text.at, text.bytes) != (ssize_t)text.bytes) {
		buf_free(&text);
		end(n);
		return;
	}
	buf_free(&text);
	n->texts.at[n->texts.count++] = fd;
	tm__sieve_store__init(&n->store);
	n->store.mailbox = (char *)(uintptr_t) "INBOX";
	n->store.text = 1;
	n->stores = &n->store;
	const struct lmtp_store_options o = { .front = n->o.front,
					      .account = n->o.account,
					      .account_id = n->o.account_id,
					      .stores = &n->stores,
					      .count = 1,
					      .texts = &n->texts,
					      .done = on_stored,
					      .data = n };
	lmtp_store_begin(&o);
}

/* Of several mails at once one tells it. */
static bool note(void *data, struct memory *now)
{
	struct notice *n = data;

	n->is_new = !marks_have(&now->marks, n->id);
	if (n->is_new)
		marks_add(&now->marks, n->id, now->now + TOLD_SECONDS);
	return n->is_new;
}

static void on_noted(void *data, Tm__Outcome outcome)
{
	struct notice *n = data;

	if (outcome == TM__OUTCOME__DONE && n->is_new)
		deliver(n);
	else
		end(n);
}

void lmtp_notice_begin(const struct lmtp_notice_options *o)
{
	struct notice *n = g_new0(struct notice, 1);

	n->o = *o;
	n->id = XXH64(o->script.at, o->script.bytes, o->about);
	n->memory = account_memory_new(o->front, o->account, o->account_id);
	account_memory_change(n->memory, note, on_noted, n);
}
