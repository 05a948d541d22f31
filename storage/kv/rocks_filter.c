/* rocks_filter.c: the messages are "block checksum mismatch ... in DIR/000012.sst offset 99 size 9"
 * and "While pread offset 99 len 9: DIR/000012.sst: ...". */
#include "storage/kv/rocks_filter.h"

#include "storage/kv/kv_file_private.h"

#include <fcntl.h>
#include <glib.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool rocks_filter_is_named(int dir_fd, const char *message)
{
	static const char label[] = " offset ";
	const char *offset = strstr(message, label), *name = strstr(message, ".sst");
	struct kv_file file = { .kind = KV_FILE_TABLE };
	struct file_scan scan = { .file = &file, .pacer = kv_pacer_unlimited() };
	struct stat st;

	if (offset == NULL || name == NULL)
		return false;
	while (name > message && g_ascii_isdigit(name[-1]))
		name--;
	(void)g_snprintf(file.name, sizeof(file.name), "%06llu.sst", strtoull(name, NULL, 10));
	scan.fd = openat(dir_fd, file.name, O_RDONLY | O_CLOEXEC);
	if (scan.fd < 0)
		return false;
	file.bytes = fstat(scan.fd, &st) == 0 ? (uint64_t)st.st_size : 0;
	bool is_named =
		rocks_table_has_filter_at(&scan, strtoull(offset + strlen(label), NULL, 10));

	close(scan.fd);
	buf_free(&scan.data);
	return is_named;
}
