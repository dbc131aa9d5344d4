#include "engine/catalog/meta/upgrade.h"

#include "engine/catalog/meta/readers.h"
#include "engine/catalog/state/meta_priv.h"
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

int meta_upgrade_check(struct meta *m, enum meta_command command, const json_t *payload,
                       struct err *err)
{
	if (m->upgraded || !m->quorum)
		return 0;
	meta_rdlock(m);
	bool crosses = crosses_limit(m, command, payload);
	meta_rdunlock(m);
	if (!crosses || meta_all_upgraded(m))
		return 0;
	return err_set(err, SQL_ERR(1064),
	               "A table cannot grow beyond %d partitions, nor a write beyond %d files, "
	               "until every FE is upgraded and reachable; check SHOW FRONTENDS",
	               META_PARTITIONS_MAX_11, META_PIECES_MAX_11);
}
