/* One task: its inputs, its fragment that names them, its output, its answer.
 *
 * Thread: one task, one thread; duck_task_cancel() from another while the caller holds the task alive. Messages:
 * engine/common/exec/request.h. Nothing of a task survives duck_task_close() but the files that it wrote. */
#ifndef ROOST_ENGINE_DUCK_TASK_H
#define ROOST_ENGINE_DUCK_TASK_H

#include "engine/executor/runtime/attach.h"
#include "engine/executor/runtime/db.h"
#include "engine/executor/types/types.h"
#include "lib/base/vec.h"

struct duck_input {
	char *name, *select; /* the SELECT that it stands for */
	char *table;         /* or a table that begins with its columns as they are; NULL: none */
	struct scan_source *source; /* that the table is, or NULL */
	char *filtered; /* a SELECT of the source with the conditions that it does not have yet, or NULL */
	const char *token; /* of an exchange with files, or NULL */
};

struct duck_task {
	struct duck_session session;
	struct duck_statement *statement; /* of duck_ready_select() */
	VEC(struct duck_attached *) attached;
	VEC(char *) tokens; /* of duck_scan_add() */
	VEC(struct scan_source *) sources;
	VEC(struct duck_input) inputs;
	bool is_planned;   /* planner/rel wrote the fragment */
	bool names_tables; /* the fragment names those of its inputs directly */
	bool is_select;    /* the fragment is one SELECT for certain, without a look at its plan */
	bool is_query;     /* the same, or behind a WITH of its own */
	enum duck_order {
		DUCK_UNSORTED,
		DUCK_SORTED,
		DUCK_PERHAPS_SORTED /* by a subquery */
	} order;
	const json_t *kept;      /* the fragment with ? for values, and these; borrowed */
	char *fragment;          /* SQL of one SELECT: duck_task_prepare() refuses anything else */
	struct duck_load *loads; /* load.h */
	json_t *load;            /* counts of a load, for the answer */
	uint64_t input_bytes, input_rows; /* rows: of segments */
	bool reads_once; /* compaction, a copy or statistics, which must not evict what queries read */
	bool imports;    /* it reads files outside the cluster */
	bool long_values; /* in one of its segments */
};

/* t must be zeroed; the answer is {"ok":…} without an id, always one. */
json_t *duck_task_run(struct duck *d, struct duck_task *t, const json_t *request);
void duck_task_cancel(struct duck_task *t); /* again and again until the answer is there */
void duck_task_close(struct duck_task *t);

/* {"ok":false,"error":{"code","message"}} */
json_t *duck_refusal(const struct err *err);

/* Inside the room. The fragment sees select as the table `name`; table is taken over. */
void duck_task_input(struct duck_task *t, const char *name, const char *select, char *table);
/* Makes the fragment a statement: with its inputs. */
int duck_fragment(struct duck_task *t, struct err *err);
/* Another SELECT over the inputs, as a statement; malloc'd. */
char *duck_behind_inputs(const struct duck_task *t, const char *select);
/* It with at most so many rows, when is_select; malloc'd. */
char *duck_fragment_limited(const struct duck_task *t, int rows);
/* The same of a text like the fragment, where it names its tables directly; else NULL. rows 0: all. */
char *duck_fragment_kept(struct duck_task *t, const char *fragment, int rows);
/* Plans the fragment as it is; -EINVAL when it is no SELECT. Who puts it into a statement of his own does this first. */
int duck_task_prepare(struct duck_task *t, duckdb_prepared_statement *ret, struct err *err);
/* The SQL text of a tree of one SELECT. */
int duck_task_sql(struct duck_task *t, const json_t *ast, char **ret, struct err *err);

#endif
