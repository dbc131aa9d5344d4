#include "engine/cluster/nodes/health.h"

#include <errno.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/replicas.h"
#include "engine/catalog/state/frontends.h"
#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/cluster/nodes/location.h"
#include "lib/data/json.h"

enum count {
	TABLES,
	PARTITIONS,
	TABLETS,
	REPLICAS,
	UNHEALTHY,
	UNWRITABLE,
	MISPLACED,
	CLONING,
	FAILED,
	COUNTS
};
static const char *const count_names[COUNTS] = { "tables",    "partitions", "tablets",
	                                         "replicas",  "unhealthy",  "unwritable",
	                                         "misplaced", "cloning",    "failed" };

struct survey {
	struct meta *meta;
	const struct cluster_node *nodes; /* one more than n, which is dead */
	const struct cluster_label *labels;
	const bool *checked;
	size_t n;
	const struct cluster_job *jobs; /* by tablet */
	size_t n_jobs;
	json_t *sole;
};

static int by_tablet(const void *a, const void *b)
{
	int64_t x = ((const struct cluster_job *)a)->move.tablet,
		y = ((const struct cluster_job *)b)->move.tablet;
	return (x > y) - (x < y);
}

static bool listed(json_t *db, enum count as, const struct meta_tablet *t, bool applies)
{
	enum { IDS_MAX = 1000 };
	if (!applies)
		return false;
	if (!json_object_get(db, "ids"))
		json_object_set_new(
			db, "ids",
			json_pack("{s:[], s:[], s:[]}", "unhealthy", "cloning", "failed"));
	json_t *ids = json_object_get(json_object_get(db, "ids"), count_names[as]);
	if (json_array_size(ids) < IDS_MAX)
		json_array_append_new(ids, json_integer(t->id));
	return true;
}

static void count_tablet(const struct survey *s, const struct meta_table *table,
                         const struct meta_tablet *t, size_t counts[COUNTS], json_t *db)
{
	size_t alive = 0, complete = 0;
	unsigned current = 0;
	bool misplaced = false;
	for (size_t r = 0; r < t->n_replicas; r++) {
		size_t i = cluster_place_of(s->nodes, s->n, t->replicas[r]);
		alive += s->nodes[i].alive;
		misplaced |= !cluster_location_matches(cluster_location_of(table->properties),
		                                       s->labels[i].text);
		if (!s->nodes[i].alive || meta_lag_mark(s->meta, t->replicas[r], t->id))
			continue;
		current |= 1U << r;
		complete += s->checked[i];
	}
	for (size_t r = 0; r < t->n_replicas; r++)
		if (!(current & ~(1U << r)) && !data_find_int(s->sole, "node", t->replicas[r]))
			json_array_append_new(
				s->sole,
				json_pack("{s:I, s:o}", "node", (json_int_t)t->replicas[r], "table",
			                  json_sprintf("%s.%s", table->db, table->name)));
	const struct cluster_job key = { .move.tablet = t->id };
	const struct cluster_job *job = bsearch(&key, s->jobs, s->n_jobs, sizeof(key), by_tablet);
	counts[REPLICAS] += t->n_replicas;
	counts[UNHEALTHY] += listed(db, UNHEALTHY, t, complete < (size_t)table->replication_num);
	counts[UNWRITABLE] += alive < meta_write_quorum(table, t);
	counts[MISPLACED] += misplaced;
	counts[CLONING] += listed(db, CLONING, t, job != NULL);
	counts[FAILED] += listed(db, FAILED, t, job && job->failures);
}

static void add_counts(json_t *to, const size_t counts[COUNTS])
{
	for (size_t i = 0; i < COUNTS; i++)
		if (counts[i])
			json_object_set_new(to, count_names[i],
			                    json_integer(data_get_int(to, count_names[i], 0) +
			                                 (json_int_t)counts[i]));
}

static void count_tables(const struct survey *s, json_t *dbs, json_t *total)
{
	_cleanup_json_ json_t *by_name = json_object();
	size_t at = 0;
	meta_rdlock(s->meta);
	for (const char *name; (name = meta_next_db(s->meta, &at));) {
		json_t *db = json_pack("{s:I, s:s}", "id", (json_int_t)meta_db_id(s->meta, name),
		                       "name", name);
		json_array_append_new(dbs, db);
		json_object_set(by_name, name, db);
	}
	at = 0;
	for (const struct meta_table *t; (t = meta_next_table(s->meta, NULL, &at));) {
		if (t->view)
			continue;
		size_t counts[COUNTS] = { [TABLES] = 1,
			                  [PARTITIONS] = t->partitions ? t->partitions->n : 1,
			                  [TABLETS] = t->n_tablets };
		for (size_t i = 0; i < t->n_tablets; i++)
			count_tablet(s, t, &t->tablets[i], counts, json_object_get(by_name, t->db));
		add_counts(json_object_get(by_name, t->db), counts);
		add_counts(total, counts);
	}
	meta_rdunlock(s->meta);
}

static const char *state_of(const struct cluster_job *job)
{
	if (job->running)
		return "RUNNING";
	if (job->failures)
		return "FAILED";
	return job->barrier ? "WAITING" : "PENDING";
}

int cluster_health_here(struct cluster *c, json_t **ret, struct err *err)
{
	uint64_t term = meta_term(c->meta);
	size_t n = 0, n_jobs = 0;
	if (!term)
		return err_set(err, -EAGAIN, "this front end does not lead");
	autofree struct cluster_node *nodes = cluster_list(c, 1U << META_BE, &n);
	nodes = xreallocarray(nodes, n + 1, sizeof(*nodes));
	nodes[n] = (struct cluster_node){ 0 };
	autofree bool *checked = xcalloc(n + 1, sizeof(*checked));
	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; i < n; i++)
		checked[i] = cluster_is_checked(cluster_find(c, nodes[i].id), term);
	pthread_mutex_unlock(&c->lock);
	autofree struct cluster_job *jobs = cluster_jobs(c, &n_jobs);
	qsort(jobs, n_jobs, sizeof(*jobs), by_tablet);
	json_t *dbs = json_array(), *total = json_object(), *list = json_array();
	autofree struct cluster_label *labels = cluster_labels(c->meta, nodes, n);
	const struct survey s = { c->meta, nodes, labels, checked, n, jobs, n_jobs, json_array() };
	count_tables(&s, dbs, total);
	for (const struct cluster_job *job = jobs; job < jobs + n_jobs; job++)
		if (job->kind != CLUSTER_CHECK)
			json_array_append_new(list,
			                      json_pack("{s:I, s:s, s:s, s:I, s:I, s:o}", "tablet",
			                                (json_int_t)job->move.tablet, "reason",
			                                job->move.why, "state", state_of(job),
			                                "from", (json_int_t)job->move.from, "to",
			                                (json_int_t)job->move.to, "message",
			                                data_json_string(job->message, "")));
	*ret = json_pack("{s:o, s:o, s:o, s:o}", "dbs", dbs, "total", total, "jobs", list, "sole",
	                 s.sole);
	return 0;
}

int cluster_health(struct cluster *c, json_t **ret, struct err *err)
{
	struct deadline by = deadline_in(META_ASK_MS);
	int rc = 0;
	do
		rc = meta_follows(c->meta) ? meta_ask_leader(c->meta, CLUSTER_HEALTH, json_object(),
		                                             META_ASK_AGAIN, by, ret, err)
		                           : cluster_health_here(c, ret, err);
	while (meta_try_again(c->meta, rc, by));
	return rc == -EAGAIN ? err_set(err, rc, "Replica health is unknown: no front end leads")
	                     : rc;
}
