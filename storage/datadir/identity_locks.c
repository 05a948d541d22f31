#include "storage/datadir/identity_locks.h"

#include <glib.h>
#include <pthread.h>
#include <stdbool.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static GSList *watched; /* descriptors of different files */

static bool is_watched(int fd)
{
	struct stat file, other;

	for (const GSList *at = watched; at != NULL; at = at->next)
		if (fstat(fd, &file) == 0 && fstat(GPOINTER_TO_INT(at->data), &other) == 0 &&
		    file.st_dev == other.st_dev && file.st_ino == other.st_ino)
			return true;
	return false;
}

static void close_unlocked(void)
{
	for (GSList *at = watched, *next; at != NULL; at = next) {
		int fd = GPOINTER_TO_INT(at->data);

		next = at->next;
		if (flock(fd, LOCK_SH | LOCK_NB) < 0)
			continue;
		(void)close(fd);
		watched = g_slist_delete_link(watched, at);
	}
}

void identity_locks_watch(int fd)
{
	if (fd < 0)
		return;
	pthread_mutex_lock(&mutex);
	if (is_watched(fd))
		(void)close(fd);
	else
		watched = g_slist_prepend(watched, GINT_TO_POINTER(fd));
	close_unlocked();
	pthread_mutex_unlock(&mutex);
}

unsigned identity_locks_count(void)
{
	pthread_mutex_lock(&mutex);
	close_unlocked();
	unsigned count = g_slist_length(watched);

	pthread_mutex_unlock(&mutex);
	return count;
}
