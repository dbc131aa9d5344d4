/* Reads a live cluster for shadow mode. It sends only SHOW statements and GET requests.
 *
 * Thread: the program's only one, because it waits for SIGINT and SIGTERM. */
#ifndef ROOST_SCALER_EVALUATE_WATCH_H
#define ROOST_SCALER_EVALUATE_WATCH_H

#include "scaler/evaluate/report.h"

struct evaluate_watch {
	const char *config; /* The path of a scaler's --config file with one pool. */
	int64_t for_ms;     /* The duration of the watch, or 0 to run until a signal. */
	/* True if the settings specify the time zone. Otherwise the forecast's zone is used. */
	bool has_zone;
	struct evaluate_files files;
};

/* Saves the report every ten minutes, and returns with the final figures in `c`, which has only its settings before. */
int evaluate_watch(const struct evaluate_watch *w, struct evaluate_comparison *c, struct err *err);

#endif
