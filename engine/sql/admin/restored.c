#include "engine/sql/admin/restored.h"

#include "engine/catalog/meta/upgrade.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/catalog/state/volume.h"
#include "engine/cluster/backup/points.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/data/json.h"

/* RFC 3339. The zone is required, because a wrong guess would restore another hour. */
static bool parse_time(const char *text, int64_t *ret)
{
	size_t len = strlen(text), zone = len - strlen("+00:00");
	int64_t offset = 0;
	if (str_caseeqs(str_of(text), "latest")) {
		*ret = BACKUP_LATEST;
		return true;
	}
	if (zone > len || (text[zone] != '+' && text[zone] != '-'))
		return clock_from_rfc3339(text, ret) == 0;
	autofree char *local = xasprintf("%.*sZ", (int)zone, text),
		      *shift = xasprintf("1970-01-01T%s:00Z", text + zone + 1);
	if (clock_from_rfc3339(local, ret) < 0 || clock_from_rfc3339(shift, &offset) < 0)
		return false;
	*ret += text[zone] == '+' ? -offset : offset;
	return true;
}

int sql_restored_read(const struct backup_job *job, const struct sql_statement *st, json_t **ret,
                      struct err *err)
{
	_cleanup_json_ json_t *ancestors = meta_definitions(job->meta, META_ANCESTOR);
	const json_t *parent = json_array_get(ancestors, json_array_size(ancestors) - 1);
	const char *source = data_get_str(st->payload, "source");
	int64_t time = 0;
	if (!parse_time(st->name, &time))
		return err_set(err, SQL_ERR(1064),
		               "Invalid time '%.60s': use 'latest', or a time with its zone such "
		               "as '2026-03-01T14:30:00Z'",
		               st->name);
	/* A repeated restore means the same point, although 'latest' has moved on. */
	if (data_get(st->steps, "cluster") && data_is(parent, "is.as_of", st->name) &&
	    (!source || data_is(parent, "name", source))) {
		source = data_text(parent, "name");
		time = time == BACKUP_LATEST ? data_get_int(parent, "is.until", time) : time;
	}
	return backup_read_as_of(job, time, source, ret, err);
}

int sql_restored_check(struct meta *m, const json_t *snapshot, struct err *err)
{
	if (meta_check_unused(m, err) < 0)
		return err->code;
	DATA_EACH(entry, data_get(snapshot, "catalog")) {
		if (!data_is(entry, "k", "definition") || data_is(entry, "kind", META_VOLUME) ||
		    data_is(entry, "kind", META_ANCESTOR) || meta_controls_logins(entry))
			continue;
		const char *kind = data_text(entry, "kind"), *key = data_text(entry, "name"),
			   *name = data_get_str(entry, "is.name");
		_cleanup_json_ json_t *own = meta_definition(m, kind, str_of(key));
		if (own)
			return err_set(
				err, SQL_ERR(1064),
				"Cannot restore the %s '%.200s', because this cluster has one "
				"of that name; drop it and restore again",
				kind, name ? name : key);
	}
	return 0;
}

/* A restore replaces all variables, but the hold is this cluster's: without it the feature level would rise for good.
 * The command is edited, so that every release applies it alike. */
static void keep_level_hold(struct meta *m, json_t *catalog)
{
	static const char name[] = "roost.config." META_LEVEL_HOLD;
	for (size_t i = json_array_size(catalog); i-- > 0;)
		if (data_is(json_array_get(catalog, i), "k", "variable") &&
		    data_is(json_array_get(catalog, i), "name", name))
			(void)json_array_remove(catalog, i);
	meta_rdlock(m);
	const char *hold = meta_variable(m, name);
	if (hold)
		json_array_append_new(catalog, json_pack("{s:s, s:s, s:s}", "k", "variable", "name",
		                                         name, "value", hold));
	meta_rdunlock(m);
}

static bool has_committed(const json_t *catalog, const json_t *job)
{
	DATA_EACH(entry, catalog)
		if (data_is(entry, "k", "load") && data_is(entry, "state", "FINISHED") &&
		    data_is(entry, "label", data_text(job, "name")) &&
		    json_equal(data_get(entry, "table"), data_get(job, "table_id")))
			return true;
	return false;
}

/* The restored cluster must keep the chosen state, and must not write where the original still does. */
static void pause_job(const json_t *catalog, json_t *job)
{
	static const char reason[] = "The cluster was restored from a backup";
	bool pipe = data_is(job, "type", "pipe"), routine = data_is(job, "type", "routine load");
	json_int_t now = clock_real_ms();
	if (data_get(job, "ended") || data_is(job, "state", "PAUSED") ||
	    (pipe && !data_is(job, "state", "RUNNING")))
		return;
	if (pipe || routine)
		json_object_update_new(job, json_pack("{s:s, s:s, s:I}", "state",
		                                      pipe ? "SUSPEND" : "PAUSED", "reason", reason,
		                                      "paused", now));
	else if (data_is(job, "type", "export") || !has_committed(catalog, job))
		json_object_update_new(job, json_pack("{s:s, s:s, s:I}", "state", "CANCELLED",
		                                      "reason", reason, "ended", now));
}

static void add_ancestor(const json_t *snapshot, json_t *catalog)
{
	json_t *state = json_array_get(catalog, 0);
	json_int_t id = data_get_int(state, "next_id", 0);
	json_object_set_new(state, "next_id", json_integer(id + 1));
	json_array_append_new(
		catalog,
		json_pack("{s:s, s:s, s:s, s:I, s:b, s:{s:I, s:s, s:O*}}", "k", "definition",
	                  "kind", META_ANCESTOR, "name", backup_source_of(snapshot), "id", id,
	                  "if_not_exists", true, "is", "ts", (json_int_t)clock_real_ms(), "as_of",
	                  data_text(snapshot, "name"), "until", data_get(snapshot, "until")));
}

void sql_restored_prepare(struct meta *m, json_t *snapshot)
{
	json_t *catalog = data_get(snapshot, "catalog");
	keep_level_hold(m, catalog);
	DATA_EACH(entry, catalog) {
		if (data_is(entry, "kind", META_LOAD_JOB))
			pause_job(catalog, data_get(entry, "is"));
		else if (data_is(entry, "kind", META_TASK) &&
		         (data_get(entry, "is.schedule") || !data_get_int(entry, "is.ended", 0)))
			(void)data_set(entry, "is.suspended", json_true());
	}
	add_ancestor(snapshot, catalog);
}
