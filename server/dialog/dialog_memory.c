/* dialog_memory.c: charges the memory of a dialog to its account. Amounts that would always be
 * granted (MB1) are not charged, so ordinary commands take no lock. */
#include "server/dialog/dialog_private.h"

struct memory_payer dialog_payer(const struct dialog *d)
{
	return (struct memory_payer){ front_options(d->client.front)->memory, d->who.account };
}

static size_t rounded_down(size_t bytes)
{
	return bytes - bytes % MEMORY_SMALL_BYTES;
}

bool dialog_charge(struct dialog *d, size_t bytes)
{
	return rounded_down(bytes) <= d->work.bytes ||
	       memory_charge_raise(&d->work, dialog_payer(d), rounded_down(bytes));
}

void dialog_lower_charge(struct dialog *d, size_t bytes)
{
	memory_charge_lower(&d->work, rounded_down(bytes));
}

void dialog_hand_over_charge(struct dialog *d, struct memory_charge *to)
{
	*to = d->work;
	d->work = (struct memory_charge){ 0 };
}

/* The next report of the connection replaces the reservation with the actual size. */
bool dialog_reserve_output(struct dialog *d, size_t bytes)
{
	return bytes <= MEMORY_SMALL_BYTES || !dialog_is_heard(d) ||
	       memory_charge_raise(&d->buffers, dialog_payer(d), d->buffers.bytes + bytes);
}

enum conn_buffer_policy dialog_charge_buffers(struct dialog *d, size_t bytes)
{
	if (bytes <= MEMORY_SMALL_BYTES) {
		memory_charge_lower(&d->buffers, 0);
		return CONN_BUFFERS_KEEP;
	}
	struct memory_payer payer = dialog_payer(d);

	memory_charge_force(&d->buffers, payer, bytes); /* MB2 */
	enum memory_pressure pressure = memory_pressure(payer);

	if (pressure == MEMORY_CRITICAL && !memory_admits(payer)) {
		memory_charge_lower(&d->buffers, 0); /* so that no more are closed than necessary */
		return CONN_BUFFERS_DROP;
	}
	return pressure >= MEMORY_EXCEEDED ? CONN_BUFFERS_HURRY : CONN_BUFFERS_KEEP;
}
