#include "server/net/meter.h"

#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"
#include "storage/base/time_units.h"

#include <stddef.h>

static uint64_t get(const _Atomic uint64_t *a)
{
	return atomic_load_explicit(a, memory_order_relaxed);
}

static void set(_Atomic uint64_t *a, uint64_t to)
{
	atomic_store_explicit(a, to, memory_order_relaxed);
}

void meter_set_limits(struct meter *m, const struct meter_limits *l)
{
	set(&m->commands_max, l->commands);
	set(&m->bytes_max, l->bytes);
}

void meter_reset(struct meter *m)
{
	set(&m->commands, 0);
	set(&m->bytes, 0);
	set(&m->waits, 0);
	set(&m->commands_paid, 0);
	set(&m->bytes_paid, 0);
}

static void begin_day(struct meter *m, uint64_t ended, uint64_t now_ms)
{
	uint64_t next = ended + ((now_ms - ended) / DAY_MILLISECONDS + 1) * DAY_MILLISECONDS;

	if (!atomic_compare_exchange_strong(&m->day_ends_ms, &ended, next))
		return; /* another thread has */
	set(&m->commands, 0);
	set(&m->bytes, 0);
	set(&m->waits, 0);
}

void meter_look(struct meter *m, uint64_t now_ms)
{
	uint64_t ends = get(&m->day_ends_ms);

	if (now_ms >= ends)
		begin_day(m, ends, now_ms);
}

/* What is done costs time, of which `credit_us` may be owed. Returns how long the rest takes. */
static uint64_t pay(struct meter *m, _Atomic uint64_t *paid, uint64_t cost_us, uint64_t credit_us,
		    uint64_t now_ms)
{
	uint64_t now_us = now_ms * 1000;
	uint64_t from = get(paid);
	uint64_t until = (from > now_us ? from : now_us) + cost_us;

	set(paid, until);
	if (until <= now_us + credit_us)
		return 0;
	uint64_t ms = (until - now_us - credit_us) / 1000 + 1;

	if (atomic_fetch_add_explicit(&m->waits, 1, memory_order_relaxed) == 0)
		log_warn("an account does more than it may, and is served later",
			 LOG_STR("account", m->account), LOG_STR("service", m->service));
	counter_add(m->slowed, 1);
	return ms < METER_REST_MAX_MILLISECONDS ? ms : METER_REST_MAX_MILLISECONDS;
}

uint64_t meter_command(struct meter *m, uint64_t now_ms)
{
	uint64_t most = get(&m->commands_max);

	meter_look(m, now_ms);
	atomic_fetch_add_explicit(&m->commands, 1, memory_order_relaxed);
	if (most == 0)
		return 0;
	return pay(m, &m->commands_paid, 1000000 / most, METER_CREDIT_SECONDS * UINT64_C(1000000),
		   now_ms);
}

uint64_t meter_bytes(struct meter *m, uint64_t bytes, uint64_t now_ms)
{
	uint64_t most = get(&m->bytes_max);
	uint64_t before = atomic_fetch_add_explicit(&m->bytes, bytes, memory_order_relaxed);

	if (most == 0 || before + bytes <= most)
		return 0;
	meter_look(m, now_ms);
	if (get(&m->bytes) <= most)
		return 0;
	return pay(m, &m->bytes_paid, bytes * 1000000 / METER_SLOW_BYTES, 1000000, now_ms);
}
