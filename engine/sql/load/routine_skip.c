/* RESUME ROUTINE LOAD … SKIP MESSAGE: continues after the bad message that paused a job, and records it in is.skipped. */
#include "engine/catalog/state/level.h"
#include "engine/sql/load/routine.h"
#include "lib/data/json.h"

enum { SKIPPED_BYTES_MAX = 1024 * 1024 };

bool sql_routine_is_sought(const json_t *is, const json_t *progress, const char *partition)
{
	return data_get_int(json_object_get(json_object_get(is, "seeks"), partition), "0", 0) >
	       data_get_int(progress, "epoch", 0);
}

json_t *sql_routine_bad_message(const json_t *is, const json_t *progress)
{
	json_t *bad = json_object_get(progress, "bad");
	autofree char *id = xasprintf("%lld", (long long)data_get_int(bad, "partition", -1));
	const json_t *next = json_object_get(json_object_get(progress, "offsets"), id);
	return json_equal(next, json_object_get(bad, "offset")) &&
	                       !sql_routine_is_sought(is, progress, id)
	               ? bad
	               : NULL;
}

int sql_routine_skip(const struct sql_job *j, json_t *fields, struct err *err)
{
	_cleanup_json_ json_t *progress = sql_routine_progress(j->meta, j->definition);
	json_t *bad = sql_routine_bad_message(j->is, progress);
	if (!meta_level_reached(j->meta, META_LEVEL_21))
		return err_set(err, SQL_ERR(1064),
		               "Cannot skip a message until the cluster has reached feature level "
		               "21; see SHOW PROC '/feature_level'");
	if (!bad || !data_is(j->is, "state", "PAUSED"))
		return err_set(err, SQL_ERR(1064),
		               "The routine load '%s' is not paused before a bad message",
		               data_text(j->is, "name"));
	json_t *skipped = json_array();
	json_array_extend(skipped, json_object_get(j->is, "skipped"));
	json_array_append(skipped, bad);
	json_object_set_new(fields, "skipped", skipped);
	if (json_dumpb(skipped, NULL, 0, JSON_COMPACT) > SKIPPED_BYTES_MAX)
		return err_set(err, SQL_ERR(1064),
		               "The routine load '%s' cannot keep more than 1 MiB of skipped "
		               "messages; set kafka_offsets with ALTER ROUTINE LOAD, or create "
		               "another job",
		               data_text(j->is, "name"));
	autofree char *id = xasprintf("%lld", (long long)data_get_int(bad, "partition", 0));
	return json_object_set_new(fields, "seeks",
	                           json_pack("{s:[O, I]}", id, json_object_get(fields, "epoch"),
	                                     (json_int_t)data_get_int(bad, "offset", 0) + 1));
}
