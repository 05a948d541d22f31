/* The options that decide what accounts have, keep and share. */
#include "server/config/option_flaw.h"
#include "server/config/option_tables.h"
#include "storage/base/limits.h"
#include "storage/base/name_style.h"

static const char *const sharing_choices[] = { "everybody", "domain", "nobody", NULL };
static const char *const anyone_choices[] = { "everybody", "public", NULL };
static const char *const seen_choices[] = { "own", "common", NULL };

#define WARNING_ALLOWED "a text that may contain {account}, {percent}, {used} and {limit}"

static const struct option rows[] = {
	{ "sharing.accounts", OPTION_STRINGS, AT(sharing.accounts), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Accounts with public mailboxes, in lower case. Their mailboxes are listed below "
		 "Shared/ACCOUNT instead of Other Users/ACCOUNT. Access is controlled by the "
		 "rights (ACL) of each mailbox." },
	{ "sharing.with", OPTION_CHOICE, AT(sharing.with), .choices = sharing_choices,
	  .preset = "everybody", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Limits whom users may share their mailboxes with. 'everybody': all accounts and "
		 "groups. 'domain': groups, and accounts in the user's own domain (the part of the "
		 "name after the @). 'nobody': sharing is off, and mailboxes that are already "
		 "shared are hidden. Accounts in sharing.accounts may share with all accounts "
		 "unless sharing is off." },
	{ "sharing.anyone", OPTION_CHOICE, AT(sharing.anyone), .choices = anyone_choices,
	  .preset = "public", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Which accounts may share mailboxes with `anyone`, which adds the mailboxes to "
		 "every user's folder list. 'public': only accounts in sharing.accounts. "
		 "'everybody': all accounts. Mailboxes that are already shared stay shared." },
	{ "sharing.mailboxes", OPTION_NUMBER, AT(sharing.mailboxes), .max = 1000000,
	  .preset = "1000", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Maximum number of mailboxes that an account may share, unless it is in "
		 "sharing.accounts. 0 means no limit." },
	{ "sharing.seen", OPTION_CHOICE, AT(sharing.seen), .choices = seen_choices, .preset = "own",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "How the \\Seen flag works in mailboxes that are shared from now on. 'own': each "
		 "user has a private \\Seen flag and unread count. 'common': a message that one "
		 "user has read is marked as read for all users. The owner of a mailbox can "
		 "override this setting (METADATA entry /shared/vendor/tidemark/seen)." },
	{ "history.days", OPTION_NUMBER, AT(history.days), .max = 3650, .preset = "30",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "How long the account history is kept (tidemark trace). The history records which "
		 "messages arrived or were copied, moved, flagged, deleted, discarded or rejected, "
		 "and by whom. An account keeps at most 6 MB of events, and loses the oldest "
		 "early. 0 turns the history off and removes existing events within an hour." },
	{ "history.subjects", OPTION_BOOL, AT(history.subjects), .preset = "true",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Whether the account history also records subjects. Without subjects, messages "
		 "can be found by Message-ID, sender, folder and time." },
	{ "accounts.folders", OPTION_STRINGS, AT(accounts.folders), .max = NEW_FOLDERS_MAX,
	  .has_blanks = true, .flaw = option_folder_flaw, .allowed = "a name without \"/\"",
	  .preset = "[]", .equal = EQUAL_VALUE,
	  .doc = "Mailboxes that a new account gets in addition to INBOX, such as Sent, Drafts, "
		 "Trash and Junk. Their special-use attributes are derived from their names, in "
		 "the common languages." },
	{ "accounts.names", OPTION_CHOICE, AT(accounts.names), .choices = name_styles,
	  .preset = "/", .equal = EQUAL_VALUE,
	  .doc = "How mailbox names appear to mail clients, so that accounts migrated from another "
		 "server keep their familiar names. \"/\": Lists/C. \".\": Lists.C. \"INBOX/\" and "
		 "\"INBOX.\": INBOX/Lists/C and INBOX.Lists.C. Can be overridden per account "
		 "(tidemark account names)." },
	{ "accounts.keep-trash", OPTION_DURATION, AT(accounts.keep_trash_ms), .is_retention = true,
	  .max = UINT64_C(36500) * 86400000, .preset = "0", .reloadable = true,
	  .equal = EQUAL_VALUE,
	  .doc = "How long messages stay in the Trash folder (special use \\Trash) before they are "
		 "expunged, for example 30d. 0 means forever, and so does a time under an hour. "
		 "The time is counted in whole days from the day on which the message entered the "
		 "folder. Users can set a different number of days for each of their folders "
		 "(METADATA entry /shared/vendor/tidemark/keep)." },
	{ "accounts.keep-junk", OPTION_DURATION, AT(accounts.keep_junk_ms), .is_retention = true,
	  .max = UINT64_C(36500) * 86400000, .preset = "0", .reloadable = true,
	  .equal = EQUAL_VALUE,
	  .doc = "How long messages stay in the spam folder (special use \\Junk), counted as for "
		 "Trash." },
	{ "accounts.keep-deleted", OPTION_DURATION, AT(accounts.keep_deleted_ms),
	  .is_retention = true, .max = UINT64_C(3650) * 86400000, .preset = "0", .reloadable = true,
	  .equal = EQUAL_VALUE,
	  .doc = "How long expunged messages stay in a recovery folder, for example 14d. Users can "
		 "read the messages there and move them back. The folder does not count toward the "
		 "quota. Once it has reached the size of the quota, it keeps only messages that "
		 "arrived before then. 0 turns the feature off: existing recovery folders receive "
		 "no more messages and are deleted after 30 days. A time under an hour keeps the "
		 "messages forever. Can be overridden per account (tidemark account "
		 "keep-deleted)." },
	{ "accounts.deleted-folder", OPTION_STRING, AT(accounts.deleted_folder), .max = 200,
	  .flaw = option_folder_flaw, .allowed = "a name without \"/\"", .preset = "Deleted mail",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "The name of newly created recovery folders for expunged messages. Existing "
		 "folders keep their names." },
	{ "quota.storage", OPTION_SIZE, AT(quota.bytes), .max = (uint64_t)1 << 60, .preset = "0",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Default quota: total size of the mail of an account that has no limit of its own "
		 "(tidemark account quota). 0 means no limit." },
	{ "quota.messages", OPTION_NUMBER, AT(quota.messages), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Default quota: number of messages of an account. 0 means no limit." },
	{ "quota.mailboxes", OPTION_NUMBER, AT(quota.mailboxes), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Default quota: number of mailboxes of an account. 0 means no limit." },
	{ "quota.uploads", OPTION_SIZE, AT(quota.upload_bytes), .max = (uint64_t)1 << 40,
	  .preset = "256M", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Total size of the JMAP uploads of one account. Beyond it, the account's oldest "
		 "uploads are deleted. At least four times limits.message-size is always "
		 "allowed." },
	{ "quota-warnings.percent", OPTION_STRINGS, AT(quota_warnings.percent),
	  .max = CONFIG_LIST_MAX, .flaw = option_percent_flaw, .allowed = "a number from 1 to 100",
	  .preset = "[]", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "An account receives a warning in its INBOX when its storage or its number of "
		 "messages reaches one of these percentages of its quota, for example [80, 95]." },
	{ "quota-warnings.from", OPTION_STRING, AT(quota_warnings.from), .max = 500,
	  .example = "Support <support@example.org>", .flaw = option_author_flaw,
	  .allowed = "ADDRESS or NAME <ADDRESS>", .reloadable = true,
	  .doc = "The From field of quota warnings. Defaults to postmaster at the account's "
		 "domain." },
	{ "quota-warnings.subject", OPTION_STRING, AT(quota_warnings.subject), .max = 500,
	  .example = "Your mailbox is {percent}% full", .flaw = option_warning_flaw,
	  .allowed = WARNING_ALLOWED, .reloadable = true,
	  .doc = "The subject of quota warnings. Defaults to an English text." },
	{ "quota-warnings.text", OPTION_STRING, AT(quota_warnings.text), .max = 8000,
	  .example = "The mailbox {account} uses {used} of {limit}.", .flaw = option_warning_flaw,
	  .allowed = WARNING_ALLOWED, .reloadable = true,
	  .doc = "The body of quota warnings, as plain text. For several lines, write `text: |` "
		 "and indent the lines below it. Defaults to an English text." },
};

const struct option_table accounts_options_table = { rows, sizeof(rows) / sizeof(rows[0]) };
