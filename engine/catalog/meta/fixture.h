/* Test fixture: a catalog in a temporary directory. Commands are JSON with ' for ". */
#ifndef ROOST_ENGINE_META_FIXTURE_H
#define ROOST_ENGINE_META_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/state/meta.h"
#include "engine/catalog/log/log.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/state.h"
#include "engine/catalog/meta/txn.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static inline int make_dir(void **state)
{
	char dir[] = "/tmp/roost-meta-XXXXXX";
	if (!mkdtemp(dir))
		return -1;
	*state = xstrdup(dir);
	return 0;
}

static inline int drop_dir(void **state)
{
	struct err err = ERR_INIT;
	int rc = fd_rm_rf(*state, &err);
	free(*state);
	return rc;
}

static inline struct meta *open_meta(const char *dir)
{
	struct meta *m = NULL;
	struct err err = ERR_INIT;
	int rc = meta_open(dir, &m, &err);
	if (rc < 0)
		fprintf(stderr, "%s\n", err.msg);
	assert_int_equal(rc, 0);
	return m;
}

/* Submits JSON written with ' for ". Returns the code; the result's `field` in *ret. */
static inline int run(struct meta *m, enum meta_command command, const char *text,
                      const char *field, int64_t *ret)
{
	autofree char *quoted = xstrdup(text);
	for (char *c = quoted; *c; c++)
		if (*c == '\'')
			*c = '"';
	struct err err = ERR_INIT;
	json_t *p = NULL;
	assert_int_equal(data_json_parse(str_of(quoted), &p, &err), 0);
	_cleanup_json_ json_t *result = NULL;
	int rc = meta_submit(m, command, p, &result, &err);
	if (rc == 0)
		assert_true(json_is_object(result));
	else
		assert_true(err.code == rc && err.msg[0]);
	if (field)
		*ret = data_get_int(result, field, -1);
	return rc;
}

#define TABLE_HEAD                                                                               \
	"{'db':'d','name':'%s','columns':[{'name':'k','type':'BIGINT','declared':'bigint',"      \
	"'nullable':false,'key':true},{'name':'V','type':'VARCHAR','declared':'varchar(20)',"    \
	"'nullable':true,'key':false,'default':'x'}],'keys_type':'DUPLICATE','keys':['k'],"      \
	"'distribution':['K'],'buckets':2,'replication_num':1,'storage':'%s','properties':{'p':" \
	"'q'},'comment':'two\\nlines'%s}"

/* Database d with two BEs, table t (local, two tablets on BE 1 and 2) and table b (bucket). */
static inline void populate(struct meta *m, int64_t be[2])
{
	assert_int_equal(run(m, META_CREATE_DATABASE, "{'name':'d'}", NULL, NULL), 0);
	assert_int_equal(run(m, META_ADD_NODE,
	                     "{'role':'be','host':'be-0','heartbeat_port':9050,'ts':1}", "id",
	                     &be[0]),
	                 0);
	assert_int_equal(run(m, META_ADD_NODE,
	                     "{'role':'be','host':'be-1','heartbeat_port':9050,'ts':2}", "id",
	                     &be[1]),
	                 0);
	autofree char *places =
		xasprintf(",'replicas':[[%lld],[%lld]]", (long long)be[0], (long long)be[1]);
	autofree char *local = xasprintf(TABLE_HEAD, "t", "local", places);
	autofree char *bucket = xasprintf(TABLE_HEAD, "b", "bucket", "");
	assert_int_equal(run(m, META_CREATE_TABLE, local, NULL, NULL), 0);
	assert_int_equal(run(m, META_CREATE_TABLE, bucket, NULL, NULL), 0);
}

/* The state as text: two states are the same when their snapshots are. */
static inline char *text_of(struct meta *m)
{
	_cleanup_buf_ struct buf out = BUF_INIT(1 << 24);
	meta_snapshot_encode(&m->state, &out);
	return buf_take(&out);
}

/* The same after a restart, from the log and from a snapshot. */
static inline struct meta *reopened_twice(struct meta *m, const char *dir)
{
	struct err err = ERR_INIT;
	autofree char *before = text_of(m);
	meta_close(m);
	m = open_meta(dir);
	autofree char *replayed = text_of(m);
	assert_string_equal(before, replayed);
	assert_int_equal(meta_log_snapshot(m->log, str_of(before), &err), 0);
	meta_close(m);
	m = open_meta(dir);
	autofree char *decoded = text_of(m);
	assert_string_equal(before, decoded);
	return m;
}

static inline void load_into_t(struct meta *m, const char *label, int64_t *ret_txn)
{
	struct err err = ERR_INIT;
	_cleanup_meta_txn_ struct meta_txn_begun b;
	struct meta_txn_request rq = { .db = "d", .table = "t", .label = label, .user = "root" };
	assert_int_equal(meta_txn_begin(m, &rq, &b, &err), 0);
	_cleanup_json_ json_t *rowsets =
		json_pack("[{s:I, s:s, s:i, s:i, s:s}]", "tablet",
	                  (json_int_t)data_get_int(b.output, "tablets.1.id", 0), "id", b.query,
	                  "rows", 3, "bytes", 100, "crc", "0123abcd");
	int64_t version = 0;
	assert_int_equal(meta_txn_commit(m, b.txn, 3, 100, rowsets, &version, &err), 0);
	assert_true(version > 1);
	*ret_txn = b.txn;
}

#endif
