#include "engine/catalog/state/meta.h"

#include <errno.h>
#include <pthread.h>

#include "engine/catalog/meta/ids_conflict.h"
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/log/log.h"
#include "engine/catalog/meta/checkpoint.h"
#include "engine/catalog/meta/load_outcome.h"
#include "engine/catalog/meta/quorum.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/meta/read_view.h"
#include "engine/common/rpc.h"
#include "lib/data/json.h"

enum { COMMAND_MAX = META_LOG_RECORD_MAX };

/* ---- from log to state ---- */

int meta_apply_at(struct meta *m, uint64_t index, const json_t *command, json_t **ret_result,
                  struct err *err)
{
	m->writer_waits = true;
	pthread_rwlock_wrlock(&m->lock);
	m->writer_waits = false;
	meta_read_views_before(m, command);
	_cleanup_json_ json_t *ending = meta_loads_ending(m, command);
	int rc = meta_apply(&m->state, command, ret_result, err);
	m->state.applied = (int64_t)index;
	meta_read_views_after(m, command, rc == 0);
	if (rc == 0)
		meta_written_ids_note(m, command);
	atomic_store(&m->cluster_id, m->state.cluster_id);
	atomic_store(&m->level, m->state.level);
	meta_changes_note(m, command);
	pthread_rwlock_unlock(&m->lock);
	meta_loads_report(m, ending);
	return rc;
}

int meta_take_record(struct meta *m, uint64_t index, struct str bytes, struct meta_own *own,
                     struct err *err)
{
	_cleanup_json_ json_t *command = NULL;
	_cleanup_json_ json_t *result = NULL;
	int rc = own ? 0 : data_json_parse(bytes, &command, err);
	if (own)
		own->rc = meta_apply_at(m, index, own->command, own->ret_result, own->err);
	else if (rc == 0)
		rc = meta_apply_at(m, index, command, &result, err);
	meta_log_seal(m->log, meta_level(m));
	meta_checkpoint_poll(m);
	/* A refusal was a refusal when it was submitted, too: the state has not changed. */
	return rc == -EBADMSG || rc == -EINVAL ? rc : 0;
}

void meta_take_state(struct meta *m, struct meta_state *state)
{
	pthread_rwlock_wrlock(&m->lock);
	meta_read_views_expire(m);
	struct meta_state old = m->state;
	m->state = *state;
	meta_written_ids_assume(m);
	meta_changes_note(m, NULL);
	atomic_store(&m->cluster_id, m->state.cluster_id);
	atomic_store(&m->level, m->state.level);
	pthread_rwlock_unlock(&m->lock);
	meta_log_seal(m->log, meta_level(m));
	meta_state_free(&old);
	free(state);
}

void meta_close(struct meta *m)
{
	if (!m)
		return;
	meta_quorum_stop(m->quorum);
	m->quorum = NULL;
	meta_checkpoint_wait(m);
	if (m->damaged)
		meta_make_snapshot(m);
	vec_free(&m->materialized.ids);
	pthread_mutex_destroy(&m->materialized.lock);
	meta_log_close(m->log);
	meta_txns_free(&m->txns);
	meta_read_views_free(m->views);
	meta_state_free(&m->state);
	pthread_mutex_destroy(&m->writer);
	pthread_mutex_destroy(&m->readers_lock);
	pthread_mutex_destroy(&m->members);
	pthread_rwlock_destroy(&m->lock);
	pthread_rwlock_destroy(&m->answer.lock);
	meta_config_free(&m->config);
	free(m);
}

static int append_and_apply(struct meta *m, struct str bytes, struct meta_own *own, struct err *err)
{
	uint64_t index = 0;
	int rc = meta_log_append(m->log, bytes, &index, err);
	if (rc < 0)
		return err_wrap(err, "the change is not saved");
	(void)meta_take_record(m, index, bytes, own, err);
	return own->rc;
}

/* Alone, a command is on disk and applied when the next begins; with others, many are on their way at once. */
static int commit_here(struct meta *m, struct str bytes, struct meta_own *own, struct err *err)
{
	pthread_mutex_lock(&m->writer);
	struct meta_quorum *q = m->quorum;
	int rc = q ? 0 : append_and_apply(m, bytes, own, err);
	pthread_mutex_unlock(&m->writer);
	return q ? meta_quorum_submit(q, bytes, own, err) : rc;
}

int meta_submit_command(struct meta *m, uint64_t term, const json_t *whole, json_t **ret_result,
                        struct err *err)
{
	const char *name = data_get_str(whole, "c");
	_cleanup_json_ json_t *result = NULL;
	_cleanup_buf_ struct buf bytes = BUF_INIT(COMMAND_MAX);
	if (data_json_dump(whole, &bytes) < 0)
		return err_cause(err, RPC_CAUSE_LIMIT,
		                 err_set(err, SQL_ERR(1105), "%s: a change of more than %d bytes",
		                         name ? name : "?", COMMAND_MAX));
	/* What a restart could not read back must not be written; and what is applied is what is written. */
	_cleanup_json_ json_t *back = NULL;
	if (data_json_parse((struct str){ bytes.p, bytes.len }, &back, err) < 0)
		return err->code = SQL_ERR(1105);
	struct meta_own own = { .command = back, .ret_result = &result, .err = err, .term = term };
	struct deadline by = deadline_in(META_ASK_MS);
	int rc = 0;
	do
		rc = !term && meta_follows(m)
		             ? meta_ask_submit(m, back, &result, err)
		             : commit_here(m, (struct str){ bytes.p, bytes.len }, &own, err);
	while (!term && meta_try_again(m, rc, by));
	if (rc == 0 && ret_result)
		*ret_result = TAKE_PTR(result);
	return rc;
}

int meta_submit_in(struct meta *m, uint64_t term, enum meta_command command, json_t *payload,
                   json_t **ret_result, struct err *err)
{
	_cleanup_json_ json_t *whole = json_pack("{s:s, s:o, s:i}", "c", meta_command_name(command),
	                                         "p", payload, "v", meta_level(m));
	if (!whole || !json_is_object(json_object_get(whole, "p")))
		return err_set(err, SQL_ERR(1105),
		               "%s: not a valid request (text that is not "
		               "UTF-8?)",
		               meta_command_name(command));
	return meta_submit_command(m, term, whole, ret_result, err);
}

int meta_submit(struct meta *m, enum meta_command command, json_t *payload, json_t **ret_result,
                struct err *err)
{
	return meta_submit_in(m, 0, command, payload, ret_result, err);
}

int64_t meta_cluster_id(const struct meta *m)
{
	return atomic_load(&m->cluster_id);
}

int64_t meta_last_applied(struct meta *m)
{
	meta_rdlock(m);
	int64_t applied = m->state.applied;
	meta_rdunlock(m);
	return applied;
}

int64_t meta_ddl_index(struct meta *m)
{
	meta_rdlock(m);
	int64_t ddl_index = m->ddl_index;
	meta_rdunlock(m);
	return ddl_index;
}

json_t *meta_storage_owner(struct meta *m)
{
	_cleanup_json_ json_t *definition = meta_definition(m, META_OWNER, STR_LIT(META_OWNER));
	return json_incref(json_object_get(definition, "is"));
}

char *meta_lineage(struct meta *m)
{
	_cleanup_json_ json_t *owner = meta_storage_owner(m);
	const char *branch = data_text(owner, "branch");
	return xasprintf("%lld%s%s", (long long)meta_cluster_id(m), *branch ? "-" : "", branch);
}

char *meta_objects_folder(struct meta *m, const char *path)
{
	autofree char *lineage = meta_lineage(m);
	path = path ? path : "";
	return xasprintf("%s%stables/%s-%llu/", path,
	                 *path && !str_ends(str_of(path), "/") ? "/" : "", lineage,
	                 (unsigned long long)meta_generation(m));
}
