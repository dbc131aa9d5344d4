/* Describes the rowsets and objects that a task reads: rpc.h's INPUT of a scan. */
#include "engine/planner/placement/place.h"
#include "engine/common/rowset/list.h"
#include "lib/data/json.h"

/* Where a node gets the rowsets that it lacks or has damaged. The task's own is among them, since another may run it. NULL: there
 * is no other. */
static json_t *peers(const struct planner *p, const struct plan_tablet *t, size_t node,
                     json_t **addresses)
{
	size_t at[META_REPLICAS_MAX], n = plan_holders(p, t, at);
	if (n == 0 || (n == 1 && at[0] == node))
		return NULL;
	json_t *from = json_array();
	for (size_t k = 0; k < n; k++) {
		if (!addresses[at[k]])
			addresses[at[k]] = json_string(p->in->nodes[at[k]].rpc);
		json_array_append(from, addresses[at[k]]);
	}
	return from;
}

/* Of a tablet those that the filters leave. Only a node that knows segments knows the packed list. */
static json_t *read_rowsets(const struct plan_scan *s, const struct plan_tablet *t)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE_MAX / 4);
	bool packed = t->rowsets.n > 0;
	for (size_t i = 0; i < t->rowsets.n; i++)
		packed &= rpc_is_segment(t->rowsets.v[i].id);
	json_t *list = packed ? NULL : json_array();
	for (size_t i = 0; i < t->rowsets.n; i++) {
		const struct meta_rowset *r = &t->rowsets.v[i];
		if (plan_is_pruned(s, r->partition))
			continue;
		struct rowset_ref ref = { .crc = r->crc,
			                  .bytes = (int64_t)r->bytes,
			                  .partition = r->partition,
			                  .schema = r->schema,
			                  .deletes = r->deletes };
		memcpy(ref.id, r->id, sizeof(ref.id));
		if (packed)
			rowset_pack(&ref, &text);
		else
			json_array_append_new(list, rowset_json(&ref));
	}
	return packed ? json_stringn_nocheck(buf_cstr(&text), text.len) : list;
}

struct share {               /* of a table's pieces */
	const size_t *order; /* NULL: as the table has them */
	size_t first, end;
};

static json_t *tablets_of(const struct planner *p, const struct plan_scan *s, struct share share,
                          size_t node)
{
	json_t *list = json_array();
	json_t **addresses = xcalloc(p->in->n_nodes + 1, sizeof(*addresses));
	for (size_t k = share.first; k < share.end; k++) {
		const struct plan_tablet *t = &s->table->tablets[share.order ? share.order[k] : k];
		if (t->skipped)
			continue;
		json_t *tablet = json_object(), *from = peers(p, t, node, addresses);
		json_object_set_new_nocheck(tablet, "id", json_integer(t->id));
		json_object_set_new_nocheck(tablet, "rowsets", read_rowsets(s, t));
		if (from)
			json_object_set_new_nocheck(tablet, "from", from);
		json_array_append_new(list, tablet);
	}
	for (size_t i = 0; i < p->in->n_nodes; i++)
		json_decref(addresses[i]);
	free(addresses);
	return list;
}

static void add_object(struct buf *text, const struct plan_object *o, bool merges)
{
	(void)buf_adds(text, text->len > 1 ? ",{\"key\":" : "{\"key\":");
	data_json_add_string(text, str_of(o->key));
	(void)buf_adds(text, ",\"etag\":");
	data_json_add_string(text, str_of(o->etag));
	(void)buf_adds(text, ",\"bytes\":");
	data_json_add_int(text, o->bytes);
	(void)buf_adds(text, ",\"rows\":");
	data_json_add_int(text, o->rows);
	if (o->schema) {
		(void)buf_adds(text, ",\"schema\":");
		data_json_add_int(text, o->schema);
	}
	if (o->partition) {
		(void)buf_adds(text, ",\"partition\":");
		data_json_add_int(text, o->partition);
	}
	if (merges && o->write) {
		(void)buf_adds(text, ",\"write\":");
		data_json_add_int(text, (int64_t)o->write);
	}
	if (o->deletes)
		(void)buf_adds(text, ",\"deletes\":true");
	if (o->lake) {
		(void)buf_adds(text, ",\"lake\":");
		(void)data_json_dump(o->lake, text);
	}
	(void)buf_addc(text, '}');
}

static const struct plan_object *object_at(const struct plan_scan *s, struct share share, size_t k)
{
	k = k < share.end ? k : share.end - 1;
	return &s->table->objects[share.order ? share.order[k] : k];
}

/* As text (dag.h). */
static json_t *objects_of(const struct plan_scan *s, struct share share)
{
	enum { AHEAD = 8 };
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE_MAX / 4);
	(void)buf_addc(&text, '[');
	for (size_t k = share.first; k < share.end; k++) {
		/* A node's objects lie all over the memory: waiting for them was half of the time. */
		__builtin_prefetch(object_at(s, share, k + AHEAD + AHEAD));
		__builtin_prefetch(object_at(s, share, k + AHEAD)->key);
		__builtin_prefetch(object_at(s, share, k + AHEAD)->etag);
		const struct plan_object *o = object_at(s, share, k);
		if (!plan_is_pruned(s, o->partition))
			add_object(&text, o, s->table->merge);
	}
	(void)buf_addc(&text, ']');
	return json_stringn_nocheck(text.p, text.len);
}

json_t *plan_scan_input(const struct planner *p, const struct plan_scan *s,
                        const struct plan_place *place, size_t node)
{
	const struct plan_table *t = s->table;
	bool local = t->storage == META_LOCAL;
	struct share share = { .end = local ? t->n_tablets : t->n_objects };
	if (place)
		share = (struct share){ place->order, place->first[node], place->first[node + 1] };
	_cleanup_json_ json_t *columns = plan_columns(s);
	json_t *input = json_pack("{s:s, s:s}", "name", s->name, "kind",
	                          local     ? "tablets"
	                          : t->lake ? "lake"
	                                    : "objects");
	plan_input_columns(input, t, columns);
	autofree char *parts = plan_pruned_text(s);
	autofree char *tablets = plan_skipped_text(t);
	json_object_set_new(input, "tableName", json_string(t->name));
	if (parts)
		json_object_set_new(input, "partitions", json_string(parts));
	if (tablets)
		json_object_set_new(input, "tabletRatio", json_string(tablets));
	if (local && s->needles)
		json_object_set(input, "needles", s->needles);
	if (local) {
		json_object_set_new(input, "tablets", tablets_of(p, s, share, node));
		return input;
	}
	json_object_set_new(input, "objects", objects_of(s, share));
	if (t->uncached)
		json_object_set_new(input, "uncached", json_true());
	json_object_set(input, "s3", t->s3 ? t->s3 : (json_t *)(uintptr_t)p->s3);
	return input;
}
