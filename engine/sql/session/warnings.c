#include "engine/sql/session/warnings.h"

#include <stdarg.h>

#include "engine/sql/session/session_priv.h"
#include "engine/common/segment/compression.h"
#include "lib/data/json.h"

void sql_warn(struct sql_session *s, int code, const char *format, ...)
{
	char text[ERR_MSG_MAX];
	va_list ap;
	va_start(ap, format);
	(void)vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	s->warnings = s->warnings ? s->warnings : json_array();
	if (json_array_size(s->warnings) < SQL_WARNINGS_MAX)
		json_array_append_new(s->warnings, json_pack("{s:i, s:o}", "code", code, "message",
		                                             data_json_string(text, "?")));
	if (s->client && s->client->warnings < UINT16_MAX)
		s->client->warnings++;
}

void sql_warn_constants(struct sql_session *s, const json_t *messages)
{
	DATA_EACH(message, messages) {
		bool given = false;
		DATA_EACH(w, s->warnings)
			given |= json_equal(json_object_get(w, "message"), message);
		if (!given)
			sql_warn(s, 1292, "%s", json_string_value(message));
	}
}

void sql_retract_warnings(struct sql_session *s, const json_t *messages)
{
	DATA_EACH(message, messages) {
		for (size_t i = json_array_size(s->warnings); i > 0; i--) {
			if (!json_equal(
				    json_object_get(json_array_get(s->warnings, i - 1), "message"),
				    message))
				continue;
			json_array_remove(s->warnings, i - 1);
			if (s->client && s->client->warnings)
				s->client->warnings--;
		}
	}
}

void sql_warn_ignored(struct sql_session *s, const char *what, const char *name)
{
	sql_warn(s, 1618, "%s%s%.100s%s is accepted and ignored", what, name ? " '" : "",
	         name ? name : "", name ? "'" : "");
}

bool sql_is_tuning_property(const char *name)
{
	static const char *const results[] = { "session.time_zone",
		                               "session.sql_mode",
		                               "session.sql_dialect",
		                               "session.group_concat_max_len",
		                               "session.sql_select_limit",
		                               "session.enable_insert_strict",
		                               "session.insert_max_filter_ratio" };
	for (size_t i = 0; i < ARRAY_LEN(results); i++)
		if (strcasecmp(name, results[i]) == 0)
			return false;
	return str_starts(str_of(name), "session.");
}

static void warn_unknown_group(struct sql_session *s, const char *name)
{
	if (!*name)
		return;
	meta_rdlock(s->server->meta);
	const bool exists = meta_group(s->server->meta, name, &(struct meta_group){ 0 });
	meta_rdunlock(s->server->meta);
	if (!exists)
		sql_warn(s, 1618,
		         "Resource group '%.100s' does not exist; until it does, the view is "
		         "refreshed in " META_MV_GROUP,
		         name);
}

void sql_warn_properties(struct sql_session *s, const json_t *properties)
{
	static const char *const ignored[] = {
		"storage_format",
		"storage_medium",
		"storage_cooldown_time",
		"storage_cooldown_ttl",
		"in_memory",
		"replicated_storage",
		"bucket_size",
		"datacache.partition_duration",
		"enable_async_write_back",
		"fast_schema_evolution",
		"light_schema_change",
		"mutable_bucket_num",
		"enable_persistent_index",
		"persistent_index_type",
		"primary_index_cache_expire_sec",
		"storage_type",
		"file_bundling",
		"unique_constraints",
		"foreign_key_constraints",
		"flat_json.enable",
		"flat_json.null.factor",
		"flat_json.sparsity.factor",
		"flat_json.column.max",
		"compaction_strategy",
		"base_compaction_forbidden_time_ranges",
		"dynamic_partition.buckets",
		"dynamic_partition.replication_num",
		"partition_refresh_number",
		"enable_load_profile",
		"enable_statistic_collect_on_first_load",
		"partition_refresh_strategy",
		"excluded_refresh_tables",
		"force_external_table_query_rewrite",
		"mv_sort_keys",
	};
	for (size_t i = 0; i < ARRAY_LEN(ignored); i++)
		if (json_object_get(properties, ignored[i]))
			sql_warn_ignored(s, "Property", ignored[i]);
	_cleanup_json_ json_t *names = data_keys((json_t *)(uintptr_t)properties);
	DATA_EACH(name, names)
		if (sql_is_tuning_property(json_string_value(name)))
			sql_warn_ignored(s, "Property", json_string_value(name));
	const char *codec = data_get_str(properties, "compression");
	if (codec && segment_compression_of(codec) == SEGMENT_COMPRESSION_AUTO)
		sql_warn_ignored(s, "Compression", codec);
	warn_unknown_group(s, data_text(properties, "resource_group"));
}
