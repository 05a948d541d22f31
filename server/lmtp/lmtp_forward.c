#include "server/lmtp/lmtp_forward.h"

#include "server/sieve/forwarding.h"
#include "server/sieve/sieve_limits.h"
#include "storage/base/clock.h"

#include <assert.h>
#include <stdlib.h>

enum { FORWARD_WAIT_SECONDS = 30 * 60 };

static_assert((int)FORWARDING_TARGETS_MAX <= SIEVE_REDIRECTS_MIN, "one script redirects to all");
static_assert(SIEVE_ACTIONS_MAX + FORWARDING_TARGETS_MAX < SIEVE_FRAME_FILES_MAX,
	      "each redirect and the vacation reply have a text");

size_t lmtp_forward_count(const Tm__SieveAnswer *a)
{
	size_t count = 0;

	for (size_t i = 0; i < a->n_mails; i++)
		count += a->mails[i]->forwarded ? 1 : 0;
	return count;
}

size_t lmtp_forward_put_sent(struct buf *out, const Tm__SieveAnswer *a,
			     const struct lmtp_report *report)
{
	size_t count = 0;

	for (size_t i = 0; i < a->n_mails && i < 64; i++)
		if (a->mails[i]->forwarded && (report->unsent >> i & 1) == 0)
			buf_printf(out, "%s%s", count++ > 0 ? ", " : "",
				   a->mails[i]->recipients[0]);
	return count;
}

void lmtp_forward_drop_copy(Tm__SieveAnswer *a)
{
	size_t left = 0;

	for (size_t i = 0; i < a->n_stores; i++)
		if (a->stores[i]->keep)
			tm__sieve_store__free_unpacked(a->stores[i], NULL);
		else
			a->stores[left++] = a->stores[i];
	a->n_stores = left;
}

bool lmtp_forward_may_wait(const struct lmtp_origin *o)
{
	return llabs(clock_real_seconds() - lmtp_origin_received(o)) < FORWARD_WAIT_SECONDS;
}
