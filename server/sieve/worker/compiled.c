#include "server/sieve/worker/compiled.h"

#include "server/sieve/sieve_limits.h"
#include "storage/base/mem.h"

#include <sieve-binary.h>
#include <sieve.h>
#include <string.h>
#include <xxhash.h>

struct one {
	uint64_t hash;
	uint64_t asked; /* when, in order; 0: there is none here */
	char *name;
	uint8_t *text;
	size_t bytes;
	bool global;
	struct sieve_binary *binary;
};

struct compiled {
	struct one all[SIEVE_COMPILED_MAX];
	uint64_t asked;
};

struct compiled *compiled_new(void)
{
	return mem_zalloc(1, sizeof(struct compiled));
}

static uint64_t hash_of(const Tm__SieveScript *s)
{
	return XXH64(s->text.data, s->text.len, s->global ? 1 : 0);
}

static bool is_it(const struct one *o, const Tm__SieveScript *s)
{
	return o->global == s->global && o->bytes == s->text.len &&
	       memcmp(o->text, s->text.data, o->bytes) == 0 && strcmp(o->name, s->name) == 0;
}

struct sieve_binary *compiled_find(struct compiled *c, const Tm__SieveScript *s)
{
	uint64_t hash = hash_of(s);

	for (size_t i = 0; i < SIEVE_COMPILED_MAX; i++) {
		struct one *o = &c->all[i];
		if (o->asked == 0 || o->hash != hash || !is_it(o, s))
			continue;
		o->asked = ++c->asked;
		sieve_binary_ref(o->binary);
		return o->binary;
	}
	return NULL;
}

static void forget(struct one *o)
{
	if (o->asked == 0)
		return;
	free(o->name);
	free(o->text);
	sieve_close(&o->binary);
	*o = (struct one){ 0 };
}

void compiled_keep(struct compiled *c, const Tm__SieveScript *s, struct sieve_binary *b)
{
	struct one *to = &c->all[0];

	if (s->text.len > SIEVE_COMPILED_MAX_BYTES)
		return;
	for (size_t i = 1; i < SIEVE_COMPILED_MAX; i++)
		if (c->all[i].asked < to->asked)
			to = &c->all[i];
	forget(to);
	*to = (struct one){ .hash = hash_of(s),
			    .asked = ++c->asked,
			    .name = mem_strdup(s->name),
			    .text = mem_alloc(s->text.len + 1),
			    .bytes = s->text.len,
			    .global = s->global,
			    .binary = b };
	if (s->text.len > 0) /* An empty script has no buffer. */
		memcpy(to->text, s->text.data, s->text.len);
	sieve_binary_ref(b);
}
