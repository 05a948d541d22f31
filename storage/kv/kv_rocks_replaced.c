#include "storage/kv/kv_rocks_replaced.h"

#include "storage/base/err.h"
#include "storage/kv/aside.h"
#include "storage/kv/kv_rocks_private.h"

#include <assert.h>
#include <glib.h>

void kv_rocks_protect_replaced(struct kv *rebuilt)
{
	struct kv_rocksdb *k = kv_rocks_of(rebuilt);

	assert(k->rebuilds != NULL);
	k->lacks_intact_data = true;
}

int kv_rocks_keep_replaced(const struct kv_rocksdb *rebuilt, struct aside_item *ret)
{
	g_autofree char *dir = g_path_get_dirname(rebuilt->rebuilds->dir);
	g_autofree char *name = g_path_get_basename(rebuilt->rebuilds->dir);
	int rc = aside_create(dir, ASIDE_REPLACED, ASIDE_ALL_PARTITIONS, ret);

	if (rc == OK && rebuilt->lacks_intact_data)
		rc = aside_protect(ret);
	if (rc == OK && rebuilt->lacks_intact_data)
		rc = aside_link(ret, dir, "bulk");
	return rc < 0 ? rc : aside_link(ret, dir, name);
}
