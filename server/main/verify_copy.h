/* verify_copy.h: tidemarkd --verify-copy DIR, with which the backup tools examine a copy of a data
 * directory (storage/backup/copy_verify.h). It reads requests from stdin, up to an empty line:
 *
 *	OFFSET NAME          verify this file from this offset on
 *	all                  also read each message
 *	find PARTITION ID    only look for the bodies with these EMAILIDs
 *
 * During the work it prints lines "read BYTES", and waits for an empty line after each, so that the
 * caller can limit the speed. Its results are these lines:
 *
 *	intact|damaged|unverified|absent NAME
 *	gap AT BYTES NAME    an unreadable part of a file in bulk/ that a message needs
 *	missing JSON         an unreadable message (storage/scrub/body_survey.h)
 *	audited              no other message is unreadable
 *	body PARTITION ID intact|damaged|unverified|absent|packed PACK
 */
#ifndef SERVER_MAIN_VERIFY_COPY_H
#define SERVER_MAIN_VERIFY_COPY_H

/* Returns the exit code, which is 0 also if the copy is damaged. */
int verify_copy_main(const char *dir);

#endif
