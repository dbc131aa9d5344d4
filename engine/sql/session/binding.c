#include "engine/sql/session/binding.h"

#include "engine/catalog/state/apply/guard.h"
#include "engine/common/sqlerr.h"
#include "lib/data/json.h"

void sql_binding_clear(struct sql_binding *b)
{
	for (size_t i = 0; i < b->objects.n; i++) {
		free(b->objects.v[i].db);
		free(b->objects.v[i].name);
	}
	vec_free(&b->objects);
	b->stale = false;
}

uint64_t sql_binding_digest(uint64_t digest, const char *column, const char *type)
{
	return str_hash(str_of(type), str_hash(str_of(column), digest));
}

static uint64_t digest_of(const struct meta_table *t)
{
	uint64_t digest = (uint64_t)t->schema;
	for (size_t i = 0; i < t->n_columns; i++)
		digest = sql_binding_digest(digest, t->columns[i].name, t->columns[i].declared);
	return digest;
}

static struct sql_bound *find(const struct sql_binding *b, const char *db, const char *name,
                              bool stored)
{
	for (size_t i = 0; b && i < b->objects.n; i++) {
		struct sql_bound *o = &b->objects.v[i];
		if ((o->id != 0) == stored && strcmp(o->name, name) == 0 && strcmp(o->db, db) == 0)
			return o;
	}
	return NULL;
}

static void mark_stale(struct sql_binding *b, const struct sql_bound *o)
{
	b->stale = true;
	(void)err_set(&b->why, SQL_ERR(1213),
	              "'%.200s%s%.200s' was altered or replaced during the statement; retry", o->db,
	              *o->db ? "." : "", o->name);
}

static int outcome(const struct sql_binding *b, struct err *err)
{
	return b && b->stale ? err_set(err, b->why.code, "%s", b->why.msg) : 0;
}

static int bind_object(struct sql_binding *b, const char *db, const char *name,
                       struct sql_bound now, struct err *err)
{
	struct sql_bound *first = find(b, db, name, now.id != 0);
	if (first && (first->id != now.id || first->digest != now.digest)) {
		mark_stale(b, first);
	} else if (first && now.definition != META_ANY_DEFINITION) {
		first->definition = now.definition;
	} else if (!first && b) {
		now.db = xstrdup(db);
		now.name = xstrdup(name);
		vec_push(&b->objects, now);
	}
	return outcome(b, err);
}

int sql_binding_table(struct sql_binding *b, const struct meta_table *t, struct err *err)
{
	if (!b)
		return 0;
	const struct sql_bound now = { .id = t->id,
		                       .digest = digest_of(t),
		                       .definition = t->definition };
	return bind_object(b, t->db, t->name, now, err);
}

int sql_binding_name(struct sql_binding *b, struct meta *m, const char *db, const char *name,
                     struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table(m, db, name);
	return t ? sql_binding_table(b, t, err) : 0;
}

int sql_binding_target(struct sql_binding *b, const char *db, const char *name,
                       const struct meta_txn_begun *txn, struct err *err)
{
	struct sql_bound now = { .id = txn->table,
		                 .digest = (uint64_t)txn->schema,
		                 .definition = META_ANY_DEFINITION };
	DATA_EACH(c, txn->columns)
		now.digest = sql_binding_digest(now.digest, data_text(c, "name"),
		                                data_text(c, "declared"));
	return bind_object(b, db, name, now, err);
}

int sql_binding_other(struct sql_binding *b, const char *db, const char *name, uint64_t digest,
                      struct err *err)
{
	return bind_object(b, db, name, (struct sql_bound){ .digest = digest }, err);
}

void sql_binding_forget(struct sql_binding *b, const char *db, const char *name)
{
	struct sql_bound *o = find(b, db, name, true);
	if (!o)
		return;
	free(o->db);
	free(o->name);
	*o = b->objects.v[--b->objects.n];
}

/* exact: the object whose definition version counts too, or NULL. */
static int compare(struct sql_binding *b, struct meta *m, const struct sql_bound *exact,
                   struct err *err)
{
	meta_rdlock(m);
	for (size_t i = 0; i < b->objects.n; i++) {
		const struct sql_bound *o = &b->objects.v[i];
		const struct meta_table *t = o->id ? meta_table(m, o->db, o->name) : NULL;
		if (o->id && (!t || t->id != o->id || digest_of(t) != o->digest ||
		              (o == exact && t->definition != o->definition)))
			mark_stale(b, o);
	}
	meta_rdunlock(m);
	return outcome(b, err);
}

int sql_binding_verify(struct sql_binding *b, struct meta *m, struct err *err)
{
	return b ? compare(b, m, NULL, err) : 0;
}

json_t *sql_binding_guard(const struct sql_binding *b, const char *db, const char *name)
{
	const struct sql_bound *o = find(b, db, name, true);
	return o ? meta_guard(o->id, o->definition) : NULL;
}

int sql_binding_submit(struct sql_binding *b, struct meta *m, enum meta_command command,
                       json_t *payload, bool exact, struct err *err)
{
	_cleanup_json_ json_t *p = payload;
	const struct sql_bound *o = find(b, data_text(p, "db"), data_text(p, "name"), true);
	if (sql_binding_verify(b, m, err) < 0)
		return err->code;
	if (o)
		json_object_set_new(p, "guard",
		                    meta_guard(o->id, exact ? o->definition : META_ANY_DEFINITION));
	int rc = meta_submit(m, command, TAKE_PTR(p), NULL, err);
	if (rc == SQL_ERR(1213) && o)
		(void)compare(b, m, exact ? o : NULL, err);
	return rc;
}
