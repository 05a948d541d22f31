#include "server/sieve/worker/confine.h"

#include "server/sieve/sieve_limits.h"
#include "storage/base/limits.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

static void limit(int what, rlim_t most)
{
	const struct rlimit l = { most, most };

	(void)setrlimit((unsigned)what, &l);
}

void confine_resources(void)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	limit(RLIMIT_CORE, 0); /* there are mails in it */
	limit(RLIMIT_AS, SIEVE_WORKER_MAX_BYTES);
	limit(RLIMIT_NOFILE, SIEVE_WORKER_FILES_MAX);
	limit(RLIMIT_FSIZE, 2 * (rlim_t)MESSAGE_MAX_BYTES); /* of texts, too */
	limit(RLIMIT_CPU, SIEVE_WORKER_CPU_SECONDS);        /* if the server does not end it */
}

static void allow_reading(int rules, const char *path)
{
	struct landlock_path_beneath_attr below = {
		.allowed_access = LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR,
		.parent_fd = open(path, O_PATH | O_CLOEXEC),
	};

	if (below.parent_fd < 0)
		return;
	(void)syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &below, 0);
	(void)close(below.parent_fd);
}

void confine_files(void)
{
	/* All that the first version of Landlock knows. */
	const struct landlock_ruleset_attr all = {
		.handled_access_fs = (LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1,
	};
	int rules = (int)syscall(SYS_landlock_create_ruleset, &all, sizeof(all), 0);

	if (rules < 0)
		return;
	allow_reading(rules, "/usr");
	(void)syscall(SYS_landlock_restrict_self, rules, 0);
	(void)close(rules);
}

#if defined(__x86_64__)
#define MACHINE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define MACHINE AUDIT_ARCH_AARCH64
#endif

/* `skip` instructions more if it is this call. */
#define IF_CALL(number, skip) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (number), (skip), 0)

void confine_calls(void)
{
#ifdef MACHINE
	static struct sock_filter filter[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MACHINE, 0, 9),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, 0x40000000, 7, 0), /* x32 */
		IF_CALL(SYS_socket, 6),
		IF_CALL(SYS_execve, 5),
		IF_CALL(SYS_execveat, 4),
		IF_CALL(SYS_kill, 3),
		IF_CALL(SYS_ptrace, 2),
		IF_CALL(SYS_process_vm_readv, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
	};
	static const struct sock_fprog program = { sizeof(filter) / sizeof(filter[0]), filter };

	(void)prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0);
#endif
}
