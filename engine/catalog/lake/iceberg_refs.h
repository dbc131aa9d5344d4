/* Tags and rollbacks of an Iceberg table. Each is one commit that moves a reference, and writes no snapshot.
 *
 * Thread: the statement's. Errors: lake.h's; -EINPROGRESS: it is not known whether the change was committed. */
#pragma once

#include "engine/catalog/lake/lake.h"

struct lake_tag {
	const char *name;
	int64_t snapshot; /* 0 means the snapshot that is open. */
	/* The retention counts from the snapshot's time. With 0, the table's properties apply. */
	int64_t retain_ms;
	bool replace, if_not_exists;
};
int lake_create_tag(struct lake_table *t, const struct lake_tag *tag);
int lake_drop_tag(struct lake_table *t, const char *name, bool if_exists);

/* Makes the snapshot that `to` reads the current one. With `only_back`, it must be an ancestor of the current snapshot, or have a tag. */
int lake_roll_back(struct lake_table *t, const struct lake_name *to, bool only_back);
