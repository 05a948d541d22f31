#include "server/autoconfig/xml_text.h"

#include <glib.h>
#include <stdarg.h>

void xml_printf(struct buf *out, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	char *xml = g_markup_vprintf_escaped(format, arguments);

	va_end(arguments);
	buf_puts(out, xml);
	g_free(xml);
}
