/* Rejects the commands that the release of format 11 would not understand, while the level allows that release. */
#include "engine/catalog/meta/upgrade.h"

#include "engine/catalog/state/level.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/snapshot/version.h"
#include "engine/catalog/state/volume.h"
#include "lib/data/json.h"

static bool may_cross_limit(const struct meta_table *t, size_t more)
{
	return t && t->partitions && t->partitions->n <= META_PARTITIONS_MAX_11 &&
	       t->partitions->n + more > META_PARTITIONS_MAX_11;
}

static bool load_crosses_limit(struct meta *m, const json_t *load)
{
	const struct meta_table *t = meta_table_by_id(m, data_get_int(load, "table", 0));
	const json_t *files =
		json_object_get(load, t && t->storage == META_LOCAL ? "rowsets" : "objects");
	if (json_array_size(files) > META_PIECES_MAX_11 ||
	    json_array_size(json_object_get(load, "gone")) > META_PIECES_MAX_11)
		return true;
	if (!may_cross_limit(t, json_array_size(files)) ||
	    meta_partitions_check(&(struct meta_state){ .command_version = META_STATE_VERSION }, t,
	                          files, &(struct err)ERR_INIT) < 0)
		return false;
	struct meta_partitions *after = meta_partitions_share(t->partitions);
	DATA_EACH(file, files)
		(void)meta_partition_holding(meta_partitions_own(&after),
		                             json_object_get(file, "partition"));
	bool crosses = after->n > META_PARTITIONS_MAX_11;
	meta_partitions_free(after);
	return crosses;
}

static bool crosses_limit(struct meta *m, enum meta_command command, const json_t *p)
{
	if (command == META_ADD_PARTITIONS)
		return may_cross_limit(meta_table(m, data_text(p, "db"), data_text(p, "name")),
		                       json_array_size(json_object_get(p, "partitions")));
	if (command == META_COMMIT_LOAD || command == META_REPLACE_ROWS)
		return load_crosses_limit(m, p);
	DATA_EACH(load, command == META_COMMIT_ALL ? json_object_get(p, "loads") : NULL)
		if (load_crosses_limit(m, load))
			return true;
	return json_array_size(data_get(p, "partitions.list")) > META_PARTITIONS_MAX_11;
}

static bool restores_12(const json_t *p)
{
	bool needs = false;
	DATA_EACH(stored, json_object_get(p, "tables")) {
		_cleanup_(meta_table_freep) struct meta_table *t = NULL;
		needs |=
			meta_stored_decode(stored, INT64_MAX / 2, &t, &(struct err)ERR_INIT) == 0 &&
			meta_table_needs_12(t);
	}
	return needs;
}

static bool alters_to_12(const json_t *p)
{
	bool needs = false;
	DATA_EACH(step, json_object_get(p, "steps"))
		needs |= meta_properties_need_12(json_object_get(step, "properties")) ||
		         (data_get_str(step, "column.type") &&
		          meta_column_needs_12(data_text(step, "column.type"),
		                               data_get_str(step, "column.default")));
	return needs;
}

static bool needs_12(enum meta_command command, const json_t *p)
{
	_cleanup_(meta_table_freep) struct meta_table *t = NULL;
	switch (command) {
	case META_RENAME_DATABASE:
	case META_RENAME_PARTITION:
	case META_RECOVER_PARTITION:
	case META_REPLACE_PARTITIONS:
	case META_REPLACE_TABLE:
	case META_RESTORE_CLUSTER:
		return true;
	case META_DEFINE:
		return data_is(p, "kind", META_VOLUME) || data_is(p, "kind", META_DB_VOLUME) ||
		       data_is(p, "kind", META_LOAD_JOB);
	case META_CREATE_TABLE:
		return meta_table_decode(p, &t, &(struct err)ERR_INIT) == 0 &&
		       meta_table_needs_12(t);
	case META_ALTER_TABLE:
		return alters_to_12(p);
	case META_RESTORE_TABLES:
		return restores_12(p);
	default:
		return false;
	}
}

int meta_upgrade_check(struct meta *m, enum meta_command command, const json_t *payload,
                       struct err *err)
{
	if (meta_level_reached(m, META_LEVEL_12))
		return 0;
	if (needs_12(command, payload))
		return err_set(
			err, SQL_ERR(1064),
			"This statement cannot run until the cluster has reached feature level "
			"12; see SHOW PROC '/feature_level'");
	meta_rdlock(m);
	bool crosses = crosses_limit(m, command, payload);
	meta_rdunlock(m);
	if (!crosses)
		return 0;
	return err_set(err, SQL_ERR(1064),
	               "A table cannot grow beyond %d partitions, nor a write beyond %d files, "
	               "until the cluster has reached feature level 12",
	               META_PARTITIONS_MAX_11, META_PIECES_MAX_11);
}
