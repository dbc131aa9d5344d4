/* Whether other commits have changed what a statement has read (change.h). Thread: the statement's. */
#pragma once

#include "engine/catalog/lake/change.h"
#include "engine/catalog/lake/iceberg_choice.h"

struct lake_watch {
	bool is_target;
	struct lake_test test; /* of the last lake_files() */
	json_t *texts;         /* that it points to */
	json_t *excluded;      /* Its keys are the paths of lake_watch_exclude(). */
};
void lake_watch_remember(struct lake_watch *w, const struct lake_test *test);
void lake_watch_free(struct lake_watch *w); /* NULL is fine */

struct lake_validation {
	const struct lake_change *change;
	const json_t *marked; /* Its keys are the paths of the data files that lose rows. */
	bool serializable;
};
/* struct lake_commit's validate. */
int lake_validate(const void *validation, const struct lake_table *now);
