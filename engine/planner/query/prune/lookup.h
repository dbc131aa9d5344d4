/* Chooses the small tables and subqueries that can prune a scan, and builds the query that reads them.
 *
 * That query runs before the statement, which reads the same relations again. So they must give the same rows both times.
 * Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/evaluate.h"

struct plan_lookup {
	struct plan_pruner *pruner;
	const struct plan_scan *scan;
	const struct plan_reading *reading;
	int64_t scan_rows;
	/* True if a link must read a table with a DATE column, such as a calendar. */
	bool needs_dates;
	VEC(const struct plan_condition *) links; /* The lookup's conditions that read the scan. */
	VEC(const json_t *) partners;
};
void plan_lookup_clear(struct plan_lookup *l);

/* Returns true if the condition reads the scan together with another relation or a subquery. */
bool plan_is_link(const struct plan_condition *c, const struct plan_scan *s);
/* Adds the link and returns true if its other inputs are small, repeatable and likely to select few rows. */
bool plan_lookup_add(struct plan_lookup *l, const struct plan_condition *link);

struct plan_question {
	json_t *value;      /* The integer expression whose values are wanted. */
	json_t *from;       /* A table reference that is joined to the partners, or NULL. */
	int64_t rows;       /* The number of rows in `from`. */
	json_t *conditions; /* An array of the conditions that the rows must meet. */
	size_t most_runs;
};
/* Finds the question's values for the rows that meet its conditions and the partners'. Returns false if the values are not known. It
 * borrows from the question. A lookup without links only evaluates the conditions. */
bool plan_lookup_ask(struct plan_lookup *l, const struct plan_question *question, plan_runs *ret);
