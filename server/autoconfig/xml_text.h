/* xml_text.h: writes XML. Private to server/autoconfig. Pure; thread: any. */
#ifndef SERVER_AUTOCONFIG_XML_TEXT_H
#define SERVER_AUTOCONFIG_XML_TEXT_H

#include "storage/base/buf.h"

#define XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
#define XML_MEDIA_TYPE  "text/xml; charset=utf-8"

/* Works like buf_printf(), but escapes the arguments, which must be valid UTF-8. */
void xml_printf(struct buf *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
