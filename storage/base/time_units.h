/* time_units.h: units of time that several modules calculate with. */
#ifndef STORAGE_BASE_TIME_UNITS_H
#define STORAGE_BASE_TIME_UNITS_H

enum { HOUR_SECONDS = 60 * 60 };
enum { DAY_SECONDS = 24 * 60 * 60, DAY_MILLISECONDS = DAY_SECONDS * 1000 };

#endif
