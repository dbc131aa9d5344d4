/* Validates table properties. */
#include "engine/catalog/meta/replicas.h"
#include "engine/cluster/nodes/location.h"
#include "engine/sql/jobs/partition_ttl.h"
#include "engine/sql/session/run.h"
#include "lib/data/json.h"

static int check_replication(const json_t *properties, struct err *err)
{
	const char *quorum = data_get_str(properties, "write_quorum");
	const char *location = cluster_location_of(properties);
	if (quorum && !meta_quorum_of(quorum, 1))
		return err_set(err, SQL_ERR(1064),
		               "Invalid write_quorum '%.64s': use MAJORITY, ONE or ALL", quorum);
	if (location && !cluster_selector_valid(location))
		return err_set(err, SQL_ERR(1064),
		               "Invalid location format: '%.200s'; use a list of '*', 'key:*' or "
		               "'key:value'",
		               location);
	return 0;
}

/* The properties of StarRocks that are accepted; most have no meaning here and only travel along. */
int sql_check_properties(const json_t *properties, struct err *err)
{
	static const char *const known[] = {
		"replication_num",
		"storage_volume",
		"storage_format",
		"storage_medium",
		"storage_cooldown_time",
		"storage_cooldown_ttl",
		"compression",
		"in_memory",
		"replicated_storage",
		"bucket_size",
		"datacache.enable",
		"datacache.partition_duration",
		"enable_async_write_back",
		"fast_schema_evolution",
		"light_schema_change",
		"write_quorum",
		"bloom_filter_columns",
		"mutable_bucket_num",
		"colocate_with",
		"enable_persistent_index",
		"persistent_index_type",
		"primary_index_cache_expire_sec",
		"storage_type",
		"labels.location",
		"file_bundling",
		"unique_constraints",
		"foreign_key_constraints",
		"flat_json.enable",
		"flat_json.null.factor",
		"flat_json.sparsity.factor",
		"flat_json.column.max",
		"compaction_strategy",
		"enable_load_profile",
		"enable_statistic_collect_on_first_load",
		"base_compaction_forbidden_time_ranges",
		"partition_ttl",
		"partition_retention_condition",
		"partition_live_number",
		"dynamic_partition.enable",
		"dynamic_partition.time_unit",
		"dynamic_partition.time_zone",
		"dynamic_partition.start",
		"dynamic_partition.end",
		"dynamic_partition.prefix",
		"dynamic_partition.buckets",
		"dynamic_partition.start_day_of_week",
		"dynamic_partition.start_day_of_month",
		"dynamic_partition.replication_num",
		"dynamic_partition.history_partition_num",
	};
	const char *name;
	json_t *value;
	json_object_foreach((json_t *)(uintptr_t)properties, name, value)
	{
		size_t i = 0;
		while (i < ARRAY_LEN(known) && strcmp(known[i], name) != 0)
			i++;
		if (i == ARRAY_LEN(known))
			return err_set(err, SQL_ERR(1064), "Unknown properties: {%s=%s}", name,
			               json_string_value(value));
	}
	return check_replication(properties, err) < 0 ? err->code
	                                              : sql_partition_check(properties, err);
}
