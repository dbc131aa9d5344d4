/* The units of a view, against its tables as they are. */
#include "engine/planner/rewrite/block.h"
#include "engine/planner/rewrite/legacy_ids.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/exact.h"
#include "engine/common/exec/delete_lists.h"

struct word {
	char text[24];
};

static struct word word_of(uint64_t id)
{
	struct word w;
	(void)snprintf(w.text, sizeof(w.text), "%llx", (unsigned long long)id);
	return w;
}

/* Returns why that form of the view's query cannot be computed from a part of its rows, or NULL. */
static const char *check_form(const struct rewrite_view *v, json_t *node)
{
	_cleanup_json_ json_t *scans = json_object();
	bool cuts = json_is_object(data_get(node, "having")) || data_get(node, "group_sets.1");
	DATA_EACH(m, data_get(node, "modifiers"))
		cuts |= !data_is(m, "type", "ORDER_MODIFIER");
	rewrite_scans(v->def, data_get(node, "from_table"), true, scans);
	if (v->unsteady)
		return "its rows do not depend on its tables alone";
	if (cuts || rewrite_holds(node) & REWRITE_NESTED)
		return "it has HAVING, DISTINCT, LIMIT, grouping sets, a window or a subquery";
	if (!v->def->n_scans || json_object_size(scans) != v->def->n_scans)
		return "it is not an inner or left join of tables";
	return NULL;
}

static const char *check_matching(const struct rewrite_view *v)
{
	json_t *node = v->folded ? v->folded : v->def->node;
	const char *why = check_form(v, node);
	/* A query's CTE may have the same name, and other rows. */
	return why || !data_get(node, "cte_map.map.0") ? why : "it has a CTE that cannot be merged";
}

static void find_fact(struct rewrite_view *v)
{
	_cleanup_json_ json_t *scans = json_object();
	if (check_form(v, v->def->node))
		return;
	rewrite_scans(v->def, data_get(v->def->node, "from_table"), true, scans);
	for (struct plan_scan *s = v->def->scans; s < v->def->scans + v->def->n_scans; s++) {
		size_t times = 0;
		for (size_t i = 0; i < v->def->n_scans; i++)
			times += v->def->scans[i].table->id == s->table->id;
		if (times == 1 && json_is_true(json_object_get(scans, s->name)) &&
		    (!v->fact || s->table->rows > v->fact->table->rows))
			v->fact = s;
	}
}

/* Views store the digest, so a hint that only affects speed must not make them stale after an upgrade. */
static json_t *without_hints(json_t *node, int level)
{
	json_t *copy = json_object_get(node, PLAN_SUMMED_PLACES) ? json_copy(node) : NULL;
	(void)level;
	(void)json_object_del(copy, PLAN_SUMMED_PLACES);
	return copy;
}

/* Removes the UUID that follows the catalog in `owner` (external/lake.c), and returns the table's schema hash without it. */
static int64_t take_uuid(struct rewrite_view *v, json_t *lake, int64_t schema)
{
	const char *owner = data_text(lake, "owner"), *space = strchr(owner, ' ');
	if (!space || !space[1])
		return schema;
	v->uuids = (json_int_t)cache_range((uint64_t)v->uuids, space + 1);
	json_object_set_new(lake, "owner", json_stringn(owner, (size_t)(space + 1 - owner)));
	autofree char *text = data_json_text(lake);
	return (int64_t)(str_hash(str_of(text), 0) >> 1);
}

static bool shares_deletes(const struct plan_table *t)
{
	return json_object_get(t->lake, EXEC_DELETE_LISTS);
}

static bool reads_shared_deletes(const struct rewrite_view *v)
{
	for (size_t i = 0; i < v->def->n_scans; i++)
		if (shares_deletes(v->def->scans[i].table))
			return true;
	return false;
}

static uint64_t legacy_rows_id(const struct plan_table *t)
{
	_cleanup_(rewrite_legacy_clear) struct rewrite_legacy l = { .table = t };
	return shares_deletes(t) ? rewrite_legacy_id(&l, 0, t->n_objects) : plan_table_rows_id(t);
}

/* Before format 21, a product could wrap around and 15/03/24 was a date. Rows that may have such values must be computed again. */
static int stop_at_corrected(void *query, json_t *node, struct err *err)
{
	const struct plan_query *q = query;
	(void)err;
	return -((q->may_wrap && data_is(node, "function_name", "*")) ||
	         data_is(node, "function_name", "roost_time"));
}

/* UUIDs are stored apart, so that the digest is the one that 0.3.4 writes and expects. */
static void digest(struct rewrite_view *v, uint64_t (*rows_id)(const struct plan_table *t))
{
	/* The tree before merging does not change when the normalizer learns more. */
	json_t *node = v->def->unmerged ? v->def->unmerged : v->def->node;
	_cleanup_json_ json_t *what = json_pack("[o]", ast_lower(node, without_hints, 0));
	for (size_t i = 0; i < v->def->n_scans; i++) {
		const struct plan_scan *s = &v->def->scans[i];
		const struct plan_table *t = s->table;
		uint64_t rows = s == v->fact ? 1 : rows_id(t);
		for (size_t k = 0; s != v->fact && k < t->n_objects; k++)
			v->versions += plan_file_version(t, k);
		json_t *lake = json_copy(t->lake);
		(void)json_object_del(lake, "told");
		(void)json_object_del(lake, "lower_keys"); /* it is part of the schema */
		(void)json_object_del(lake, "whole_bytes");
		(void)json_object_del(lake, "spread_bytes");
		(void)json_object_del(lake, "pruned_by");
		(void)json_object_del(lake, EXEC_DELETE_LISTS); /* each file has its deletes_id */
		const int64_t schema = take_uuid(v, lake, t->schema);
		json_array_append_new(what, json_pack("[I,I,I,o*]", (json_int_t)t->id,
		                                      (json_int_t)schema, (json_int_t)rows, lake));
	}
	if (ast_walk(what, stop_at_corrected, v->def, NULL) < 0)
		json_array_append_new(what, json_string("checked"));
	autofree char *text = data_json_text(what);
	v->of = (json_int_t)cache_range(0, text);
}

enum { BY_ID = 99 };

/* Of "2026-12-25 10:00" */
static int letters_of(const char *unit)
{
	struct str u = str_of(unit);
	return !unit                 ? BY_ID
	       : str_eqs(u, "year")  ? 4
	       : str_eqs(u, "month") ? 7
	       : str_eqs(u, "day")   ? 10
	       : str_eqs(u, "hour")  ? 13
	                             : 0;
}

/* No group may lie in two units: how much of a partition's lower bound says its unit. 0: there is one. */
static int key_letters(const struct rewrite_view *v)
{
	const json_t *groups = data_get(v->def->node, "group_expressions");
	int least = BY_ID;
	if (!v->stored->partitions || !v->fact->table->partitions)
		return 0;
	if (!json_array_size(groups) && !(rewrite_holds(v->def->node) & REWRITE_AGGREGATE))
		return BY_ID;
	const json_t *by = v->fact->table->partitions->by;
	DATA_EACH(column, data_get(by, "columns")) {
		int most = 0, own = letters_of(data_get_str(column, "unit"));
		DATA_EACH(group, groups) {
			struct meta_condition c = { 0 };
			if (!plan_partition_column(v->fact, group, &c) || c.source ||
			    c.column != column_at || (c.unit && (!own || own == BY_ID)))
				continue;
			int n = letters_of(c.unit) >= own ? BY_ID : letters_of(c.unit);
			most = n > most ? n : most;
		}
		least = most < least ? most : least;
	}
	return least;
}

/* places: {key: index} */
static size_t unit_called(struct rewrite_view *v, json_t *places, const char *key)
{
	const json_t *place = json_object_get(places, key);
	if (place)
		return (size_t)json_integer_value(place);
	json_object_set_new(places, key, json_integer((json_int_t)v->units.n));
	struct rewrite_unit u = { .pieces = json_object(), .rows = json_object() };
	(void)snprintf(u.key, sizeof(u.key), "%s", key);
	vec_push(&v->units, u);
	return v->units.n - 1;
}

/* With the ids that earlier releases stored. The versions of files are stored apart. */
static struct plan_cached_range *fact_ranges(const struct rewrite_view *v, size_t *ret_n)
{
	struct plan_cached_range *ranges = v->fact ? plan_ranges(v->fact, ret_n) : NULL;
	for (size_t i = 0; ranges && i < *ret_n; i++)
		ranges[i].id -= plan_file_version(v->fact->table, ranges[i].at);
	return ranges;
}

/* versions: gets {id: plan_file_version()}. */
static void assign_ranges(struct rewrite_view *v, json_t *places, json_t *versions,
                          const struct plan_cached_range *ranges, size_t n)
{
	const struct meta_partitions *p = v->fact->table->partitions;
	const int letters = key_letters(v);
	_cleanup_json_ json_t *keys = json_object(), *of_files = rewrite_lake_units(v);
	for (size_t i = 0; letters && i < p->n; i++) {
		_cleanup_json_ json_t *values = meta_partition_values(&p->v[i]);
		struct word id = word_of((uint64_t)p->v[i].id);
		json_object_set_new(
			keys, id.text,
			json_sprintf("%.*s", letters,
		                     letters == BY_ID ? id.text : data_text(values, "from")));
	}
	for (size_t i = 0; i < n; i++) {
		size_t at = unit_called(
			v, places,
			of_files ? data_str(json_array_get(of_files, ranges[i].at)).p
				 : ast_str(keys, word_of((uint64_t)ranges[i].partition).text));
		struct rewrite_unit *u = &v->units.v[at];
		json_object_set_new(u->pieces, word_of(ranges[i].id).text, json_false());
		u->all += ranges[i].id;
		const uint64_t version = plan_file_version(v->fact->table, ranges[i].at);
		u->versions += version;
		if (version)
			json_object_set_new(versions, word_of(ranges[i].id).text,
			                    json_integer((json_int_t)version));
		u->fact_rows += ranges[i].rows;
		if (at && (!u->partitions.n ||
		           u->partitions.v[u->partitions.n - 1] != ranges[i].partition))
			vec_push(&u->partitions, ranges[i].partition);
	}
}

static bool has_versions(const struct rewrite_view *v, const struct rewrite_unit *u,
                         const json_t *versions, const json_t *mark)
{
	const json_t *read = json_object_get(mark, "read");
	uint64_t sum = v->versions + (read ? 0 : u->versions);
	DATA_EACH(id, read)
		sum += (uint64_t)json_integer_value(
			json_object_get(versions, json_string_value(id)));
	return data_get_int(mark, "versions", (int64_t)sum) == (int64_t)sum;
}

struct upgrade {
	const struct plan_cached_range *ranges; /* of the fact */
	size_t n;
	/* From the first state that needs them: */
	json_t *objects; /* {id: index in the fact} */
	json_int_t of;   /* the earlier digest */
	struct rewrite_legacy fact;
};

static void upgrade_start(struct upgrade *up, const struct rewrite_view *v)
{
	struct rewrite_view earlier = { .def = v->def, .fact = v->fact };
	digest(&earlier, legacy_rows_id);
	up->of = earlier.of;
	up->objects = json_object();
	up->fact.table = v->fact && shares_deletes(v->fact->table) ? v->fact->table : NULL;
	for (size_t i = 0; up->fact.table && i < up->n; i++)
		json_object_set_new(up->objects, word_of(up->ranges[i].id).text,
		                    json_integer((json_int_t)up->ranges[i].at));
}

static void upgrade_clear(struct upgrade *up)
{
	json_decref(up->objects);
	rewrite_legacy_clear(&up->fact);
}

/* In a state from before 0.4.1, replaces the ids that still match with today's. */
static void upgrade_state(struct upgrade *up, const struct rewrite_view *v,
                          const struct rewrite_unit *u, json_t *mark)
{
	if (json_object_get(mark, "versions") || !reads_shared_deletes(v))
		return;
	if (!up->objects)
		upgrade_start(up, v);
	if (data_get_int(mark, "of", 0) != up->of)
		return;
	json_object_set_new(mark, "of", json_integer(v->of));
	if (!up->fact.table)
		return;
	_cleanup_json_ json_t *ids = data_keys(u->pieces), *renamed = json_object();
	uint64_t all = 0;
	DATA_EACH(id, ids) {
		const json_t *at = json_object_get(up->objects, json_string_value(id));
		const uint64_t earlier =
			rewrite_legacy_id(&up->fact, (size_t)json_integer_value(at), 1);
		if (!earlier)
			return;
		json_object_set(renamed, word_of(earlier).text, id);
		all += earlier;
	}
	if ((uint64_t)data_get_int(mark, "all", 0) == all)
		json_object_set_new(mark, "all", json_integer((json_int_t)u->all));
	json_t *read = json_object_get(mark, "read");
	DATA_EACH(id, read) {
		json_t *today = json_object_get(renamed, json_string_value(id));
		if (today)
			json_array_set(read, id_at, today);
	}
}

/* Takes its rows out of unclaimed. */
static void evaluate(const struct rewrite_view *v, struct rewrite_unit *u, const json_t *versions,
                     struct upgrade *up, json_t *unclaimed)
{
	autofree char *name = xasprintf(REWRITE_REFRESH_STATE "%s", u->key);
	_cleanup_json_ json_t *mark = NULL;
	if (data_json_parse(str_of(ast_str(v->properties, name)), &mark, NULL) == 0)
		upgrade_state(up, v, u, mark);
	bool right = mark && !v->unsteady && data_get_int(mark, "of", 0) == v->of &&
	             data_get_int(mark, "uuids", v->uuids) == v->uuids &&
	             has_versions(v, u, versions, mark);
	DATA_EACH(row, data_get(mark, "rows"))
		right &= json_object_del(unclaimed, json_string_value(row)) == 0 &&
		         json_object_set_new(u->rows, json_string_value(row), json_true()) == 0;
	DATA_EACH(id, data_get(mark, "read")) {
		right &= json_object_get(u->pieces, json_string_value(id)) != NULL;
		if (right)
			json_object_set_new(u->pieces, json_string_value(id), json_true());
	}
	u->state = right && (uint64_t)data_get_int(mark, "all", 0) == u->all ? REWRITE_FRESH
	           : right && data_get(mark, "read")                         ? REWRITE_BEHIND
	                                                                     : REWRITE_STALE;
}

/* {id: true} */
static json_t *lacking(const struct rewrite_view *v)
{
	json_t *all = json_object(), *has;
	const char *id;
	for (const struct rewrite_unit *u = v->units.v; u != vec_end(&v->units); u++) {
		if (u->state == REWRITE_FRESH || (v->batch && !u->written))
			continue;
		json_object_foreach(u->pieces, id, has)
		{
			if (u->state == REWRITE_STALE || json_is_false(has))
				json_object_set_new(all, id, json_true());
		}
	}
	return all;
}

void rewrite_compare(struct rewrite_view *v)
{
	size_t n = 0;
	_cleanup_json_ json_t *unclaimed = json_object(), *names = plan_file_names(v->stored),
			      *places = json_object(), *versions = json_object();
	v->unsteady |= (rewrite_holds(v->def->node) & REWRITE_VOLATILE) != 0;
	v->why = check_matching(v);
	find_fact(v);
	digest(v, plan_table_rows_id);
	(void)unit_called(v, places, "");
	autofree struct plan_cached_range *ranges = fact_ranges(v, &n);
	if (v->fact)
		assign_ranges(v, places, versions, ranges, n);
	DATA_EACH(name, names)
		json_object_set_new(unclaimed, json_string_value(name), json_true());
	_cleanup_(upgrade_clear) struct upgrade up = { .ranges = ranges, .n = n };
	for (size_t i = 0; i < v->units.n; i++)
		evaluate(v, &v->units.v[i], versions, &up, unclaimed);
	if (json_object_size(unclaimed))
		v->units.v[0].state = REWRITE_STALE;
	json_object_update(v->units.v[0].rows, unclaimed);
	for (size_t i = 0; i < v->units.n; i++)
		v->due += v->units.v[i].state != REWRITE_FRESH;
	_cleanup_json_ json_t *tail = lacking(v);
	for (size_t i = 0; i < n; i++)
		v->tail_rows +=
			json_object_get(tail, word_of(ranges[i].id).text) ? ranges[i].rows : 0;
}

void rewrite_view_clear(struct rewrite_view *v)
{
	for (size_t i = 0; i < v->units.n; i++) {
		json_decref(v->units.v[i].pieces);
		json_decref(v->units.v[i].rows);
		json_decref(v->units.v[i].written);
		vec_free(&v->units.v[i].partitions);
	}
	json_decref(v->folded);
	json_decref(v->batch);
	json_decref(v->labelling);
	vec_free(&v->units);
	plan_query_free(v->def);
	plan_table_free(v->stored);
	json_decref(v->properties);
	*v = (struct rewrite_view){ 0 };
}

void rewrite_narrow(struct rewrite_view *v)
{
	_cleanup_json_ json_t *tail = lacking(v), *right = json_object();
	size_t n = 0, kept = 0;
	autofree struct plan_cached_range *ranges = fact_ranges(v, &n);
	for (size_t i = 0; i < n; i++)
		if (json_object_get(tail, word_of(ranges[i].id).text))
			ranges[kept++] = ranges[i];
	if (kept < n)
		plan_keep_ranges(v->fact->table, ranges, kept);
	for (const struct rewrite_unit *u = v->units.v; u != vec_end(&v->units); u++)
		if (u->state != REWRITE_STALE && (!v->batch || u->written))
			json_object_update(right, u->rows);
	plan_keep_named(v->stored, right);
}

static json_t *refresh_state_with(json_t *properties, const char *file, const char **ret_name)
{
	const char *name;
	json_t *text;
	json_object_foreach(properties, name, text)
	{
		json_t *mark = NULL;
		*ret_name = name;
		if (str_starts(str_of(name), REWRITE_REFRESH_STATE) &&
		    strstr(data_str(text).p, file) &&
		    data_json_parse(data_str(text), &mark, NULL) == 0)
			return mark;
	}
	return NULL;
}

json_t *rewrite_unit_files(json_t *properties, const char *file)
{
	const char *name = NULL;
	_cleanup_json_ json_t *mark = refresh_state_with(properties, file, &name);
	json_t *files = json_pack("{s:b}", file, true);
	DATA_EACH(row, json_object_get(mark, "rows"))
		json_object_set_new(files, json_string_value(row), json_true());
	return files;
}

json_t *rewrite_files_replaced(json_t *properties, const json_t *gone, json_t *made)
{
	const char *name = NULL;
	_cleanup_json_ json_t *mark = refresh_state_with(properties, data_text(gone, "0"), &name);
	if (!mark)
		return NULL;
	json_t *rows = json_copy(made);
	DATA_EACH(row, json_object_get(mark, "rows"))
		if (!data_has(gone, data_str(row).p))
			json_array_append(rows, row);
	json_object_set_new(mark, "rows", rows);
	autofree char *text = data_json_text(mark);
	return json_pack("{s:s}", name, text);
}

bool rewrite_has_unmerged_state(json_t *properties)
{
	const char *name = NULL;
	_cleanup_json_ json_t *mark = refresh_state_with(properties, "", &name);
	return mark && !data_get_bool(mark, "merged", false);
}

bool rewrite_is_redefined(const struct rewrite_view *v)
{
	const char *name;
	json_t *text;
	json_object_foreach(v->properties, name, text)
	{
		_cleanup_json_ json_t *mark = NULL;
		if (str_starts(str_of(name), REWRITE_REFRESH_STATE) &&
		    data_json_parse(data_str(text), &mark, NULL) == 0 &&
		    data_get_int(mark, "of", 0) != v->of &&
		    (uint64_t)data_get_int(mark, "inlined", 0) != v->inlined)
			return true;
	}
	return false;
}

static json_t *state_of(const struct rewrite_view *v, const struct rewrite_unit *u)
{
	_cleanup_json_ json_t *mark = json_pack(
		"{s:I, s:I, s:O, s:o*}", "of", v->of, "all", (json_int_t)u->all, "rows", u->written,
		"read",
		json_object_size(u->pieces) > REWRITE_RANGES_MAX ? NULL : data_keys(u->pieces));
	if (v->uuids)
		json_object_set_new(mark, "uuids", json_integer(v->uuids));
	if (v->inlined)
		json_object_set_new(mark, "inlined", json_integer((json_int_t)v->inlined));
	if (v->merged)
		json_object_set_new(mark, "merged", json_true());
	const uint64_t versions = v->versions + u->versions;
	/* Even if it is 0: upgrade_state() takes a state without it for an earlier release's. */
	json_object_set_new(mark, "versions", json_integer((json_int_t)versions));
	autofree char *text = data_json_text(mark);
	return json_string(text);
}

json_t *rewrite_refresh_state(const struct rewrite_view *v)
{
	json_t *set = json_object();
	_cleanup_json_ json_t *names = v->units.v[0].written ? data_keys(v->properties) : NULL;
	DATA_EACH(name, names)
		if (str_starts(str_of(json_string_value(name)), REWRITE_REFRESH_STATE))
			json_object_set_new(set, json_string_value(name), json_null());
	for (size_t i = 0; i < v->units.n; i++) {
		autofree char *name = xasprintf(REWRITE_REFRESH_STATE "%s", v->units.v[i].key);
		(void)(v->units.v[i].written
		               ? json_object_set_new(set, name, state_of(v, &v->units.v[i]))
		               : json_object_del(set, name));
	}
	return set;
}
