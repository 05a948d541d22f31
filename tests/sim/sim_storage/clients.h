/* clients.h: who asks for what in sim_storage.c. */
#ifndef TESTS_SIM_SIM_STORAGE_CLIENTS_H
#define TESTS_SIM_SIM_STORAGE_CLIENTS_H

#include "tests/sim/lib/sim_disk.h"
#include "tests/sim/lib/sim_loop.h"
#include "tests/sim/lib/sim_model.h"
#include "tests/sim/lib/sim_process.h"
#include "tests/sim/lib/sim_settings.h"

#include "proto/op.pb-c.h"
#include "replication/node.h"
#include "replication/partition/owner.h"

/* The clients from GUESTS on are another account's; the last changes rights, quota and the like. */
enum { CLIENTS = 7, GUESTS = 4, SETTER = 6, BODY_MAX_BYTES = 64 };
static const char account_name[] = "ann";

enum client_state { IDLE, UPLOADING, ASKING };

/* A client that has one op outstanding and repeats it until it is answered. */
struct client {
	struct sim *sim;
	enum client_state state;
	bool sent; /* to the process that runs now */
	struct sim_ask ask;
	uint64_t number;
	uint8_t id[16];
	struct op_job job;
	unsigned could, surely; /* be in force since it began: enum sim_force */
	Tm__Outcome outcome;    /* of storage_ask_now() */

	/* What the op points to. */
	Tm__Op op;
	Tm__Append append;
	Tm__AppendMessage message;
	Tm__AppendMessage *messages[1];
	Tm__StoreFlags store;
	Tm__StoreNotes notes;
	Tm__NoteValue value;
	Tm__NoteValue *values[1];
	Tm__Expunge expunge;
	Tm__Copy copy;
	Tm__PutChunk chunk;
	char *keywords[SIM_KEYWORDS];
	uint8_t guid[16];
	char body[BODY_MAX_BYTES];
	uint8_t uids[32];
};

struct sim {
	struct sim_random random;
	struct sim_disk *disk;
	struct sim_model model;
	struct client clients[CLIENTS];
	struct sim_setting setting;
	uint64_t bodies;
	bool is_late; /* clients send only STOREs, and late_rows.c steps the flusher */

	/* The process that runs now, and parts of it. */
	struct sim_process process;
	struct node *node;
	struct loop *loop;
	struct partition *partition;
	unsigned findings;
};

/* It asks again, or for something new if `new_ones`, unless it waits for an answer. */
void storage_client_step(struct client *c, bool new_ones);
/* An op from its beginning to its end. Nothing else is under way, and the disk does not crash. */
Tm__Outcome storage_ask_now(struct client *c, Tm__Op__WhatCase what, void *body);

#endif
