/* Which parts of a mail are its text, and which are files. A structure is written as in
 * "mixed(pA jB!)": a part is a letter for its type and a capital as its name, with marks behind. */
#include "tests/unit/mail_util.h"

#include "storage/mail/body_lists.h"

#include <ctype.h>

static const char *type_of(char letter)
{
	switch (letter) {
	case 'p': return "text/plain";
	case 'h': return "text/html";
	case 'j': return "image/jpeg";
	case 'm': return "message/rfc822";
	case 's': return "application/pgp-signature";
	default: return "application/pdf";
	}
}

/* "!": attachment, ".": inline, "#": a file's name, "@": a Content-ID. */
static void put_marks(struct buf *b, const char **at)
{
	for (; **at != '\0' && strchr("!.#@", **at) != NULL; (*at)++) {
		if (**at == '#')
			buf_puts(b, "Content-Disposition: inline; filename*0=a; filename*1=b\r\n");
		else if (**at == '@')
			buf_puts(b, "Content-ID: <a@b>\r\n");
		else
			buf_printf(b, "Content-Disposition: %s\r\n",
				   **at == '!' ? "attachment" : "inline");
	}
}

static void put_part(struct buf *b, const char **at, unsigned level);

static void put_children(struct buf *b, const char **at, unsigned level)
{
	for ((*at)++; **at != ')'; *at += **at == ' ') {
		buf_printf(b, "\r\n--%u\r\n", level);
		put_part(b, at, level + 1);
	}
	(*at)++;
	buf_printf(b, "\r\n--%u--\r\n", level);
}

static void put_part(struct buf *b, const char **at, unsigned level)
{
	const char *type = *at;

	if (isupper((unsigned char)type[1])) {
		*at += 2;
		buf_printf(b, "Content-Type: %s\r\nContent-Description: %c\r\n", type_of(type[0]),
			   type[1]);
		put_marks(b, at);
		buf_puts(b, "\r\ntext\r\n");
		return;
	}
	*at = strchr(type, '(');
	buf_printf(b, "Content-Type: multipart/%.*s; boundary=%u\r\n\r\n", (int)(*at - type), type,
		   level);
	put_children(b, at, level);
}

struct listed {
	char text[32], html[32], files[32];
	bool has_file;
};

static void put_names(const struct body_list *l, char out[static 32])
{
	size_t n = 0;

	for (size_t i = 0; i < l->count && n < 31; i++)
		out[n++] = l->at[i]->description.at[0];
	out[n] = '\0';
}

static struct listed lists_of(const char *structure)
{
	struct buf mail = { 0 };
	struct body_lists l;
	struct listed ret;
	struct arena a;

	arena_init(&a);
	put_part(&mail, &structure, 0);
	const struct shape *s = mime_scan_whole(&a, buf_span(&mail));
	body_lists_make(s, &a, &l);
	put_names(&l.text, ret.text);
	put_names(&l.html, ret.html);
	put_names(&l.files, ret.files);
	ret.has_file = shape_has_file(s, &a);
	arena_free(&a);
	buf_free(&mail);
	return ret;
}

static void check_lists(const char *structure, const char *text, const char *html,
			const char *files)
{
	struct listed l = lists_of(structure);

	ck_assert_str_eq(l.text, text);
	ck_assert_str_eq(l.html, html);
	ck_assert_str_eq(l.files, files);
}

/* RFC 8621, 4.1.4. */
START_TEST(the_example_of_the_rfc)
{
	check_lists(
		"mixed(pA. mixed(alternative(mixed(pB. jC. pD.) related(hE jF)) jG! xH mJ) pK.)",
		"ABCDK", "AEK", "CFGHJ");
}
END_TEST

START_TEST(a_single_part_is_both)
{
	check_lists("pA", "A", "A", "");
	check_lists("hA", "A", "A", "");
	check_lists("xA", "", "", "A");
	ck_assert(lists_of("xA").has_file);
	ck_assert(!lists_of("pA").has_file);
}
END_TEST

START_TEST(the_only_form_stands_for_both)
{
	check_lists("alternative(hA)", "A", "A", "");
	check_lists("alternative(pA xB)", "A", "A", "B");
}
END_TEST

/* Nested forms, of which one has been chosen already: nothing is lost, nothing is there twice. */
START_TEST(what_is_in_no_list_is_a_file)
{
	check_lists("alternative(mixed(pA alternative(pB hC)) hD)", "AB", "D", "C");
}
END_TEST

START_TEST(text_with_a_name_is_a_file_unless_it_comes_first)
{
	check_lists("mixed(pA# pB# pC)", "AC", "AC", "B");
}
END_TEST

/* A list of mails shows no clip for what people see or can't use. */
START_TEST(images_of_a_page_and_signatures_are_no_files)
{
	check_lists("related(hA jB@)", "A", "A", "B");
	ck_assert(!lists_of("related(hA jB@)").has_file);
	check_lists("signed(pA sB)", "A", "A", "B");
	ck_assert(!lists_of("signed(pA sB)").has_file);
	ck_assert(!lists_of("related(hA jB@#)").has_file);
	ck_assert(!lists_of("mixed(pA jB#)").has_file); /* shown in the body */
	ck_assert(!lists_of("mixed(pA pB.)").has_file);
	ck_assert(lists_of("mixed(pA xB.)").has_file);
	ck_assert(lists_of("mixed(pA xB#)").has_file);
	ck_assert(lists_of("mixed(pA pB#)").has_file);
	ck_assert(lists_of("mixed(pA mB.)").has_file);
	ck_assert(lists_of("alternative(pA related(hB xC@#))").has_file);
	ck_assert(lists_of("alternative(pA mixed(hB jC# hD))").has_file);
	ck_assert(lists_of("related(hA jB@!)").has_file);
}
END_TEST

START_TEST(a_multipart_without_parts_has_nothing)
{
	check_lists("mixed()", "", "", "");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("body_lists");
	TCase *t = tcase_create("body_lists");

	tcase_add_test(t, the_example_of_the_rfc);
	tcase_add_test(t, a_single_part_is_both);
	tcase_add_test(t, the_only_form_stands_for_both);
	tcase_add_test(t, what_is_in_no_list_is_a_file);
	tcase_add_test(t, text_with_a_name_is_a_file_unless_it_comes_first);
	tcase_add_test(t, images_of_a_page_and_signatures_are_no_files);
	tcase_add_test(t, a_multipart_without_parts_has_nothing);
	suite_add_tcase(s, t);
	return mail_run(s);
}
