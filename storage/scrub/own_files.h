/* own_files.h: the scrubber's care for the files `node`, `marks` and `boots`. Only the running
 * process can write them again from memory, so it checks them every minute. It then also
 * brings the minimum protocol in `node` up to date for the format of the tables.
 *
 * Thread: any. */
#ifndef STORAGE_SCRUB_OWN_FILES_H
#define STORAGE_SCRUB_OWN_FILES_H

struct scrubber;

/* From now on, `boots` must name this run. Call it when the run is registered, so that no repair
 * hides what the file said about earlier ones (D2). Accepts NULL. */
void scrub_watch_boots(struct scrubber *s);

#endif
