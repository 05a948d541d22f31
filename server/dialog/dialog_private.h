/* dialog_private.h: between the files of dialog.h. Thread: the loop of the connection. */
#ifndef SERVER_DIALOG_DIALOG_PRIVATE_H
#define SERVER_DIALOG_DIALOG_PRIVATE_H

#include "server/dialog/dialog.h"

/* Around a call of the protocol that is no part of taking input: what was waited for has come. */
void dialog_enter(struct dialog *d);
/* Go on, unless it waits for something else now. `d` may be gone. */
void dialog_leave(struct dialog *d);

/* The connection is gone: end what is of no use any more. */
void dialog_drop_login(struct dialog *d);
void dialog_drop_read(struct dialog *d);

/* There is room in the output: the next frames, or the next part. */
void dialog_give_owed_credits(struct dialog *d);

/* Answers of the front; dialog_ask.c. */
void dialog_on_op_done(struct front_client *k, struct op_call *c, const Tm__OpResult *r);
void dialog_on_op_late(struct front_client *k, struct op_call *c);
void dialog_on_read_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f);
struct dialog *dialog_of_client(struct front_client *k);

/* dialog_sign_out.c (DI5). */
void dialog_on_signed_out(struct front_client *k, partition_id p, account_id a,
			  uint64_t credentials);
void dialog_on_reloaded(struct front_client *k);
bool dialog_is_login_in_doubt(const struct dialog *d);
/* Sends the check if one is due. */
void dialog_check_login(struct dialog *d);
/* Call it before the dialog leaves its loop, and dialog_check_login() on the new one. */
void dialog_suspend_login_check(struct dialog *d);
/* The login or the connection has ended. */
void dialog_drop_login_check(struct dialog *d);

/* dialog_memory.c: handles conn_handler.on_buffers. */
enum conn_buffer_policy dialog_charge_buffers(struct dialog *d, size_t bytes);

#endif
