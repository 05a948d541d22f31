#include "storage/base/mem.h"

static void (*report_exhaustion)(void);

void mem_on_exhausted(void (*report)(void))
{
	report_exhaustion = report;
}

void mem_exhausted(void)
{
	if (report_exhaustion != NULL)
		report_exhaustion();
	abort();
}
