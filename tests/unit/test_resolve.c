/* test_resolve.c: names of hosts while the name server is silent: whoever uses one goes on. The
 * look-ups are this program's own. */
#include "tests/unit/await.h"
#include "tests/unit/storage_fixture.h"

#include "replication/coordinator/peer_address.h"
#include "replication/transport/heartbeat.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/resolve.h"

#include <arpa/inet.h>
#include <check.h>
#include <fcntl.h>
#include <netdb.h>
#include <openssl/rand.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* ---- the name server ---- */

static _Atomic unsigned asked, in_progress;
static _Atomic bool silent;

/* Instead of the C library's: "mail_1" and "known" are this machine, "silent..." waits. */
int getaddrinfo(const char *restrict host, const char *restrict service,
		const struct addrinfo *restrict hints, struct addrinfo **restrict ret)
{
	struct found {
		struct addrinfo info;
		struct sockaddr_in at;
	} *f = calloc(1, sizeof(*f));
	unsigned port = service == NULL ? 0 : (unsigned)strtoul(service, NULL, 10);

	(void)hints;
	ck_assert_ptr_nonnull(f);
	f->at = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
	bool numeric = inet_pton(AF_INET, host, &f->at.sin_addr) == 1;
	if (!numeric) {
		atomic_fetch_add(&asked, 1);
		f->at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
		if (atomic_load(&silent) || strncmp(host, "silent", 6) == 0) {
			atomic_fetch_add(&in_progress, 1);
			let_time_pass(10000, "the name server does not answer");
			atomic_fetch_sub(&in_progress, 1);
		}
	}
	if (!numeric && strcmp(host, "mail_1") != 0 && strcmp(host, "known") != 0) {
		free(f);
		return EAI_AGAIN;
	}
	f->info = (struct addrinfo){ .ai_family = AF_INET,
				     .ai_socktype = SOCK_STREAM,
				     .ai_addr = (struct sockaddr *)&f->at,
				     .ai_addrlen = sizeof(f->at) };
	*ret = &f->info;
	return 0;
}

void freeaddrinfo(struct addrinfo *a)
{
	free(a);
}

/* ---- names ---- */

START_TEST(nobody_waits_for_a_name)
{
	char at[RESOLVED_BYTES] = "?";
	uint64_t began = clock_boot_ms();
	unsigned before = (unsigned)atomic_load(&asked);

	ck_assert(!resolve_look("silent.one", at) && !resolve_look("silent.one", at));
	ck_assert(!resolve_wait("silent.two", 100, at));
	ck_assert_str_eq(at, "?");
	ck_assert(resolve_wait("known", 5000, at)); /* others are looked up meanwhile */
	ck_assert_str_eq(at, "127.0.0.1");
	ck_assert_uint_lt(clock_boot_ms() - began, 3000);
	await((unsigned)atomic_load(&asked) >= before + 3);
	ck_assert(resolve_look("10.0.0.1", at));
	ck_assert_str_eq(at, "10.0.0.1");
	ck_assert(resolve_look("[2001:db8::1]", at));
	ck_assert_str_eq(at, "2001:db8::1");
	ck_assert_uint_eq(atomic_load(&asked), before + 3);
}
END_TEST

/* Names that are asked for are many, threads and memory are not. */
START_TEST(names_are_bounded)
{
	char host[32], at[RESOLVED_BYTES];

	for (int i = 0; i < 3 * RESOLVE_NAMES_MAX; i++) {
		(void)snprintf(host, sizeof(host), "silent%d", i);
		ck_assert(!resolve_look(host, at));
		ck_assert_uint_le(atomic_load(&in_progress), RESOLVE_THREADS_MAX);
	}
}
END_TEST

static bool file_says(const char *path, const char *wanted)
{
	char text[256] = "";
	FILE *f = fopen(path, "re");

	if (f == NULL)
		return false;
	size_t bytes = fread(text, 1, sizeof(text) - 1, f);
	(void)fclose(f);
	text[bytes] = '\0';
	return strstr(text, wanted) != NULL;
}

START_TEST(an_earlier_run_has_found_it)
{
	struct fixture_dir d = dir_make();
	char path[128], at[RESOLVED_BYTES];
	uint64_t began = clock_boot_ms();

	(void)snprintf(path, sizeof(path), "%s/addresses", d.path);
	resolve_keep(path); /* there is none yet */
	FILE *f = fopen(path, "we");
	ck_assert_ptr_nonnull(f);
	(void)fputs("silent.kept 10.1.1.1\nmail_1 10.2.2.2\nsilent.bad nowhere\n\nsilent.half", f);
	(void)fclose(f);
	resolve_keep(path);
	ck_assert(resolve_look("silent.kept", at));
	ck_assert_str_eq(at, "10.1.1.1");
	ck_assert(!resolve_look("silent.bad", at) && !resolve_look("silent.half", at));
	ck_assert(resolve_wait("mail_1", 5000, at)); /* it has moved */
	ck_assert_str_eq(at, "127.0.0.1");
	ck_assert_uint_lt(clock_boot_ms() - began, 3000);
	await(file_says(path, "mail_1 127.0.0.1\n"));
	ck_assert(file_says(path, "silent.kept 10.1.1.1\n") && !file_says(path, "nowhere"));
	await(atomic_load(&asked) == 4); /* the next tests count */
	dir_remove(&d);
}
END_TEST

/* ---- nodes that are known by name ---- */

static struct heartbeat *beating(uint32_t id)
{
	struct heartbeat_options o = {
		.link = { .cluster = "c", .self = { id }, .bind_host = "127.0.0.1" },
		.partitions = 4,
	};
	uint8_t key[SEAL_KEY_BYTES] = { 7 };
	struct heartbeat *h = NULL;

	seal_keys_set(&o.link.keys, key, NULL);
	ck_assert_int_eq(RAND_bytes(o.link.boot.b, sizeof(o.link.boot.b)), 1);
	ck_assert_int_eq(heartbeat_open(&o, &h), OK);
	ck_assert_int_eq(heartbeat_start(h), OK);
	return h;
}

static void knows(struct heartbeat *h, uint32_t peer, const char *host, unsigned port)
{
	char address[64];

	(void)snprintf(address, sizeof(address), "%s:%u", host, port);
	ck_assert_int_eq(heartbeat_set_peer(h, (node_id){ peer }, address), OK);
}

static uint64_t lease_age_ms(const struct heartbeat *h, partition_id p)
{
	uint64_t counted_ms = heartbeat_counted_ms(h, (node_id){ 2 }, p); /* before the clock */

	return clock_boot_ms() - counted_ms;
}

/* One peer is gone, and what it is dialled by waits for the name server: the lease that the other
 * gives holds, while connections are made anew, peers removed and, at last, everything ended. */
START_TEST(leases_hold_while_names_are_looked_up)
{
	struct heartbeat *a = beating(1), *b = beating(2);
	partition_id p = { 3 };
	uint64_t oldest = 0;

	knows(a, 2, "mail_1", heartbeat_port(b)); /* nanomsg itself would refuse this name */
	knows(b, 1, "known", heartbeat_port(a));
	heartbeat_mark(b, p, 5, false);
	heartbeat_name(a, p, 5, HEARTBEAT_LEADS, &(node_id){ 2 }, 1);
	while (heartbeat_counted_ms(a, (node_id){ 2 }, p) == 0)
		(void)usleep(1000);
	atomic_store(&silent, true);
	knows(a, 3, "silent.three", 7);
	uint64_t began = clock_boot_ms(), removed = 0;
	while (clock_boot_ms() < began + 4000) {
		uint64_t age = lease_age_ms(a, p);

		oldest = age > oldest ? age : oldest;
		if (removed == 0 && clock_boot_ms() > began + 2500) {
			heartbeat_remove_peer(a, (node_id){ 3 });
			removed = clock_boot_ms();
		}
		(void)usleep(5000);
	}
	ck_assert_uint_lt(oldest, 3000); /* a blocked thread would renew nothing for all 4 s */
	began = clock_boot_ms();
	heartbeat_stop(a);
	heartbeat_stop(b);
	heartbeat_close(&a);
	heartbeat_close(&b);
	ck_assert_uint_lt(clock_boot_ms() - began, 2000);
}
END_TEST

/* ---- who is at an address ---- */

START_TEST(we_know_ourselves_by_another_name)
{
	struct heartbeat *h = beating(1);
	char address[64];

	(void)snprintf(address, sizeof(address), "known:%u,1,1", heartbeat_port(h));
	ck_assert_int_eq(peer_address_ask(address), PEER_OURSELVES);
	heartbeat_stop(h);
	heartbeat_close(&h);
	ck_assert_int_eq(peer_address_ask(address), PEER_NOBODY);
	ck_assert_int_eq(peer_address_ask("nowhere:1,1,1"), PEER_NOBODY);
	ck_assert_int_eq(peer_address_ask("?"), PEER_NOBODY);
}
END_TEST

START_TEST(another_process_is_another)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t bytes = sizeof(at);
	int s = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char address[64];

	ck_assert_int_eq(bind(s, (struct sockaddr *)&at, sizeof(at)), 0);
	ck_assert_int_eq(listen(s, 1), 0);
	ck_assert_int_eq(getsockname(s, (struct sockaddr *)&at, &bytes), 0);
	pid_t other = fork();
	if (other == 0) {
		(void)accept(s, NULL, NULL);
		(void)pause();
	}
	(void)close(s);
	(void)snprintf(address, sizeof(address), "mail_1:%u,1,1", ntohs(at.sin_port));
	ck_assert_int_eq(peer_address_ask(address), PEER_ANOTHER);
	ck_assert_int_eq(kill(other, SIGKILL), 0);
	ck_assert_int_eq(waitpid(other, NULL, 0), other);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("resolve");
	TCase *c = tcase_create("names");
	SRunner *r = srunner_create(s);

	if (getenv("TEST_LOG") == NULL)
		log_set_fd(open("/dev/null", O_WRONLY | O_CLOEXEC));
	tcase_set_timeout(c, 60);
	tcase_add_test(c, an_earlier_run_has_found_it);
	tcase_add_test(c, nobody_waits_for_a_name);
	tcase_add_test(c, leases_hold_while_names_are_looked_up);
	tcase_add_test(c, we_know_ourselves_by_another_name);
	tcase_add_test(c, another_process_is_another);
	tcase_add_test(c, names_are_bounded); /* last, because it occupies all threads */
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
