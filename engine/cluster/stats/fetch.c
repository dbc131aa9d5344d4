/* One table: which of its pieces are asked for, whom, and what comes of the answers. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/cluster/nodes/affinity.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/common/exchange/format.h"
#include "engine/catalog/meta/readers.h"
#include "engine/catalog/state/meta.h"
#include "engine/common/rpc.h"
#include "engine/cluster/stats/choose.h"
#include "engine/cluster/stats/stats_priv.h"
#include "engine/catalog/state/volume.h"
#include "engine/catalog/state/files/vectors.h"
#include "engine/catalog/state/alter.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

struct want { /* of one worker */
	const struct stats_fetch *f;
	struct cluster_node node;
	json_t *items, *weights;
	int64_t rows; /* that they stand for */
	char *url, *body;
	struct http_call call;
	struct http_reply reply;
	struct colstats *colstats;
};

struct job {
	const struct stats_fetch *f;
	struct meta_reader reader; /* keeps the files that compaction replaces meanwhile */
	int64_t table, version, schema;
	uint64_t rows;
	bool local, part; /* part: some pieces are not asked for */
	json_t *columns, *forms, *s3;
	const struct stats_source *source; /* of an external table, else NULL */
	bool uncached;
	size_t files;
	size_t buckets, *owners; /* the CN of each; none: objects are placed by their keys */
	stats_candidates candidates;
	VEC(struct want) wants;
};

static void job_clear(struct job *j)
{
	for (size_t i = 0; i < j->wants.n; i++) {
		json_decref(j->wants.v[i].items);
		json_decref(j->wants.v[i].weights);
		free(j->wants.v[i].url);
		free(j->wants.v[i].body);
		http_reply_free(&j->wants.v[i].reply);
		colstats_free(j->wants.v[i].colstats);
	}
	meta_reader_end(&j->reader);
	vec_free(&j->wants);
	vec_free(&j->candidates);
	free(j->owners);
	json_decref(j->s3);
	json_decref(j->columns);
	json_decref(j->forms);
}

void stats_table_free(struct stats_table *t)
{
	if (!t)
		return;
	for (size_t i = 0; i < t->n_columns; i++) {
		free(t->columns[i].min);
		free(t->columns[i].max);
	}
	if (t->sample_path)
		(void)unlink(t->sample_path);
	free(t->sample_path);
	free(t->columns);
	free(t);
}

/* == whom ===================================================================================================== */
static struct want *find_want(struct job *j, const struct cluster_node *node)
{
	for (size_t i = 0; i < j->wants.n; i++)
		if (j->wants.v[i].node.id == node->id)
			return &j->wants.v[i];
	struct want *w = vec_more(&j->wants);
	*w = (struct want){ .node = *node,
		            .items = json_array(),
		            .weights = json_array(),
		            .reply = (struct http_reply)HTTP_REPLY_INIT };
	return w;
}

static struct want *want_of(struct job *j, const struct cluster_node *node, int64_t weight)
{
	struct want *w = find_want(j, node);
	w->rows += weight;
	(void)json_array_append_new(w->weights, json_integer(weight));
	return w;
}

static const struct cluster_node *find(const struct cluster_node *nodes, size_t n, int64_t id)
{
	for (size_t i = 0; i < n; i++)
		if (nodes[i].id == id)
			return nodes[i].alive ? &nodes[i] : NULL;
	return NULL;
}

/* The first replica that is alive, so that one node makes what others need not. */
static bool ask_rowset(struct job *j, const struct meta_tablet *t, const struct meta_rowset *r,
                       int64_t weight, const struct cluster_node *nodes, size_t n)
{
	const struct cluster_node *node = NULL;
	char crc[16];
	for (size_t i = 0; i < t->n_replicas && !node; i++)
		node = find(nodes, n, t->replicas[i]);
	if (!node)
		return false;
	struct want *w = want_of(j, node, weight);
	(void)snprintf(crc, sizeof(crc), "%08" PRIx32, r->crc);
	(void)json_array_append_new(w->items,
	                            json_pack("{s:I, s:[{s:s, s:I, s:I, s:s, s:I}]}", "id",
	                                      (json_int_t)t->id, "rowsets", "id", r->id, "rows",
	                                      (json_int_t)r->rows, "bytes", (json_int_t)r->bytes,
	                                      "crc", crc, "schema", (json_int_t)r->schema));
	return true;
}

/* Where queries read it. */
static bool ask_object(struct job *j, const struct meta_object *o, int64_t weight,
                       struct cluster_affinity *a, const struct cluster_node *compute, size_t n)
{
	if (!n)
		return false;
	const struct cluster_node *node =
		&compute[o->bucket && o->bucket <= j->buckets
	                         ? j->owners[o->bucket - 1]
	                         : cluster_affinity_first(a, cluster_affinity_slot(o->key))];
	struct want *w = want_of(j, node, weight);
	(void)json_array_append_new(
		w->items, json_pack("{s:s, s:s, s:I, s:I, s:I}", "key", o->key, "etag",
	                            o->etag ? o->etag : "", "bytes", (json_int_t)o->bytes, "rows",
	                            (json_int_t)o->rows, "schema", (json_int_t)o->schema));
	return true;
}

/* How the pieces that are asked for give the columns. */
static json_t *forms_of(const struct job *j, const struct meta_table *t)
{
	autofree struct meta_form *columns = xcalloc(t->n_columns + 1, sizeof(*columns));
	autofree int64_t *schemas = xcalloc(j->candidates.n + 1, sizeof(*schemas));
	for (size_t i = 0; i < t->n_columns; i++)
		columns[i] = (struct meta_form){ t->columns[i].name, t->columns[i].type,
			                         t->columns[i].past };
	for (size_t i = 0; i < j->candidates.n; i++) {
		const struct stats_candidate *p = &j->candidates.v[i];
		schemas[i] = j->local ? t->tablets[p->tablet].rowsets[p->at].schema
		                      : t->objects[p->at].schema;
	}
	return t->schema ? meta_forms(columns, t->n_columns, schemas, j->candidates.n) : NULL;
}

static size_t position_of(const struct meta_table *t, int64_t partition)
{
	return t->partitions ? meta_partition_at(t->partitions, partition) : 0;
}

/* Statistics include deleted rows, which a column's new type or expression need not fit. */
static bool is_sampled(struct job *j, const struct meta_table *t, const struct meta_marks *marks,
                       int64_t schema)
{
	bool unfit = meta_marks_removed(marks) &&
	             (schema < t->schema_least || meta_table_generated_since(t, schema));
	j->part |= unfit;
	return !marks->vector && !unfit;
}

static void list(struct job *j, const struct meta_table *t)
{
	j->version = t->version;
	j->schema = t->schema;
	j->rows = t->rows;
	j->local = t->storage == META_LOCAL;
	j->uncached = meta_table_is_uncached(t);
	if (!j->local)
		j->s3 = json_loads(meta_volume_of(j->f->meta, t->properties,
		                                  (struct meta_volume){ .s3_json = j->f->s3_json })
		                           .s3_json,
		                   0, NULL);
	j->columns = json_array();
	for (size_t i = 0; i < t->n_columns; i++)
		(void)json_array_append_new(j->columns,
		                            json_pack("{s:s, s:s}", "name", t->columns[i].name,
		                                      "type", t->columns[i].type));
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets[k];
			if (is_sampled(j, t, &r->marks, r->schema))
				vec_push(&j->candidates,
				         (struct stats_candidate){
						 r->rows, 0, r->version, i, k,
						 .partition = position_of(t, r->partition) });
		}
	for (size_t i = 0; i < t->n_objects; i++)
		if (is_sampled(j, t, &t->objects[i].marks, t->objects[i].schema))
			vec_push(&j->candidates,
			         (struct stats_candidate){
					 t->objects[i].rows, t->objects[i].bytes,
					 t->objects[i].version, 0, i,
					 .partition = position_of(t, t->objects[i].partition) });
}

static int ask_external(struct job *j, struct cluster_affinity *a,
                        const struct cluster_node *compute, size_t n, struct err *err)
{
	if (!n)
		return err_set(err, -EHOSTUNREACH, "no compute node is alive");
	DATA_EACH(o, j->source->objects) {
		const size_t node =
			cluster_affinity_first(a, cluster_affinity_slot(data_text(o, "key")));
		const int64_t weight = json_integer_value(json_array_get(j->source->weights, o_at));
		(void)json_array_append(want_of(j, &compute[node], weight)->items, o);
	}
	return 0;
}

/* What is asked of each worker; -ENOENT: there is no such table. */
static int split(struct job *j, struct err *err)
{
	size_t n = 0, lost = 0;
	autofree struct cluster_node *nodes =
		cluster_list(j->f->cluster, 1u << META_BE | 1u << META_CN, &n);
	size_t n_compute = 0;
	autofree struct cluster_node *compute = xcalloc(n + 1, sizeof(*compute));
	autofree int64_t *ids = xcalloc(n + 1, sizeof(*ids));
	for (size_t i = 0; i < n; i++) {
		if (nodes[i].role != META_CN || !nodes[i].alive || nodes[i].draining)
			continue;
		ids[n_compute] = nodes[i].id;
		compute[n_compute++] = nodes[i];
	}
	_cleanup_(cluster_affinity_freep) struct cluster_affinity *by_key =
		cluster_affinity_new(ids, n_compute);
	if (j->source)
		return ask_external(j, by_key, compute, n_compute, err);
	meta_reader_begin(j->f->meta, &j->reader);
	meta_reader_narrow(&j->reader, &j->table, 1);
	meta_rdlock(j->f->meta);
	const struct meta_table *t = meta_table_by_id(j->f->meta, j->table);
	if (t) {
		list(j, t);
		j->files = j->candidates.n;
		j->part |= stats_choose(&j->candidates, t->partitions ? t->partitions->n : 0);
		j->forms = forms_of(j, t);
	}
	if (t && !j->local && n_compute && n_compute <= (size_t)t->buckets) {
		j->buckets = (size_t)t->buckets;
		j->owners = xcalloc(j->buckets, sizeof(*j->owners));
		cluster_affinity_buckets(ids, n_compute, j->buckets, j->owners);
	}
	for (size_t i = 0; t && i < j->candidates.n; i++) {
		const struct stats_candidate *p = &j->candidates.v[i];
		const struct meta_tablet *tablet = j->local ? &t->tablets[p->tablet] : NULL;
		lost += !(j->local ? ask_rowset(j, tablet, &tablet->rowsets[p->at], p->weight,
		                                nodes, n)
		                   : ask_object(j, &t->objects[p->at], p->weight, by_key, compute,
		                                n_compute));
	}
	meta_rdunlock(j->f->meta);
	if (!t)
		return err_set(err, -ENOENT, "the table is gone");
	j->part = j->part || lost;
	if (lost && !j->wants.n)
		return err_set(err, -EHOSTUNREACH, "no %s that has its rows is alive",
		               j->local ? "backend" : "compute node");
	return 0;
}

/* == the calls ================================================================================================ */
static json_t *message_of(const struct job *j, const struct want *w, int64_t rows)
{
	json_t *input = json_pack("{s:s, s:s, s:O, s:O}", "name", "t", "kind",
	                          j->local ? "tablets" : "objects", "columns", j->columns,
	                          j->local ? "tablets" : "objects", w->items);
	if (j->source)
		(void)json_object_update(input, j->source->input);
	if (j->forms)
		(void)json_object_set(input, "forms", j->forms);
	(void)json_object_set(input, "s3", j->s3);
	if (j->uncached)
		(void)json_object_set_new(input, "uncached", json_true());
	int64_t sample = rows ? w->rows * COLSTATS_SAMPLE_ROWS / rows + 1 : 0;
	return json_pack(
		"{s:i, s:I, s:I, s:I, s:b, s:O, s:o}", "v", RPC_VERSION, "table",
		(json_int_t)j->table, "timeout_ms", (json_int_t)STATS_FETCH_MS, "sample",
		(json_int_t)(sample > COLSTATS_SAMPLE_ROWS ? COLSTATS_SAMPLE_ROWS : sample), "part",
		(int)j->part, "weights", w->weights, "input", input);
}

static void take_answer(const struct want *w, const struct http_done *done, struct colstats **ret,
                        struct err *err)
{
	struct str body = { done->reply->body.p, done->reply->body.len };
	if (done->rc < 0) {
		*err = done->err;
	} else if (done->reply->status != 200) {
		_cleanup_json_ json_t *j = NULL;
		(void)data_json_parse(body, &j, NULL);
		const char *why = data_get_str(j, "error.message");
		(void)err_set(err, -EIO, "%s", why ? why : "no reason given");
	} else if (colstats_decode(body, ret, err) == 0) {
		return;
	}
	(void)err_wrap(err, "%s", w->node.rpc);
	log_debug("statistics: %s", err->msg);
}

/* A worker that has gone without a word would hold up the other tables. */
static bool call_should_stop(void *arg)
{
	const struct want *w = arg;
	struct cluster_node now;
	return w->f->should_stop(w->f->arg) ||
	       (cluster_node(w->f->cluster, w->node.id, &now) && !now.alive);
}

static int call_all(struct job *j, struct err *err)
{
	_cleanup_(http_batch_freep) struct http_batch *b = NULL;
	struct deadline by = deadline_in(STATS_FETCH_MS);
	char token[CLUSTER_TOKEN_MAX];
	struct http_done done;
	int64_t rows = 0;
	int rc = http_batch_new(http_node_tls(), &b, err);
	cluster_token(j->f->cluster, token);
	for (size_t i = 0; i < j->wants.n; i++)
		rows += j->wants.v[i].rows;
	for (size_t i = 0; rc == 0 && i < j->wants.n; i++) {
		struct want *w = &j->wants.v[i];
		_cleanup_json_ json_t *message = message_of(j, w, rows);
		w->url = xasprintf("http://%s/rpc/v1/stats", w->node.rpc);
		w->body = data_json_text(message);
		w->call = (struct http_call){ .method = "POST",
			                      .url = w->url,
			                      .bearer = *token ? token : NULL,
			                      .body = str_of(w->body),
			                      .content_type = "application/json",
			                      .by = by,
			                      .body_max = COLSTATS_BYTES_MAX,
			                      .should_stop = call_should_stop,
			                      .arg = w };
		w->f = j->f;
		rc = http_batch_add(b, &w->call, &w->reply, w, err);
	}
	while (rc == 0 && http_batch_next(b, by, &done, err) == 0)
		take_answer(done.tag, &done, &((struct want *)done.tag)->colstats, err);
	explicit_bzero(token, sizeof(token));
	return rc;
}

/* == what comes of them ======================================================================================= */
static int keep_sample(const struct job *j, const struct colstats *t, struct stats_table *to,
                       struct err *err)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *r = NULL;
	char id[17];
	if (!t->sample.len)
		return 0;
	int rc = xchg_reader_open_mem(t->sample.p, t->sample.len, &r, err);
	if (rc < 0)
		return rc;
	to->sample_rows = (int64_t)xchg_reader_rows(r);
	fd_random_hex(id, 8);
	to->sample_path = xasprintf("%s/%" PRId64 "-%s.rx", j->f->dir, j->table, id);
	return fd_write_file(to->sample_path, t->sample.p, t->sample.len, 0600, err);
}

/* From the rows for each byte of the files that were read. */
static int64_t estimate_rows(const struct job *j, const struct colstats *t)
{
	double bytes = 0;
	for (size_t i = 0; i < j->wants.n; i++)
		DATA_EACH(o, j->wants.v[i].colstats ? j->wants.v[i].items : NULL)
			bytes += (double)data_get_int(o, "bytes", 0);
	return t && bytes > 0 ? (int64_t)((double)j->source->bytes / bytes * (double)t->rows) : 0;
}

static int table_of(const struct job *j, struct colstats *t, struct stats_table **ret,
                    struct err *err)
{
	_cleanup_(stats_table_freep) struct stats_table *s = xcalloc(1, sizeof(*s));
	s->table = j->table;
	s->version = j->version;
	s->schema = j->schema;
	s->rows = j->source && !j->rows ? estimate_rows(j, t) : (int64_t)j->rows;
	s->bytes = j->source ? j->source->bytes : 0;
	s->taken_ts = clock_real_ms();
	s->n_columns = j->source ? j->source->n_columns : json_array_size(j->columns);
	s->columns = xcalloc(s->n_columns, sizeof(*s->columns));
	if (t && !colstats_is_of(t, j->columns))
		return err_set(err, -EBADMSG, "statistics of other columns");
	for (size_t at = 0, i = 0; t && at < s->n_columns; at++) {
		struct stats_column *c = &s->columns[at];
		c->absent = j->source && j->source->absent[at];
		if (c->absent)
			continue;
		c->distinct = colstats_distinct(t, i, s->rows);
		c->nulls = colstats_nulls(t, i, s->rows);
		c->min = TAKE_PTR(t->columns[i].min);
		c->max = TAKE_PTR(t->columns[i].max);
		i++;
	}
	s->seen = t ? t->seen : 0;
	s->complete = t && !j->source && t->rows == s->rows;
	int rc = t ? keep_sample(j, t, s, err) : 0;
	if (rc == 0)
		*ret = TAKE_PTR(s);
	return rc;
}

static int run_job(struct job *j, struct stats_table **ret, struct err *err)
{
	_cleanup_(colstats_freep) struct colstats *whole = NULL;
	struct err why = ERR_INIT;
	int rc = split(j, err);
	if (rc == 0)
		rc = call_all(j, &why);
	if (rc < 0 && why.code)
		*err = why;
	if (rc < 0)
		return rc;
	struct colstats **parts = xcalloc(j->wants.n + 1, sizeof(struct colstats *));
	size_t n = 0;
	for (size_t i = 0; i < j->wants.n; i++)
		if (j->wants.v[i].colstats) {
			parts[n] = j->wants.v[i].colstats;
			parts[n++]->weight = j->wants.v[i].rows;
		}
	/* Some workers' are better than nothing: what they lack is estimated. */
	if (j->wants.n && !n) {
		*err = why;
		rc = why.code ? why.code : err_set(err, -ETIMEDOUT, "no worker answered in time");
	} else if (n) {
		rc = colstats_merge(parts, n, j->part && n > 1, COLSTATS_SAMPLE_ROWS, &whole, err);
	}
	free(parts);
	return rc < 0 ? rc : table_of(j, whole, ret, err);
}

int stats_fetch(const struct stats_fetch *f, int64_t table, struct stats_table **ret,
                size_t *ret_files, struct err *err)
{
	__attribute__((cleanup(job_clear))) struct job j = { .f = f, .table = table };
	const int rc = run_job(&j, ret, err);
	*ret_files = j.files;
	return rc;
}

int stats_fetch_external(const struct stats_fetch *f, int64_t id, const struct stats_source *source,
                         struct stats_table **ret, struct err *err)
{
	__attribute__((cleanup(job_clear))) struct job j = { .f = f,
		                                             .table = id,
		                                             .source = source,
		                                             .version = source->version,
		                                             .schema = source->schema,
		                                             .rows = (uint64_t)source->rows,
		                                             .part = true,
		                                             .columns = json_incref(json_object_get(
								     source->input, "columns")) };
	return run_job(&j, ret, err);
}
