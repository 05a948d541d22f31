#include "server/imap/session/state_charge.h"

bool state_charge_set(struct session *s, struct memory_charge *c, size_t bytes)
{
	struct memory_payer payer = dialog_payer(&s->dialog);
	size_t before = c->bytes;

	bytes -= bytes % MEMORY_SMALL_BYTES; /* ordinary sessions take no lock (MB1) */
	if (bytes <= before) {
		memory_charge_lower(c, bytes);
		return true;
	}
	if (!memory_charge_raise(c, payer, bytes))
		return false;
	if (memory_pressure(payer) == MEMORY_AMPLE)
		return true;
	memory_charge_lower(c, before);
	return false;
}
