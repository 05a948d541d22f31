#include "server/mta/mta_logins.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"

#include <glib.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

enum { GENERATION_MAX_LOGINS = 50 * 1000 };

/* The file is a sequence of these. Damage can only make a login unknown or end it. */
struct smtp_login {
	uint64_t client; /* first: the key */
	uint64_t stamp;
};

struct mta_logins {
	char *path;
	pthread_mutex_t lock;
	GHashTable *recent, *older; /* sets of struct smtp_login; `recent` takes precedence */
};

static uint64_t client_hash(const struct mta_client *c)
{
	return XXH64(c->login.at, c->login.bytes,
		     XXH64(c->address, strlen(c->address), c->process));
}

static GHashTable *new_generation(void)
{
	return g_hash_table_new_full(g_int64_hash, g_int64_equal, g_free, NULL);
}

static void insert_login(struct mta_logins *l, struct smtp_login login)
{
	if (g_hash_table_size(l->recent) == GENERATION_MAX_LOGINS) {
		g_hash_table_destroy(l->older);
		l->older = l->recent;
		l->recent = new_generation();
	}
	(void)g_hash_table_add(l->recent, g_memdup2(&login, sizeof(login)));
}

uint64_t mta_login_stamp(uint64_t account, uint64_t credentials, uint64_t access_version)
{
	const uint64_t parts[] = { account, credentials, access_version };

	return XXH64(parts, sizeof(parts), 0) | 1;
}

void mta_logins_put(struct mta_logins *l, const struct mta_client *c, uint64_t stamp)
{
	if (c->process == 0)
		return;
	(void)pthread_mutex_lock(&l->lock);
	insert_login(l, (struct smtp_login){ client_hash(c), stamp });
	(void)pthread_mutex_unlock(&l->lock);
}

uint64_t mta_logins_find(struct mta_logins *l, const struct mta_client *c)
{
	struct smtp_login login = { .client = client_hash(c) };

	(void)pthread_mutex_lock(&l->lock);
	const struct smtp_login *found = g_hash_table_lookup(l->recent, &login);

	if (found == NULL)
		found = g_hash_table_lookup(l->older, &login);
	if (found != NULL) {
		login = *found;
		insert_login(l, login);
	}
	(void)pthread_mutex_unlock(&l->lock);
	return login.stamp;
}

struct mta_logins *mta_logins_open(const char *data)
{
	struct mta_logins *l = g_new0(struct mta_logins, 1);
	struct smtp_login login;

	l->path = g_build_filename(data, "smtp-logins", NULL);
	l->recent = new_generation();
	l->older = new_generation();
	(void)pthread_mutex_init(&l->lock, NULL);
	FILE *file = fopen(l->path, "rbe");

	if (file == NULL)
		return l;
	while (fread(&login, sizeof(login), 1, file) == 1)
		insert_login(l, login);
	(void)fclose(file);
	(void)unlink(l->path); /* After a crash, it would be outdated. */
	return l;
}

static void append_login(gpointer login, gpointer same, gpointer bytes)
{
	(void)same;
	(void)g_byte_array_append(bytes, login, sizeof(struct smtp_login));
}

void mta_logins_close(struct mta_logins **logins)
{
	struct mta_logins *l = g_steal_pointer(logins);

	if (l == NULL)
		return;
	GByteArray *bytes = g_byte_array_new();

	g_hash_table_foreach(l->older, append_login, bytes);
	g_hash_table_foreach(l->recent, append_login, bytes);
	if (bytes->len > 0 && file_replace(l->path, bytes->data, bytes->len) != OK)
		log_warn("cannot save the logins of SMTP connections", LOG_STR("path", l->path));
	g_byte_array_unref(bytes);
	g_hash_table_destroy(l->older);
	g_hash_table_destroy(l->recent);
	(void)pthread_mutex_destroy(&l->lock);
	g_free(l->path);
	g_free(l);
}
