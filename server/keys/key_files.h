/* key_files.h: the directory mta.keys, through which private keys reach the MTA.
 *
 *	DOMAIN.dkim   0640  for rspamd: a line with the selector, and the key in PEM
 *	sni.cdb       0600  for Postfix's tls_server_sni_maps, which it opens as root
 *	srs.secret    0600  for postsrsd
 *
 * The service's sandbox forbids chown(), so the files inherit rspamd's group from the directory.
 * Each file is replaced atomically. Functions that write return 0 or an errno value.
 *
 * Thread: the follower's. */
#ifndef SERVER_KEYS_KEY_FILES_H
#define SERVER_KEYS_KEY_FILES_H

#include "server/keys/keyring.h"

/* Creates the directory and an empty table if they are missing. */
int key_files_prepare(const char *dir);
bool key_files_have_certificates(const char *dir);

int key_files_write_secret(const char *dir, const char *secret);
/* Writes the keys that are new or, with `verifies`, whose files differ. If the keyring is complete,
 * it also deletes the files of other domains. */
int key_files_write_dkim(const char *dir, const struct keyring *k, bool verifies);
/* `hosts` is from keyring_hosts(); NULL writes an empty table. */
int key_files_write_table(const char *dir, GHashTable *hosts);

#endif
