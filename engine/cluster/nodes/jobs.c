#include "engine/cluster/nodes/jobs.h"

#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/common/background/background.h"
#include "lib/base/log.h"
#include "lib/net/node_tls.h"

/* Neither moves nor catch-ups take all threads. */
enum { RUNNERS = 9, RUNNERS_OF_A_KIND = 4 };
enum { WAIT_MS = 200, RETRY_MS = 2000, RETRY_STEPS = 15 };

void cluster_jobs_add(struct cluster *c, uint64_t term, enum cluster_job_kind kind,
                      struct cluster_move move)
{
	struct cluster_job *job = xmalloc(sizeof(*job));
	*job = (struct cluster_job){ .kind = kind, .move = move, .term = term };
	pthread_mutex_lock(&c->lock);
	vec_push(&c->jobs, job);
	pthread_mutex_unlock(&c->lock);
}

struct cluster_job *cluster_jobs(struct cluster *c, size_t *ret_n)
{
	pthread_mutex_lock(&c->lock);
	struct cluster_job *all = xcalloc(c->jobs.n + 1, sizeof(*all));
	*ret_n = c->jobs.n;
	for (size_t i = 0; i < c->jobs.n; i++)
		all[i] = *c->jobs.v[i];
	pthread_mutex_unlock(&c->lock);
	return all;
}

static bool is_given_up(const struct cluster_job *job)
{
	return job->kind == CLUSTER_MOVE && job->failures;
}

void cluster_jobs_prune(struct cluster *c, uint64_t term)
{
	int64_t now = clock_mono_ms();
	size_t kept = 0;
	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; i < c->jobs.n; i++) {
		struct cluster_job *job = c->jobs.v[i];
		const struct cluster_live *to = cluster_find(c, job->move.to);
		bool dead = job->move.to && (!to || !to->node.alive);
		if (!job->running &&
		    (job->term != term || dead || (is_given_up(job) && job->due_ms <= now)))
			free(job);
		else
			c->jobs.v[kept++] = job;
	}
	c->jobs.n = kept;
	pthread_mutex_unlock(&c->lock);
}

static struct cluster_job *next_job(struct cluster *c)
{
	struct cluster_job *due[CLUSTER_MOVE + 1] = { 0 };
	size_t running[CLUSTER_MOVE + 1] = { 0 };
	int64_t now = clock_mono_ms();
	for (size_t i = 0; i < c->jobs.n; i++) {
		struct cluster_job *job = c->jobs.v[i];
		running[job->kind] += job->running;
		if (!due[job->kind] && !job->running && !is_given_up(job) && job->due_ms <= now)
			due[job->kind] = job;
	}
	for (size_t kind = 0; kind < ARRAY_LEN(due); kind++)
		if (due[kind] && running[kind] < RUNNERS_OF_A_KIND)
			return due[kind];
	return NULL;
}

static void remove_job(struct cluster *c, struct cluster_job *job)
{
	size_t kept = 0;
	for (size_t i = 0; i < c->jobs.n; i++)
		if (c->jobs.v[i] != job)
			c->jobs.v[kept++] = c->jobs.v[i];
	c->jobs.n = kept;
	free(job);
}

/* Whether it is done. */
static bool attempt(struct cluster *c, struct http_client **http, struct cluster_job *job)
{
	struct err err = ERR_INIT;
	int rc = *http ? 0 : http_client_new(http_node_tls(), http, &err);
	if (rc == 0)
		rc = cluster_job_run(c, *http, job, &err);
	if (rc < 0 && !job->failures && !atomic_load(&c->stopping))
		log_warn("tablet=%lld backend=%lld %s failed: %s", (long long)job->move.tablet,
		         (long long)job->move.to, job->move.why, err.msg);
	if (rc <= 0 && !atomic_load(&c->stopping))
		background_report(BACKGROUND_REPAIR, rc < 0 ? &err : NULL, "backend %lld",
		                  (long long)job->move.to);
	job->failures += rc < 0 && job->failures < RETRY_STEPS;
	job->due_ms = clock_mono_ms() + (rc < 0 ? (int64_t)RETRY_MS * job->failures : WAIT_MS);
	(void)snprintf(job->message, sizeof(job->message), "%.255s", err.msg);
	return rc == 0;
}

static void *runner_main(void *arg)
{
	struct cluster *c = arg;
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	pthread_mutex_lock(&c->lock);
	while (!c->stop) {
		struct cluster_job *job = next_job(c);
		if (!job) {
			(void)pthread_cond_wait(&c->work, &c->lock);
			continue;
		}
		struct cluster_job copy = *job;
		job->running = true;
		pthread_mutex_unlock(&c->lock);
		bool done = attempt(c, &http, &copy);
		pthread_mutex_lock(&c->lock);
		*job = copy;
		if (done)
			remove_job(c, job);
	}
	pthread_mutex_unlock(&c->lock);
	return NULL;
}

void cluster_jobs_wake(struct cluster *c)
{
	pthread_t thread;
	pthread_mutex_lock(&c->lock);
	while (c->runners.n < RUNNERS && c->runners.n < c->jobs.n &&
	       pthread_create(&thread, NULL, runner_main, c) == 0)
		vec_push(&c->runners, thread);
	if (c->jobs.n)
		pthread_cond_broadcast(&c->work);
	pthread_mutex_unlock(&c->lock);
}

void cluster_jobs_stop(struct cluster *c)
{
	pthread_cond_broadcast(&c->work);
	for (size_t i = 0; i < c->runners.n; i++)
		(void)pthread_join(c->runners.v[i], NULL);
	cluster_jobs_prune(c, 0);
	vec_free(&c->runners);
	vec_free(&c->jobs);
}

bool cluster_replica_is_bad(struct cluster *c, int64_t node, int64_t tablet)
{
	bool bad = false;
	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; i < c->jobs.n; i++) {
		const struct cluster_job *job = c->jobs.v[i];
		bad |= job->kind == CLUSTER_CATCH_UP && job->failures && job->move.to == node &&
		       job->move.tablet == tablet;
	}
	pthread_mutex_unlock(&c->lock);
	return bad;
}
