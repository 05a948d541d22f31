#include "replication/standby/standby_files.h"

#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/file.h"

#include <glib.h>
#include <unistd.h>
#include <xxhash.h>

enum { SUM_BYTES = 8 };

static const char token_file[] = "standby", state_file[] = "standby-point";

bool standby_files_exist(const char *dir)
{
	char path[PATH_MAX];

	return access(file_join(path, dir, token_file), F_OK) == 0 ||
	       access(file_join(path, dir, state_file), F_OK) == 0;
}

/* An interrupted promotion can be repeated as long as the state exists. */
int standby_files_remove(const char *dir)
{
	char path[PATH_MAX];
	int rc = file_remove_tree(file_join(path, dir, token_file));

	if (rc == OK)
		rc = file_remove_tree(file_join(path, dir, state_file));
	return rc < 0 ? rc : file_sync_dir(dir);
}

char *standby_token_load(const char *dir)
{
	char path[PATH_MAX], *text = NULL;

	if (!g_file_get_contents(file_join(path, dir, token_file), &text, NULL, NULL))
		return g_strdup("");
	return g_strstrip(text);
}

int standby_token_save(const char *dir, struct span token)
{
	char path[PATH_MAX];

	return file_replace(file_join(path, dir, token_file), token.at, token.bytes);
}

static bool fits(const Tm__StandbyState *s, unsigned partitions)
{
	return s->point == NULL || (s->point->n_seqs == partitions &&
				    s->point->n_versions == partitions && s->n_sums == partitions);
}

static bool installation_fits(const Tm__StandbyInstallation *i, unsigned partitions)
{
	return i == NULL ||
	       (i->partition < partitions && i->result != NULL && fits(i->result, partitions));
}

Tm__StandbyState *standby_state_load(const char *dir, unsigned partitions, struct arena *a)
{
	char path[PATH_MAX], *at = NULL;
	Tm__StandbyState *state = NULL;
	gsize bytes = 0;

	if (g_file_get_contents(file_join(path, dir, state_file), &at, &bytes, NULL) &&
	    bytes >= SUM_BYTES &&
	    be64_get((const uint8_t *)at) == XXH3_64bits(at + SUM_BYTES, bytes - SUM_BYTES))
		state = decode_arena(&tm__standby_state__descriptor, a,
				     span_of(at + SUM_BYTES, bytes - SUM_BYTES));
	g_free(at);
	if (state == NULL || !fits(state, partitions) ||
	    !installation_fits(state->installation, partitions)) {
		state = arena_alloc(a, sizeof(*state));
		tm__standby_state__init(state);
	}
	return state;
}

int standby_state_save(const char *dir, const Tm__StandbyState *state)
{
	const uint8_t sum[SUM_BYTES] = { 0 };
	struct buf file = { 0 };
	char path[PATH_MAX];

	buf_put(&file, sum, sizeof(sum));
	encode_buf(&file, &state->base);
	be64_put((uint8_t *)file.at, XXH3_64bits(file.at + SUM_BYTES, file.bytes - SUM_BYTES));
	int rc = file_replace(file_join(path, dir, state_file), file.at, file.bytes);

	buf_free(&file);
	return rc;
}
