/* replay.c: a fuzz target without a fuzzer, as one more unit test: all of its corpus, and some
 * thousand inputs that are made of it by cutting, joining and changing bytes.
 *
 * usage: replay_NAME CORPUS-FOLDER...      TEST_SEED=n repeats a run */
#include "tests/unit/random.h"

#include <dirent.h>
#include <string.h>

enum { INPUTS = 20000, SEEDS_MAX = 1000, INPUT_MAX_BYTES = 16 * 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
__attribute__((weak)) int LLVMFuzzerInitialize(int *argc, char ***argv);
/* A target whose inputs take long defines this as their number, instead of INPUTS. */
__attribute__((weak)) extern const unsigned replay_inputs;

static struct seed {
	uint8_t *at;
	size_t bytes;
} seeds[SEEDS_MAX];
static unsigned seed_count;

static void read_seed(const char *dir, const char *name)
{
	char path[4096];
	struct seed *s = &seeds[seed_count];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	FILE *f = fopen(path, "rb");
	if (f == NULL)
		return;
	s->at = malloc(INPUT_MAX_BYTES);
	s->bytes = fread(s->at, 1, INPUT_MAX_BYTES, f);
	(void)fclose(f);
	seed_count++;
}

static void read_corpus(const char *dir)
{
	DIR *d = opendir(dir);
	struct dirent *e;

	while (d != NULL && (e = readdir(d)) != NULL && seed_count < SEEDS_MAX)
		if (e->d_name[0] != '.')
			read_seed(dir, e->d_name);
	if (d != NULL)
		(void)closedir(d);
}

/* In memory of exactly this size, so that a byte too far is seen. */
static void try_input(const uint8_t *at, size_t bytes)
{
	uint8_t *exact = malloc(bytes);

	memcpy(exact, at, bytes);
	(void)LLVMFuzzerTestOneInput(exact, bytes);
	free(exact);
}

/* A piece of a seed, or of noise; its length. */
static size_t put_piece(struct test_random *r, uint8_t *out, size_t room)
{
	const struct seed *s = seed_count == 0 ? NULL : &seeds[random_below(r, seed_count)];
	size_t n;

	if (s == NULL || s->bytes == 0 || random_below(r, 8) == 0) {
		n = random_below(r, 40);
		for (size_t i = 0; i < n && i < room; i++)
			out[i] = (uint8_t)random_u64(r);
		return n < room ? n : room;
	}
	size_t from = random_below(r, 2) == 0 ? 0 : random_below(r, (uint32_t)s->bytes);
	n = random_below(r, 2) == 0 ? s->bytes - from
				    : random_below(r, (uint32_t)(s->bytes - from) + 1);
	n = n < room ? n : room;
	memcpy(out, s->at + from, n);
	return n;
}

static void try_another(struct test_random *r)
{
	static uint8_t out[INPUT_MAX_BYTES];
	size_t bytes = 0;

	for (unsigned pieces = 1 + random_below(r, 3); pieces > 0; pieces--)
		bytes += put_piece(r, out + bytes, sizeof(out) - bytes);
	for (unsigned changes = random_below(r, 4); changes > 0 && bytes > 0; changes--)
		out[random_below(r, (uint32_t)bytes)] = (uint8_t)random_u64(r);
	try_input(out, bytes);
}

int main(int argc, char **argv)
{
	struct test_random r = random_start(argv[0]);

	if (LLVMFuzzerInitialize != NULL)
		(void)LLVMFuzzerInitialize(&argc, &argv);
	for (int i = 1; i < argc; i++)
		read_corpus(argv[i]);
	try_input((const uint8_t *)"", 0);
	for (unsigned i = 0; i < seed_count; i++)
		try_input(seeds[i].at, seeds[i].bytes);
	for (unsigned i = 0; i < random_rounds(&replay_inputs != NULL ? replay_inputs : INPUTS);
	     i++)
		try_another(&r);
	for (unsigned i = 0; i < seed_count; i++)
		free(seeds[i].at);
	return 0;
}
