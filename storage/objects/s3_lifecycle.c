/* s3_lifecycle.c: finds the lifecycle rules that endanger packs. An AWS rule has a Status, a Filter
 * and actions. A rule of Google Cloud Storage has an Action and a Condition, and no name. */
#include "storage/base/err.h"
#include "storage/base/printable.h"
#include "storage/objects/s3_xml.h"

#include <glib.h>
#include <string.h>

/* A list of alternatives, which restricts a rule unless it is empty. */
struct name_filter {
	bool exists, matches;
};

struct lifecycle_parser {
	const char *prefix;
	struct buf *lines;
	unsigned rule_count;
	struct store_rules worst;
	struct lifecycle_rule {
		char id[64];
		bool is_enabled, expires, archives;
		bool spares_packs; /* it has a condition that no current pack meets */
		struct name_filter prefixes, suffixes;
	} rule;
};

static void add_prefix(struct lifecycle_parser *p, const char *text)
{
	p->rule.prefixes.exists = true;
	p->rule.prefixes.matches |=
		g_str_has_prefix(p->prefix, text) || g_str_has_prefix(text, p->prefix);
}

static void read_aws_element(struct lifecycle_parser *p, const char *path, const char *text)
{
	static const char *const readable_classes[] = { "STANDARD_IA", "ONEZONE_IA", "GLACIER_IR",
							"INTELLIGENT_TIERING", NULL };
	static const char *const prefixes[] = { "/Prefix", "/Filter/Prefix", "/Filter/And/Prefix",
						NULL };
	static const char *const tags[] = { "/Filter/Tag/Key", "/Filter/And/Tag/Key", NULL };
	static const char *const expirations[] = { "/Expiration/Days", "/Expiration/Date", NULL };
	struct lifecycle_rule *r = &p->rule;

	if (strcmp(path, "/ID") == 0)
		g_strlcpy(r->id, text, sizeof(r->id));
	if (g_strv_contains(prefixes, path))
		add_prefix(p, text);
	r->is_enabled |= strcmp(path, "/Status") == 0 && strstr(text, "Enabled") != NULL;
	r->spares_packs |= g_strv_contains(tags, path) && text[0] != '\0'; /* packs have no tags */
	r->expires |= g_strv_contains(expirations, path) && text[0] != '\0';
	r->archives |= strcmp(path, "/Transition/StorageClass") == 0 &&
		       !g_strv_contains(readable_classes, text);
}

/* All of Google's storage classes are readable without a restore. */
static void read_google_element(struct lifecycle_parser *p, const char *path, const char *text)
{
	static const char *const never_met[] = { "/Condition/DaysSinceNoncurrentTime",
						 "/Condition/NoncurrentTimeBefore",
						 "/Condition/DaysSinceCustomTime",
						 "/Condition/CustomTimeBefore", NULL };
	struct lifecycle_rule *r = &p->rule;
	char *value = g_strstrip(g_strdup(text));

	if (strcmp(path, "/Action/Delete") == 0)
		r->is_enabled = r->expires = true;
	r->spares_packs |= g_strv_contains(never_met, path) && value[0] != '\0';
	r->spares_packs |=
		strcmp(path, "/Condition/IsLive") == 0 && g_ascii_strcasecmp(value, "false") == 0;
	r->spares_packs |= strcmp(path, "/Condition/NumberOfNewerVersions") == 0 &&
			   g_ascii_strtoull(value, NULL, 10) > 0;
	/* The values are in the element itself, or in its children. */
	if (g_str_has_prefix(path, "/Condition/MatchesPrefix") && value[0] != '\0')
		add_prefix(p, value);
	if (g_str_has_prefix(path, "/Condition/MatchesSuffix") && value[0] != '\0') {
		r->suffixes.exists = true;
		r->suffixes.matches |= value[strspn(value, "0123456789abcdef")] == '\0';
	}
	g_free(value);
}

static void end_rule(struct lifecycle_parser *p)
{
	const struct lifecycle_rule *r = &p->rule;

	p->rule_count++;
	if (!r->is_enabled || !(r->expires || r->archives) || r->spares_packs ||
	    r->prefixes.exists != r->prefixes.matches || r->suffixes.exists != r->suffixes.matches)
		return;
	enum rules_verdict verdict = r->expires ? RULES_DELETE : RULES_ARCHIVE;
	char *id = printable_text(r->id, false);
	char *name = id[0] != '\0' ? g_strdup_printf("the lifecycle rule \"%s\"", id)
				   : g_strdup_printf("lifecycle rule number %u", p->rule_count);
	char *line = g_strdup_printf("%s %s; remove it, or limit it to noncurrent versions", name,
				     r->expires ? "deletes packs, which destroys mail"
						: "archives packs, which may make mail unreadable");

	buf_printf(p->lines, "%s\n", line);
	if (verdict > p->worst.verdict) {
		p->worst.verdict = verdict;
		g_strlcpy(p->worst.text, line, sizeof(p->worst.text));
	}
	g_free(line);
	g_free(name);
	g_free(id);
}

static void on_lifecycle_element(void *data, const char *path, const char *text)
{
	struct lifecycle_parser *p = data;

	if (strcmp(path, "/Rule") == 0) {
		end_rule(p);
		p->rule = (struct lifecycle_rule){ 0 };
	} else if (g_str_has_prefix(path, "/Rule/")) {
		read_aws_element(p, path + strlen("/Rule"), text);
		read_google_element(p, path + strlen("/Rule"), text);
	}
}

int s3_parse_lifecycle(struct span xml, const char *prefix, struct buf *rules,
		       struct store_rules *ret)
{
	struct lifecycle_parser p = { .prefix = prefix, .lines = rules };

	if (!s3_walk_xml(xml, "LifecycleConfiguration", on_lifecycle_element, &p))
		return ERR_BAD_INPUT;
	*ret = p.worst;
	return OK;
}
