/* One task: its inputs, its fragment that names them, its output, its answer.
 *
 * Thread: one task, one thread; duck_task_cancel() from another while the caller holds the task alive. Messages:
 * engine/common/exec/request.h. Nothing of a task survives duck_task_close() but the files that it wrote. */
#ifndef ROOST_ENGINE_DUCK_TASK_H
#define ROOST_ENGINE_DUCK_TASK_H

#include "engine/executor/db/attach.h"
#include "engine/executor/db/db.h"
#include "engine/executor/types/types.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"

struct duck_input {
	char *name, *select; /* the SELECT that it stands for */
	bool direct; /* the table function of its source or token begins with its columns as they are */
	bool has_conditions;        /* that its scan did not accept */
	struct scan_source *source; /* that is the whole input, or NULL */
	char *filtered; /* a SELECT of the source with the conditions that it does not have yet, or NULL */
	const char *token; /* of an exchange with files, or NULL */
};

struct duck_edit { /* replaces a part of the task's sql */
	struct str part;
	char *text;
};

struct duck_task {
	struct duck_session session;
	struct duck_statement *statement; /* of duck_prepared_select() */
	VEC(struct duck_attached *) attached;
	VEC(char *) tokens; /* of duck_scan_add() */
	VEC(struct scan_source *) sources;
	VEC(struct duck_input) inputs;
	json_t *row_tables; /* name: token of a table in memory (preagg/table.h); may be NULL */
	char *sql;          /* as the request has it */
	size_t sql_len;
	json_t *form; /* of sql (engine/common/exec/form.h); NULL: unknown */
	VEC(struct duck_edit) edits;
	bool is_planned;   /* the form has the parts of its inputs */
	bool is_direct;    /* it names its columns, so a table may have more than the input */
	bool names_tables; /* and DuckDB offers every filter to the scans */
	bool is_query;     /* the fragment is one SELECT for certain, without a look at its plan */
	bool is_select;    /* and has no WITH or set operation */
	enum duck_order {
		DUCK_UNSORTED,
		DUCK_SORTED,
		DUCK_PERHAPS_SORTED /* by a subquery */
	} order;
	const json_t *kept; /* the fragment with ? for values, and these; borrowed */
	char *fragment;     /* SQL of one SELECT: duck_task_prepare() refuses anything else */
	struct duck_preagg *preagg;       /* preagg.h */
	const json_t *scans;              /* of that hint; borrowed */
	struct duck_load *loads;          /* load.h */
	json_t *load;                     /* counts of a load, for the answer */
	uint64_t input_bytes, input_rows; /* rows: of segments */
	uint64_t query; /* hash of its ID; 0 for writes, which may be retried under another */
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

/* Inside the module. Statements see select as the table `name` (names.h). */
void duck_task_input(struct duck_task *t, const char *name, const char *select);
/* After the inputs: takes the request's statement, and moves into the scans the conditions that they accept. */
int duck_fragment(struct duck_task *t, const json_t *request, struct err *err);
/* The text of a SPAN of the form; empty if it is out of range. */
struct str duck_fragment_part(const struct duck_task *t, const json_t *span);
/* These two take effect with duck_fragment_write(). The join stays if its input still has conditions in the statement. */
void duck_fragment_replace(struct duck_task *t, struct str part, const char *text);
void duck_fragment_drop_join(struct duck_task *t, const struct duck_input *in);
int duck_fragment_write(struct duck_task *t, struct err *err);
/* A statement of the task's form with at most so many rows (0: all), when is_select; malloc'd. */
char *duck_fragment_limited(const struct duck_task *t, const char *sql, int rows);
/* Plans the fragment as it is; -EINVAL when it is no SELECT. Who puts it into a statement of his own does this first. */
int duck_task_prepare(struct duck_task *t, duckdb_prepared_statement *ret, struct err *err);
/* The SQL text of a tree of one SELECT. */
int duck_task_sql(struct duck_task *t, const json_t *ast, char **ret, struct err *err);

#endif
