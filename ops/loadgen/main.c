/* main.c: bench MODE [option]...: the load generator. What the options mean: ops/bench --help. */
#include "ops/loadgen/load.h"
#include "ops/loadgen/text.h"

#include "storage/base/cpus.h"

#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { CLIENTS = 8, IDLE_CONNECTIONS = 10000, IDLE_CHANGES_PER_SECOND = 20 };

static const struct mode *const modes[] = {
	&mode_flags_shared,
	&mode_flags_own,
	&mode_flags_mixed,
	&mode_flags_people,
	&mode_flags_rest,
	&mode_annotations,
	&mode_claims,
	&mode_jobs,
	&mode_changedsince,
	&mode_qresync,
	&mode_append,
	&mode_lmtp,
	&mode_fetch,
	&mode_idle,
	&mode_select,
	&mode_noop,
	&mode_connections,
	&mode_idling,
	&mode_day,
	&mode_list_own,
	&mode_list_shared,
	&mode_search,
	&mode_sort,
	&mode_sort_page,
	&mode_thread,
	&mode_conversation,
	&mode_saved,
	&mode_list_status,
	&mode_logins,
	&mode_reconnects,
	&mode_jmap_seen_shared,
	&mode_jmap_seen_own,
	&mode_jmap_changes,
	&mode_jmap_page,
	&mode_jmap_page_mails,
	&mode_jmap_page_changed,
	&mode_jmap_events,
};

static const struct option known[] = {
	{ "server", required_argument, NULL, 's' },   { "lmtp", required_argument, NULL, 'l' },
	{ "jmap", required_argument, NULL, 'J' },     { "user", required_argument, NULL, 'u' },
	{ "password", required_argument, NULL, 'p' }, { "tls", no_argument, NULL, 'T' },
	{ "clients", required_argument, NULL, 'c' },  { "threads", required_argument, NULL, 'j' },
	{ "messages", required_argument, NULL, 'm' }, { "mailboxes", required_argument, NULL, 'b' },
	{ "accounts", required_argument, NULL, 'A' }, { "changes", required_argument, NULL, 'k' },
	{ "batch", required_argument, NULL, 'B' },    { "size", required_argument, NULL, 'z' },
	{ "seconds", required_argument, NULL, 't' },  { "warm-up", required_argument, NULL, 'w' },
	{ "rate", required_argument, NULL, 'r' },     { "seed", required_argument, NULL, 'S' },
	{ "pid", required_argument, NULL, 'i' },      { "at", required_argument, NULL, 'a' },
	{ "course", no_argument, NULL, 'C' },         { "paced", no_argument, NULL, 'P' },
	{ "numbers", required_argument, NULL, 'N' },  { "tickets", no_argument, NULL, 'R' },
	{ "text", required_argument, NULL, 'x' },     { "from", required_argument, NULL, 'f' },
	{ "in-turn", no_argument, NULL, 'I' },        { "queue-ids", no_argument, NULL, 'Q' },
	{ "help", no_argument, NULL, 'h' },           { NULL, 0, NULL, 0 },
};

static void print_help(FILE *to)
{
	(void)fputs("usage: bench MODE --server HOST:PORT --user U [option]...\n\n", to);
	for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++)
		(void)fprintf(to, "  %-17s %s\n", modes[i]->name, modes[i]->what);
	(void)fputs("\noptions (ops/bench --help explains them):\n ", to);
	for (const struct option *o = known; o->name != NULL; o++)
		(void)fprintf(to, " --%s", o->name);
	(void)fputc('\n', to);
}

static const struct mode *find_mode(const char *name)
{
	for (size_t i = 0; name != NULL && i < sizeof(modes) / sizeof(modes[0]); i++)
		if (strcmp(modes[i]->name, name) == 0)
			return modes[i];
	return NULL;
}

static unsigned take_number(const char *text, unsigned min)
{
	char *end;
	unsigned long long n = strtoull(text, &end, 10);

	if (end == text || *end != '\0' || n < min || n > INT32_MAX)
		bench_die("'%s' is not a number of at least %u", text, min);
	return (unsigned)n;
}

static double take_real(const char *text)
{
	char *end;
	double x = strtod(text, &end);

	if (end == text || *end != '\0' || !(x >= 0) || x > 1e9)
		bench_die("'%s' is not a number", text);
	return x;
}

/* "BYTES" or "MIN-MAX". */
static void take_size(struct load_options *o, char *text)
{
	char *dash = strchr(text, '-');

	if (dash != NULL)
		*dash = '\0';
	o->size_min = take_number(text, TEXT_SIZE_MIN_BYTES);
	o->size_max = dash != NULL ? take_number(dash + 1, o->size_min) : o->size_min;
}

/* "SECONDS:COMMAND" */
static void take_messages(struct load_options *o, const char *path)
{
	if (!text_load(path, &o->size_min, &o->size_max))
		bench_die("--from: %s is not a readable file of messages", path);
}

static void take_at(struct load_options *o, char *text)
{
	char *colon = strchr(text, ':');

	if (colon == NULL)
		bench_die("--at requires SECONDS:COMMAND");
	*colon = '\0';
	o->at_seconds = take_real(text);
	o->at_command = colon + 1;
	o->course = true;
}

/* Parses the list "3,17,4". */
static void take_numbers(struct load_options *o, char *text)
{
	free(o->numbers);
	o->numbers = bench_alloc(strlen(text) + 1, sizeof(*o->numbers));
	o->numbers_count = 0;
	for (char *one; (one = strsep(&text, ",")) != NULL;)
		o->numbers[o->numbers_count++] = take_number(one, 0);
}

static void take_endpoint(struct endpoint *list, unsigned *count, char *text)
{
	if (*count == ENDPOINTS_MAX)
		bench_die("--server, --lmtp and --jmap may each be given at most %d times",
			  ENDPOINTS_MAX);
	endpoint_parse(&list[(*count)++], text);
}

static void take_pid(struct load_options *o, const char *text)
{
	if (o->pids_count == PIDS_MAX)
		bench_die("--pid may be given at most %d times", PIDS_MAX);
	o->pids[o->pids_count++] = (int)take_number(text, 1);
}

static void take_option(struct load_options *o, int option, char *value)
{
	switch (option) {
	case 's': take_endpoint(o->servers, &o->servers_count, value); break;
	case 'l': take_endpoint(o->lmtp, &o->lmtp_count, value); break;
	case 'J': take_endpoint(o->jmap, &o->jmap_count, value); break;
	case 'u': o->user = value; break;
	case 'p': o->password = value; break;
	case 'T': o->tls = true; break;
	case 'c': o->clients = take_number(value, 1); break;
	case 'j': o->threads = take_number(value, 1); break;
	case 'm': o->messages = take_number(value, 1); break;
	case 'b': o->mailboxes = take_number(value, 1); break;
	case 'A': o->accounts = take_number(value, 1); break;
	case 'k': o->changes = take_number(value, 1); break;
	case 'B': o->batch = take_number(value, 1); break;
	case 'z': take_size(o, value); break;
	case 't': o->seconds = take_real(value); break;
	case 'w': o->warm_up = take_real(value); break;
	case 'r': o->rate = take_real(value); break;
	case 'S': o->seed = take_number(value, 0); break;
	case 'i': take_pid(o, value); break;
	case 'a': take_at(o, value); break;
	case 'C': o->course = true; break;
	case 'P': o->paced = true; break;
	case 'N': take_numbers(o, value); break;
	case 'R': o->resume = true; break;
	case 'x': o->text_bytes = take_number(value, 1); break;
	case 'f': take_messages(o, value); break;
	case 'I': o->in_turn = true; break;
	case 'Q': o->queue_ids = true; break;
	case 'h': print_help(stdout); exit(EXIT_SUCCESS);
	default: print_help(stderr); exit(2);
	}
}

/* What follows from the mode and from other options. */
static void complete(struct load_options *o, const struct mode *m)
{
	bool numbered = strstr(o->user, "%u") != NULL;

	if (o->servers_count == 0)
		bench_die("--server HOST:PORT is missing");
	if ((m->wants & SPEAKS_JMAP) != 0 && o->jmap_count == 0)
		bench_die("--jmap HOST:PORT is missing");
	if (o->seconds < 0.1)
		bench_die("--seconds must be at least 0.1");
	if (o->batch > BATCH_MAX)
		bench_die("--batch must be at most %d", BATCH_MAX);
	if (o->at_command != NULL && o->at_seconds >= o->seconds)
		bench_die("--at is later than the end of the run");
	if (o->resume && (!o->tls || (m->wants & LOGS_IN) == 0))
		bench_die("--tickets requires --tls, and the mode logins or reconnects");
	if (o->in_turn && (m->wants & (OPENS_ONLY | ONE_ACTS)) != 0)
		bench_die("%s cannot be combined with --in-turn", m->name);
	if (o->clients == 0)
		o->clients = (m->wants & OPENS_ONLY) != 0 ? IDLE_CONNECTIONS : CLIENTS;
	if (o->threads > o->clients)
		o->threads = o->clients;
	if (o->in_turn || (m->wants & TAKE_TURNS) != 0) {
		o->active = o->clients < o->mailboxes ? o->clients : o->mailboxes;
		o->clients = o->mailboxes;
		o->threads = o->threads < o->active ? o->threads : o->active;
	}
	if (o->numbers != NULL)
		o->accounts = o->numbers_count < o->clients ? o->numbers_count : o->clients;
	o->accounts_apart = 1;
	o->owners = o->accounts == 0 ? 1 : o->accounts;
	if (o->accounts == 0 && (m->wants & FEW_ACCOUNTS) != 0)
		o->accounts = 1;
	/* Of many, as many as there are clients, evenly spread. */
	if (o->accounts > o->clients && (m->wants & SHARED_ACCOUNT) == 0)
		o->accounts_apart = o->accounts / o->clients;
	if (o->accounts == 0 || o->accounts > o->clients)
		o->accounts = o->clients;
	if (!numbered || (m->wants & SHARED_ACCOUNT) != 0)
		o->accounts = 1;
	if ((m->wants & ONE_OWNER) != 0 && !numbered)
		bench_die("%s needs several accounts: use --user with %%u", m->name);
	if ((m->wants & ONE_ACTS) != 0 && o->rate == 0)
		o->rate = IDLE_CHANGES_PER_SECOND;
	if (o->paced && (o->rate > 0 || o->at_command != NULL || o->course))
		bench_die("--paced cannot be combined with --rate, --at or --course");
	if (o->active > 0 && (o->rate > 0 || o->at_command != NULL))
		bench_die("%s cannot be combined with --rate or --at",
			  o->in_turn ? "--in-turn" : m->name);
}

/* As many connections as the system allows. */
static void raise_limits(const struct load_options *o)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return;
	files.rlim_cur = files.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &files);
	if (files.rlim_cur < o->clients + 64)
		bench_die("ulimit -n allows only %llu connections",
			  (unsigned long long)files.rlim_cur - 64);
}

int main(int argc, char **argv)
{
	const char *password = getenv("IMAP_PASSWORD");
	struct load_options o = { .user = "demo",
				  .password = password == NULL ? "demo" : password,
				  .threads = cpus_allowed(),
				  .messages = 1000,
				  .mailboxes = 100,
				  .changes = 10,
				  .batch = 1,
				  .size_min = 1024,
				  .size_max = 4096,
				  .seconds = 5,
				  .warm_up = 1,
				  .seed = 1 };
	int option;

	while ((option = getopt_long(argc, argv, "", known, NULL)) != -1)
		take_option(&o, option, optarg);
	const struct mode *m = find_mode(argv[optind]);

	if (m == NULL || argv[optind + 1] != NULL) {
		print_help(stderr);
		return 2;
	}
	complete(&o, m);
	raise_limits(&o);
	(void)signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL */
	int status = load_run(&o, m);

	free(o.numbers);
	return status;
}
