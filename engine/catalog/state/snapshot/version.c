/* The format version that a snapshot needs; docs/design/storage.md lists the versions. */
#include "engine/catalog/state/snapshot/version.h"

#include "engine/catalog/state/state.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/hidden.h"
#include "engine/common/rowset.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/volume.h"
#include "engine/common/types/defaults.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/common/types/decimal256.h"
#include "engine/catalog/state/partition/detached.h"
#include "lib/data/json.h"

static bool has_nested(const struct meta_table *t)
{
	for (size_t i = 0; i < t->n_columns; i++) {
		if (strchr(t->columns[i].type, '[') ||
		    strncmp(t->columns[i].type, "MAP(", 4) == 0 ||
		    strncmp(t->columns[i].type, "STRUCT(", 7) == 0)
			return true;
	}
	return false;
}

static bool has_expression(const struct meta_table *t)
{
	DATA_EACH(c, t->partitions ? json_object_get(t->partitions->by, "columns") : NULL)
		if (json_object_get(c, "expression"))
			return true;
	return t->columns[t->n_columns - 1].generated != NULL;
}

static bool has_tombstones(const struct meta_table *t)
{
	bool any = false;
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++)
			any |= t->tablets[i].rowsets[k].deletes;
	for (size_t i = 0; i < t->n_objects; i++)
		any |= t->objects[i].deletes;
	return any;
}

static bool has_segments(const struct meta_table *t)
{
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++)
			if (rpc_is_segment(t->tablets[i].rowsets[k].id))
				return true;
	return false;
}

bool meta_column_needs_12(const char *type, const char *default_text)
{
	return types_default_is_uuid(default_text) || types_has_decimal256(types_parse(type));
}

bool meta_properties_need_12(const json_t *properties)
{
	return json_object_get(properties, "partition_retention_condition") ||
	       json_object_get(properties, "roost.mv_definer");
}

bool meta_table_needs_12(const struct meta_table *t)
{
	bool needs = has_segments(t);
	needs |= !t->view && t->keys_type == META_KEYS_UNIQUE && has_tombstones(t);
	needs |= t->partitions && t->partitions->n > META_PARTITIONS_MAX_11;
	needs |= meta_is_hidden(t->name);
	for (size_t i = 0; i < t->n_columns; i++)
		needs |= meta_column_needs_12(t->columns[i].type, t->columns[i].default_text);
	needs |= meta_properties_need_12(t->properties);
	return needs;
}

static bool needs_12(const struct meta_state *s)
{
	bool needs = false;
	needs |= json_object_get(s->definitions, META_ORIGIN) != NULL;
	needs |= meta_txns_need_12(s);
	needs |= json_object_get(s->definitions, META_DROPPED_PARTITION) != NULL;
	needs |= data_get(s->definitions, META_OWNER "." META_OWNER ".is.branch") != NULL;
	needs |= json_object_get(s->definitions, META_VOLUME) ||
	         json_object_get(s->definitions, META_DB_VOLUME) ||
	         json_object_get(s->definitions, META_LOAD_JOB);
	for (size_t i = 0; i < s->tables.n; i++)
		needs |= meta_table_needs_12(s->tables.v[i]);
	return needs;
}

int meta_state_version(const struct meta_state *s)
{
	if (needs_12(s))
		return 12;
	int version = 1;
	bool workload = s->warehouses.n > 0;
	for (size_t i = 0; i < s->groups.n; i++)
		workload |= s->groups.v[i].stored;
	for (size_t i = 0; i < s->tables.n; i++)
		if (has_expression(s->tables.v[i]))
			return 11;
	if (json_object_size(s->definitions))
		return 9;
	if (meta_accounts_need_8(s))
		return 8;
	if (workload)
		return 7;
	if (map_count(s->accounts))
		version = 4;
	if (s->quorum)
		version = 5;
	for (size_t i = 0; i < s->tables.n; i++) {
		const struct meta_table *t = s->tables.v[i];
		if (t->discarded_ts)
			return 6;
		if (version < 3 && (t->schema || t->partitions || has_nested(t) ||
		                    (!t->view && t->keys_type != META_KEYS_DUPLICATE)))
			version = 3;
		else if (t->view && version < 2)
			version = 2;
	}
	return version;
}
