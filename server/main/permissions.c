#include "server/main/permissions.h"

#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <sys/resource.h>
#include <sys/stat.h>

enum { OF_OTHERS = S_IRWXG | S_IRWXO };

void permissions_begin(void)
{
	struct rlimit l;

	(void)umask(OF_OTHERS);
	if (getrlimit(RLIMIT_CORE, &l) == 0) {
		l.rlim_cur = 0;
		(void)setrlimit(RLIMIT_CORE, &l);
	}
}

static int close_directory(const char *dir)
{
	struct stat st;

	if (stat(dir, &st) < 0 || (st.st_mode & OF_OTHERS) == 0)
		return OK; /* what is missing is made without them */
	if (chmod(dir, st.st_mode & 07777 & ~(mode_t)OF_OTHERS) == 0) {
		log_warn("the data directory was accessible to other users; removed their "
			 "permissions",
			 LOG_STR("data", dir));
		return OK;
	}
	if ((st.st_mode & S_IRWXO) == 0)
		return OK; /* somebody has given it to a group that we are in */
	log_error("the data directory is accessible to all users, and its permissions cannot be "
		  "changed; not starting",
		  LOG_STR("data", dir));
	return ERR_DENIED;
}

static void check_key(const char *file)
{
	struct stat st;

	if (file != NULL && stat(file, &st) == 0 && (st.st_mode & S_IROTH) != 0)
		log_warn("private key is readable by all users of this machine; restrict its "
			 "permissions",
			 LOG_STR("file", file));
}

int permissions_check(const struct config *c)
{
	for (size_t i = 0; i < c->tls.certificate_count; i++)
		check_key(c->tls.certificates[i].key);
	for (size_t i = 0; i < c->cold.store_count; i++)
		check_key(c->cold.stores[i].credentials);
	if (c->cluster.is_there) {
		check_key(c->cluster.key);
		check_key(c->cluster.etcd_key);
	}
	return close_directory(c->data);
}
