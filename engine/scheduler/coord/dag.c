#include "engine/scheduler/coord/dag.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "engine/common/exec/form.h"
#include "engine/common/exec/print.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "engine/common/exec/delete_lists.h"
#include "lib/base/buf.h"
#include "lib/base/invariant.h"
#include "engine/common/exec/chunks.h"
#include "engine/scheduler/coord/coord_priv.h"
#include "lib/data/json.h"
#include "lib/data/sha256.h"

/* What a worker reads, less the levels of the request around a fragment. */
enum { LEVELS_MAX = JSON_DEPTH_MAX - 16 };

struct coord_dag *coord_dag_new(void)
{
	return xcalloc(1, sizeof(struct coord_dag));
}

void coord_tasks_free(struct coord_task *tasks, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		json_decref(tasks[i].inputs);
		free(tasks[i].others);
		for (size_t k = 0; k < tasks[i].entries.n; k++)
			free(tasks[i].entries.v[k].key.ranges);
		vec_free(&tasks[i].entries);
	}
	free(tasks);
}

static void stage_free(struct coord_stage *s)
{
	coord_tasks_free(s->tasks, s->n_tasks);
	free(s->links);
	json_decref(s->ast);
	json_decref(s->reads);
	json_decref(s->kept);
	json_decref(s->form);
	json_decref(s->described);
	json_decref(s->gathers);
	json_decref(s->output);
	free(s->sql);
}

void coord_dag_free(struct coord_dag *d)
{
	if (!d || atomic_fetch_sub(&d->users, 1) > 0)
		return;
	for (size_t i = 0; i < d->n_stages; i++)
		stage_free(&d->stages[i]);
	free(d->stages);
	free(d->nodes);
	free(d->versions);
	free(d->views);
	json_decref(d->cost.dbs);
	free(d->cost.tables);
	json_decref(d->cached.input);
	free(d);
}

struct coord_dag *coord_dag_use(struct coord_dag *d)
{
	atomic_fetch_add(&d->users, 1);
	return d;
}

struct coord_stage *coord_dag_stage(struct coord_dag *d, enum meta_role place)
{
	d->stages = xreallocarray(d->stages, d->n_stages + 1, sizeof(*d->stages));
	struct coord_stage *s = &d->stages[d->n_stages++];
	*s = (struct coord_stage){ .place = place, .reads = json_array() };
	return s;
}

void coord_dag_drop_last(struct coord_dag *d)
{
	stage_free(&d->stages[--d->n_stages]);
}

struct coord_task *coord_stage_task(struct coord_stage *s, size_t node)
{
	s->tasks = xreallocarray(s->tasks, s->n_tasks + 1, sizeof(*s->tasks));
	struct coord_task *t = &s->tasks[s->n_tasks++];
	*t = (struct coord_task){ .node = node, .inputs = json_array(), .part = -1 };
	return t;
}

void coord_input_dump(json_t *input, struct buf *out)
{
	struct str objects = data_str(json_object_get(input, "objects")), chunk;
	_cleanup_json_ json_t *rest = objects.len ? json_copy(input) : NULL;
	(void)json_object_del(rest, "objects");
	if (data_json_dump(rest ? rest : input, out) < 0 || !rest)
		return;
	out->len--; /* its brace */
	(void)buf_addf(out, ",\"%s\":", exec_objects_key(input));
	while (str_split(&objects, EXEC_CHUNK_END, &chunk)) /* whitespace slows the parser down */
		(void)buf_add(out, chunk.p, chunk.len);
	(void)buf_addc(out, '}');
}

void coord_inputs_dump(const json_t *inputs, struct buf *out)
{
	(void)buf_addc(out, '[');
	DATA_EACH(input, inputs) {
		(void)buf_adds(out, input_at ? "," : "");
		coord_input_dump(input, out);
	}
	(void)buf_addc(out, ']');
}

void coord_stage_link(struct coord_stage *s, size_t stage, const char *name, enum coord_flow flow)
{
	s->links = xreallocarray(s->links, s->n_links + 1, sizeof(*s->links));
	struct coord_link *l = &s->links[s->n_links++];
	*l = (struct coord_link){ .stage = stage, .flow = flow };
	snprintf(l->name, sizeof(l->name), "%s", name);
}

int coord_dag_verify(const struct coord_dag *d, struct err *err)
{
	for (size_t stage = 0; stage < d->n_stages; stage++) {
		const struct coord_stage *s = &d->stages[stage];
		for (size_t i = 0; i < s->n_links; i++)
			INVARIANT(s->links[i].stage < stage, err);
		for (size_t i = 0; i < s->n_tasks; i++)
			INVARIANT(s->tasks[i].node < d->n_nodes, err);
	}
	return 0;
}

struct coord_dag *coord_dag_single(const struct coord_node *node, json_t *output)
{
	struct coord_dag *d = coord_dag_new();
	d->nodes = xcalloc(1, sizeof(*d->nodes));
	d->nodes[d->n_nodes++] = *node;
	*(node->role == META_CN ? &d->slots_cn : &d->slots_be) = 1;
	struct coord_stage *s = coord_dag_stage(d, node->role);
	(void)snprintf(s->name, sizeof(s->name), "final");
	s->output = json_incref(output);
	(void)coord_stage_task(s, 0);
	return d;
}

void coord_dag_version(struct coord_dag *d, int64_t table, int64_t version)
{
	for (size_t i = 0; i < d->n_versions; i++) {
		if (d->versions[i].table != table)
			continue;
		/* A commit may come between two reads of a table. The result is then as old as the first. */
		d->versions[i].version = MIN(d->versions[i].version, version);
		return;
	}
	d->versions = xreallocarray(d->versions, d->n_versions + 1, sizeof(*d->versions));
	d->versions[d->n_versions++] = (struct coord_version){ table, version };
}

void coord_stage_reads(struct coord_stage *s, const char *name, int64_t table, int64_t version,
                       const json_t *columns)
{
	json_t *names = json_array(), *c;
	size_t i;
	json_array_foreach(columns, i, c) json_array_append(names, json_object_get(c, "name"));
	json_array_append_new(s->reads, json_pack("[s,I,I,o]", name, (json_int_t)table,
	                                          (json_int_t)version, names));
}

/* SHA-256 of the statement, the versions of the tables that it reads, and what flows into it, by digest: equal digests
 * mean equal rows of the whole stage, whoever of its tasks makes them. */
static void stage_digest(const struct coord_dag *d, struct coord_stage *s)
{
	_cleanup_json_ json_t *links = json_array();
	for (size_t i = 0; i < s->n_links; i++)
		json_array_append_new(links,
		                      json_pack("[s,i,s]", s->links[i].name, (int)s->links[i].flow,
		                                d->stages[s->links[i].stage].digest));
	_cleanup_json_ json_t *all =
		json_pack("{s:O*, s:s*, s:O, s:O}", "ast", s->sql ? NULL : s->ast, "sql", s->sql,
	                  "reads", s->reads, "links", links);
	autofree char *text = data_json_text(all);
	unsigned char hash[DATA_SHA256_BYTES];
	data_sha256(str_of(text), hash);
	for (size_t i = 0; i < sizeof(hash); i++)
		snprintf(s->digest + 2 * i, 3, "%02x", hash[i]);
}

/* How many different nodes the stage runs on, which is what it asks of admission. */
static int stage_nodes(const struct coord_stage *s)
{
	int n = 0;
	for (size_t i = 0; i < s->n_tasks; i++) {
		size_t before = 0;
		while (before < i && s->tasks[before].node != s->tasks[i].node)
			before++;
		n += before == i;
	}
	return n;
}

/* Levels of a JSON value. */
static int levels(json_t *j)
{
	const char *key;
	json_t *value;
	size_t i;
	int deepest = 0;
	json_array_foreach(j, i, value)
	{
		int n = levels(value);
		deepest = n > deepest ? n : deepest;
	}
	json_object_foreach(j, key, value)
	{
		int n = levels(value);
		deepest = n > deepest ? n : deepest;
	}
	return deepest + 1;
}

/* A tree that is declined goes to the worker, whose DuckDB prints it. */
static void print_statement(struct coord_stage *s)
{
	const bool writes =
		data_is(s->output, "kind", "tablets") || data_is(s->output, "kind", "objects");
	_cleanup_json_ json_t *planned = s->form, *literals = writes ? json_array() : NULL;
	s->sql = exec_print_with_literals(s->ast, literals);
	s->form = exec_form(s->ast);
	if (s->sql && json_array_size(literals))
		(void)json_object_set(s->form, "literals", literals);
	(void)json_object_update(s->form, planned);
}

int coord_dag_finish(struct coord_dag *d, struct err *err)
{
	if (d->n_stages > RPC_STAGES_MAX)
		return err_cause(
			err, RPC_CAUSE_LIMIT,
			err_set(err, SQL_ERR(1064),
		                "The query needs %zu stages, but at most %d are allowed; split it "
		                "into queries that read fewer tables",
		                d->n_stages, RPC_STAGES_MAX));
	for (size_t i = 0; i < d->n_stages; i++) {
		struct coord_stage *s = &d->stages[i];
		if (s->n_tasks > RPC_TASKS_MAX)
			return err_cause(
				err, RPC_CAUSE_LIMIT,
				err_set(err, SQL_ERR(1064),
			                "Stage %zu would have %zu tasks: at most %d are allowed", i,
			                s->n_tasks, RPC_TASKS_MAX));
		if (s->ast && levels(s->ast) > LEVELS_MAX)
			return err_cause(err, RPC_CAUSE_LIMIT,
			                 err_set(err, SQL_ERR(1064),
			                         "The statement is nested too deeply: %d levels, "
			                         "at most %d are "
			                         "allowed",
			                         levels(s->ast), LEVELS_MAX));
		if (s->ast && !s->sql)
			print_statement(s);
		stage_digest(d, s);
		int n = stage_nodes(s);
		int *slots = s->place == META_CN ? &d->slots_cn : &d->slots_be;
		if (n > *slots)
			*slots = n;
	}
	return 0;
}

static json_t *task_json(const struct coord_dag *d, const struct coord_task *t)
{
	_cleanup_buf_ struct buf text = BUF_INIT(JSON_TEXT_MAX);
	json_t *others = json_array(), *inputs = NULL;
	coord_inputs_dump(t->inputs, &text);
	(void)data_json_parse(buf_str(&text), &inputs, NULL);
	for (size_t i = 0; i < t->n_others; i++)
		json_array_append_new(others, json_integer(d->nodes[t->others[i]].id));
	return json_pack("{s:I, s:o, s:o, s:i, s:I}", "node", (json_int_t)d->nodes[t->node].id,
	                 "others", others, "inputs", inputs, "part", t->part, "est_bytes",
	                 (json_int_t)t->est_bytes);
}

static json_t *stage_json(const struct coord_dag *d, const struct coord_stage *s)
{
	json_t *links = json_array(), *tasks = json_array();
	for (size_t i = 0; i < s->n_links; i++)
		json_array_append_new(
			links, json_pack("{s:I, s:s, s:i}", "stage", (json_int_t)s->links[i].stage,
		                         "name", s->links[i].name, "flow", (int)s->links[i].flow));
	for (size_t i = 0; i < s->n_tasks; i++)
		json_array_append_new(tasks, task_json(d, &s->tasks[i]));
	return json_pack("{s:s, s:s, s:s, s:s, s:b, s:O*, s:s*, s:O, s:O, s:o, s:o, s:I}", "name",
	                 s->name, "reason", s->reason, "place", s->place == META_CN ? "cn" : "be",
	                 "digest", s->digest, "keep_join_order", s->keep_join_order, "ast",
	                 s->sql ? NULL : s->ast, "sql", s->sql, "reads", s->reads, "output",
	                 s->output, "links", links, "tasks", tasks, "est_bytes",
	                 (json_int_t)s->est_bytes);
}

json_t *coord_dag_json(const struct coord_dag *d)
{
	json_t *stages = json_array(), *versions = json_array();
	for (size_t i = 0; i < d->n_stages; i++)
		json_array_append_new(stages, stage_json(d, &d->stages[i]));
	for (size_t i = 0; i < d->n_versions; i++)
		json_array_append_new(
			versions, json_pack("{s:I, s:I}", "table", (json_int_t)d->versions[i].table,
		                            "version", (json_int_t)d->versions[i].version));
	return json_pack("{s:o, s:o, s:i, s:i, s:b}", "stages", stages, "versions", versions,
	                 "slots_be", d->slots_be, "slots_cn", d->slots_cn, "needs_cn", d->needs_cn);
}
