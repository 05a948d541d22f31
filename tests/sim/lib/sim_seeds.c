#include "tests/sim/lib/sim_seeds.h"

#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

bool sim_seed_is_fine(bool (*run)(uint64_t seed, char why[static SIM_WHY_BYTES]), uint64_t seed)
{
	char why[SIM_WHY_BYTES];
	int status;

	fflush(stdout);
	pid_t child = fork();
	if (child == 0) {
		if (run(seed, why))
			_exit(0);
		printf("seed %llu: %s\n", (unsigned long long)seed, why);
		fflush(stdout);
		_exit(1);
	}
	while (waitpid(child, &status, 0) < 0 && errno == EINTR)
		;
	if (WIFSIGNALED(status))
		printf("seed %llu: ended by an assert\n", (unsigned long long)seed);
	return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

void sim_seeds_read(const char *text, uint64_t *from, uint64_t *to)
{
	char *end;

	*from = strtoull(text, &end, 10);
	*to = strncmp(end, "..", 2) == 0 ? strtoull(end + 2, NULL, 10) : *from;
}

int sim_seeds_main(int argc, char **argv,
		   bool (*run)(uint64_t seed, char why[static SIM_WHY_BYTES]))
{
	uint64_t from = 1;
	uint64_t to = 200;
	const char *mistake = NULL;

	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
			sim_seeds_read(argv[++i], &from, &to);
		} else if (strcmp(argv[i], "--mistake") == 0 && i + 1 < argc) {
			mistake = argv[++i];
		} else {
			fprintf(stderr, "usage: %s [--seeds A..B] [--mistake NAME]\n", argv[0]);
			return 2;
		}
	}
	if (getenv("SIM_LOG") == NULL)
		log_set_fd(open("/dev/null", O_WRONLY | O_CLOEXEC));
	if (mistake != NULL && !mistake_set(mistake)) {
		fprintf(stderr, "there is no mistake %s (or no hooks in this build)\n", mistake);
		return 2;
	}
	for (uint64_t seed = from; seed <= to; seed++)
		if (!sim_seed_is_fine(run, seed))
			return mistake == NULL;
	printf("seeds %llu..%llu: nothing found\n", (unsigned long long)from,
	       (unsigned long long)to);
	return mistake != NULL;
}
