#include "engine/sql/plancache/plans.h"

#include <stdlib.h>
#include <string.h>

#include "engine/sql/plancache/generic.h"

static void clear(struct sql_entry *e)
{
	struct sql_plan *p = (struct sql_plan *)e;
	coord_dag_free(p->dag);
	sql_generic_free(p->generic);
	json_decref(p->advice);
	for (size_t i = 0; i < p->n_names; i++)
		free(p->names[i]);
	free(p->names);
	free(p->types);
}

const struct sql_entry_type sql_plan_entry = { .size = sizeof(struct sql_plan), .clear = clear };

struct instance {
	struct sql_plan plan;
	struct sql_plan *of;
};

static void clear_instance(struct sql_entry *e)
{
	sql_plan_drop(((struct instance *)e)->of);
}

struct sql_plan *sql_plan_instance(struct sql_plan *p, const struct sql_dependencies *dependencies)
{
	static const struct sql_entry_type type = { .size = sizeof(struct instance),
		                                    .clear = clear_instance };
	struct instance *in = sql_entry_new(&type, dependencies);
	const size_t header = sizeof(struct sql_entry); /* Other threads change p's. */
	memcpy((char *)&in->plan + header, (const char *)p + header, sizeof(*p) - header);
	in->of = sql_plan_use(p);
	return &in->plan;
}

struct sql_plan *sql_plan_use(struct sql_plan *p)
{
	atomic_fetch_add(&p->entry.users, 1);
	return p;
}

void sql_plan_drop(struct sql_plan *p)
{
	sql_entry_drop((struct sql_entry *)p);
}

struct sql_store *sql_plans_new(unsigned scale)
{
	enum { UNIT = 4096 }; /* This limits the number of small entries. */
	return sql_store_new((size_t)scale * SQL_PLANS_BYTES / UNIT, UNIT, SQL_PLANS_MS);
}

void sql_plans_put(struct sql_store *s, const char *key, struct sql_plan *p)
{
	enum { DAG_BYTES = 192 * 1024 };
	const size_t tasks = p->dag ? DAG_BYTES : 0;
	sql_store_put(s, key, &p->entry, p->generic ? sql_generic_bytes(p->generic) : tasks);
}
