/* lmtp_filter_private.h: the state of one recipient's filtering; for lmtp_filter.c and
 * lmtp_filter_report.c alone. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_FILTER_PRIVATE_H
#define SERVER_LMTP_LMTP_FILTER_PRIVATE_H

#include "server/lmtp/lmtp_filter.h"

struct filter {
	uint32_t magic;
	struct lmtp_filter_options o;
	uint64_t command_ms;           /* front_command() at the beginning */
	char *address;                 /* of the account itself */
	struct account_memory *memory; /* NULL: the scripts want none */
	uint64_t *marks;               /* of it, as they were when the scripts ran */
	size_t mark_count;
	struct lmtp_claim *claim; /* what was noted in it; NULL: nothing */
	Tm__Outcome outcome;      /* while that ends */
	unsigned pauses;          /* for another delivery */
	struct loop_alarm pause;
	bool without_own; /* the user's script was stopped: the others try without it */

	struct sieve_run *run;
	Tm__SieveAnswer *answer;
	struct frame_files texts;
	size_t forwards;            /* lmtp_forward_count() of the answer, before the claim */
	bool must_keep;             /* whatever the scripts say */
	Tm__SieveStore keep, *kept; /* where no script says anything */

	struct front_client here;   /* from the beginning to the end: the server waits for us */
	struct lmtp_places *places; /* that the scripts mean */
	char *asked;                /* the last one */
};

/* ---- lmtp_filter_report.c ---- */

/* Logs and records where the message was filed or sent, or that it was discarded. */
void lmtp_filter_log_result(const struct filter *f);
/* Puts the decision of the scripts into the report. */
void lmtp_filter_report_decision(struct filter *f);
/* Does the same for a rejection, and adds it to the account's history. */
void lmtp_filter_report_rejection(struct filter *f);
/* Logs the warning `what`, and records its reason `text` as an error. */
void lmtp_filter_log_trouble(const struct filter *f, const char *what, const char *text);

#endif
