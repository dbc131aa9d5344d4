/* What the manifests of an Iceberg table know of one column in each data file. Thread: the table's. */
#ifndef ROOST_ENGINE_LAKE_SURVEY_H
#define ROOST_ENGINE_LAKE_SURVEY_H

#include "engine/catalog/lake/lake.h"

struct lake_extent {
	int64_t rows, nulls; /* `nulls` is -1 if it is not known. */
	/* The bounds of the non-NULL values. They need not occur in the file. */
	struct datum low, high;
	bool constant; /* An identity partition gives all rows the value `low`, or NULL. */
};

struct lake_survey {
	VEC(struct lake_extent) files;
	bool deletes; /* True if a delete file may apply to one of the files. */
	struct lake_choice *choice;
};

/* Lists the data files that may pass the test. With the column SIZE_MAX, only their rows are known. The caller releases ret, also on
 * failure; its texts live until then. */
int lake_survey(const struct lake_table *t, const struct lake_test *test, size_t column,
                struct lake_survey *ret);
void lake_survey_release(struct lake_survey *s);

#endif
