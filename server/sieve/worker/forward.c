#include "server/sieve/worker/forward.h"

#include <string.h>
#include <strings.h>

static bool is_redirected_to(const Tm__SieveAnswer *a, const char *address)
{
	for (size_t i = 0; i < a->n_mails; i++)
		if (a->mails[i]->redirected && strcasecmp(a->mails[i]->recipients[0], address) == 0)
			return true;
	return false;
}

void forward_put_script(struct buf *out, const struct run *r)
{
	for (size_t i = 0; i < r->request->n_forward_to; i++) {
		const char *address = r->request->forward_to[i];

		if (strpbrk(address, "\"\\") == NULL && !is_redirected_to(r->answer, address))
			buf_printf(out, "redirect \"%s\";\r\n", address);
	}
}
