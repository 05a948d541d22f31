#include "server/jmap/script/script_check.h"

#include "server/jmap/call/blob_load.h"
#include "server/sieve/script_list.h"
#include "server/sieve/sieve.h"

struct script_check {
	struct jmap_call *call;
	script_checked *then;
	struct sieve_check *worker; /* NULL: none is asked */
	struct buf text;
};

static void drop(void *data)
{
	struct script_check *k = data;

	jmap_session_of_call(k->call)->check = NULL;
	sieve_check_drop(&k->worker);
	buf_free(&k->text);
}

struct script_check *script_check_new(struct jmap_call *c)
{
	struct script_check *k = arena_zalloc(jmap_arena(c), sizeof(*k));

	k->call = c;
	jmap_session_of_call(c)->check = k;
	jmap_at_end(c, drop, k);
	return k;
}

static void refuse(struct script_check *k, const char *error, const char *why)
{
	k->then(k->call, error, span_str(why));
}

static void on_checked(void *data, enum sieve_verdict v, struct span said)
{
	struct script_check *k = data;

	k->worker = NULL;
	if (v == SIEVE_GOOD) {
		k->then(k->call, NULL, buf_span(&k->text));
	} else if (v == SIEVE_BAD) {
		char *why = said.bytes == 0 ? g_strdup("The script is invalid")
					    : g_utf8_make_valid(said.at, (gssize)said.bytes);

		refuse(k, "invalidSieve", g_strchomp(why));
		g_free(why);
	} else {
		jmap_refuse(k->call, "serverUnavailable",
			    "The Sieve script cannot be validated right now; try again later");
	}
}

static void on_loaded(struct jmap_session *s, const struct buf *bytes)
{
	struct script_check *k = s->check;
	struct dialog *d = &s->http.dialog;

	if (bytes == NULL && blob_load_may_work_later(s)) {
		jmap_refuse(k->call, "serverUnavailable",
			    "The Sieve script cannot be read right now; try again later");
	} else if (bytes == NULL) {
		refuse(k, "blobNotFound", "The blob in 'blobId' does not exist or has expired");
	} else if (bytes->bytes > SCRIPT_MAX_BYTES) {
		refuse(k, "tooLarge", "The script in 'blobId' exceeds the maximum script size");
	} else if (bytes->bytes == 0) {
		refuse(k, "invalidSieve", "line 1: error: the script is empty");
	} else if (!g_utf8_validate(bytes->at, (gssize)bytes->bytes, NULL)) {
		refuse(k, "invalidSieve", "The script in 'blobId' is not valid UTF-8");
	} else {
		buf_reset(&k->text);
		buf_put_span(&k->text, buf_span(bytes));
		jmap_wait(k->call);
		k->worker = sieve_check(jmap_of(s)->sieve, d->loop, d->who.account,
					buf_span(&k->text), on_checked, k);
	}
}

void script_check_blob(struct script_check *k, const char *blob, script_checked *then)
{
	struct jmap_blob b;

	k->then = then;
	if (!jmap_blob_read_id(span_str(blob), &b)) {
		refuse(k, "blobNotFound", "'blobId' is not a valid blob id");
	} else if (b.is_upload && b.part_count == 0 && b.size > SCRIPT_MAX_BYTES) {
		refuse(k, "tooLarge", "The script in 'blobId' exceeds the maximum script size");
	} else {
		jmap_wait(k->call);
		blob_load(jmap_session_of_call(k->call), &b, on_loaded);
	}
}
