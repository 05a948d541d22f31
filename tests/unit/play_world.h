/* play_world.h: another client, which changes the mailboxes of the account alice behind the
 * sessions that a test plays. Each call returns when it is done. */
#ifndef TESTS_UNIT_PLAY_WORLD_H
#define TESTS_UNIT_PLAY_WORLD_H

#include <stdint.h>

/* Make alice, whose password is "right". INBOX has the id 1, UIDVALIDITY 100, HIGHESTMODSEQ 1 and no
 * mail. */
void world_begin(void);

uint32_t world_append(const char *name, const char *flags, const char *body); /* -> uid */
void world_append_many(const char *name, unsigned count);
void world_flag(const char *name, uint32_t uid, const char *flags); /* replaces */
void world_expunge(const char *name, uint32_t uid);
void world_create(const char *name);
void world_delete(const char *name);
/* Gives alice new credentials, with the same password. */
void world_sign_out(void);
uint64_t world_modseq(const char *name);
/* What changed and vanished in a mailbox is only on the disk from now on. */
void world_unload(const char *name);

#endif
