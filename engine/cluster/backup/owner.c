#include "engine/cluster/backup/owner.h"

#include <errno.h>

#include "engine/catalog/meta/copy.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/common/s3/conditional.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	TOKEN_BYTES = 16,
	BRANCH_BYTES = 4,
	RECORD_MAX = 256,
	RECORDS_KEPT = 2,
	FORKS_DEEP_MAX = 1000
};
enum { LOST = S3_EXISTS };

static json_t *random_text(size_t bytes)
{
	char text[2 * TOKEN_BYTES + 1];
	fd_random_hex(text, bytes);
	return json_string(text);
}

static int list_records(const struct backup_bucket *b, const char *lineage, json_t **ret_keys,
                        int64_t *ret_last, struct err *err)
{
	autofree char *folder = xasprintf("%sowners/%s/", b->prefix, lineage);
	int rc = backup_bucket_list(b, folder, ret_keys, err);
	*ret_last = 0;
	DATA_EACH(key, *ret_keys)
		*ret_last = strtoll(json_string_value(key) + strlen(folder), NULL, 10);
	return rc;
}

/* Creates the record that the catalog names, unless it exists. 0, LOST or a failure. */
static int claim(const struct backup_bucket *b, struct meta *m, bool exists, struct err *err)
{
	_cleanup_json_ json_t *own = meta_storage_owner(m);
	_cleanup_buf_ struct buf found = BUF_INIT(RECORD_MAX);
	autofree char *lineage = meta_lineage(m);
	autofree char *key = xasprintf("%sowners/%s/%020lld", b->prefix, lineage,
	                               (long long)data_get_int(own, "sequence", 0));
	int rc = exists ? S3_EXISTS
	                : backup_bucket_create(b, key, str_of(data_text(own, "token")), err);
	if (rc != S3_EXISTS)
		return rc;
	rc = backup_bucket_get(b, key, &found, err);
	return rc < 0 || data_is(own, "token", buf_cstr(&found)) ? rc : LOST;
}

/* The token is logged before it is written, so that the next leader recognizes it. fields is stolen. */
static int advance(const struct backup_bucket *b, struct meta *m, uint64_t term, json_t *fields,
                   struct err *err)
{
	_cleanup_json_ json_t *own = meta_storage_owner(m);
	json_object_set_new(fields, "sequence", json_integer(data_get_int(own, "sequence", 0) + 1));
	json_object_set_new(fields, "token", random_text(TOKEN_BYTES));
	int rc = meta_submit_in(
		m, term, own ? META_REDEFINE : META_DEFINE,
		json_pack("{s:s, s:s, s:o}", "kind", META_OWNER, "name", META_OWNER, "is", fields),
		NULL, err);
	return rc < 0 ? rc : claim(b, m, false, err);
}

static int fork_from(const struct backup_bucket *b, struct meta *m, uint64_t term,
                     const char *parent, int64_t last, struct err *err)
{
	int rc = advance(b, m, term,
	                 json_pack("{s:o, s:s, s:I, s:I, s:I}", "branch", random_text(BRANCH_BYTES),
	                           "parent", parent, "parent_sequence", (json_int_t)last,
	                           "generation", (json_int_t)meta_generation(m), "forked_ts",
	                           (json_int_t)clock_real_ms()),
	                 err);
	autofree char *lineage = meta_lineage(m);
	if (strcmp(lineage, parent) != 0)
		log_warn("this catalog was cloned or restored, or its clone is running: it "
		         "continues in object storage as lineage=%s and deletes nothing of lineage "
		         "%s",
		         lineage, parent);
	return rc;
}

static int publish(const struct backup_bucket *b, struct meta *m, uint64_t *published,
                   struct err *err)
{
	_cleanup_json_ json_t *own = meta_storage_owner(m);
	if (!json_object_get(own, "branch"))
		return 0;
	_cleanup_json_ json_t *used = backup_used_objects(m);
	_cleanup_buf_ struct buf text = BUF_INIT(META_COPY_MAX);
	autofree char *folder = meta_objects_folder(m, b->prefix), *lineage = meta_lineage(m);
	(void)buf_addf(&text, "%s\n%lld\n", data_text(own, "parent"),
	               (long long)data_get_int(own, "parent_sequence", 0));
	DATA_EACH(key, used)
		if (!str_starts(data_str(key), folder))
			(void)buf_addf(&text, "%s\n", json_string_value(key));
	uint64_t hash = str_hash(buf_str(&text), meta_term(m));
	autofree char *key =
		xasprintf("%sforks/%lld/%s", b->prefix, (long long)meta_cluster_id(m), lineage);
	int rc = hash == *published ? 0 : backup_bucket_put(b, key, buf_str(&text), err);
	*published = rc == 0 ? hash : 0;
	return rc;
}

static void probe_store(const struct backup_bucket *b)
{
	struct err why = ERR_INIT;
	const struct s3_wait wait = backup_bucket_wait(b);
	autofree char *folder = xasprintf("%sowners/", b->prefix);
	if (s3_check_conditional(b->client, &b->target, folder, &wait, &why) == -ENOTSUP)
		log_warn("%s, so a clone of this cluster must not run beside it", why.msg);
}

int backup_owner_check(const struct backup_bucket *b, struct meta *m, bool renew,
                       struct backup_owner *o, struct err *err)
{
	uint64_t term = meta_term(m);
	_cleanup_json_ json_t *own = meta_storage_owner(m), *records = NULL;
	autofree char *lineage = meta_lineage(m);
	int64_t sequence = data_get_int(own, "sequence", 0), last = 0;
	int rc = term ? list_records(b, lineage, &records, &last, err)
	              : err_set(err, -EAGAIN, "this front end does not lead");
	if (rc < 0)
		return rc;
	if (last > sequence || (uint64_t)data_get_int(own, "generation", 0) != meta_generation(m))
		rc = LOST;
	else if (own)
		rc = claim(b, m, last == sequence, err);
	if (rc == 0 && !o->inspected) {
		probe_store(b);
		rc = backup_find_foreign_write(b, m, err);
		o->inspected = rc == 0;
		rc = rc > 0 ? LOST : rc;
	}
	if (rc == 0 && renew)
		rc = advance(b, m, term, json_object(), err);
	const struct s3_wait wait = backup_bucket_wait(b);
	for (size_t i = 0; rc == 0 && renew && i + RECORDS_KEPT < json_array_size(records); i++)
		(void)s3_delete(b->client, &b->target,
		                json_string_value(json_array_get(records, i)), &wait, err);
	if (rc == LOST)
		rc = fork_from(b, m, term, lineage, last, err);
	if (rc == LOST)
		return err_set(err, -EEXIST, "another cluster has taken this one's new lineage");
	return rc < 0 ? rc : publish(b, m, &o->published, err);
}

struct fork {
	const char *lineage;
	struct str parent, objects;
	int64_t parent_sequence;
};

static int each_fork(const struct backup_bucket *b, const char *lineage,
                     void (*fn)(void *arg, const struct fork *f), void *arg, struct err *err)
{
	_cleanup_json_ json_t *keys = NULL;
	autofree char *folder =
		xasprintf("%sforks/%.*s/", b->prefix, (int)strcspn(lineage, "-"), lineage);
	int rc = backup_bucket_list(b, folder, &keys, err);
	DATA_EACH(key, keys) {
		_cleanup_buf_ struct buf text = BUF_INIT(META_COPY_MAX);
		struct fork f = { .lineage = json_string_value(key) + strlen(folder) };
		struct str sequence;
		if (backup_bucket_get(b, json_string_value(key), &text, err) < 0)
			return err->code;
		f.objects = buf_str(&text);
		if (!str_split(&f.objects, '\n', &f.parent) ||
		    !str_split(&f.objects, '\n', &sequence) ||
		    str_to_i64(sequence, &f.parent_sequence) < 0)
			return err_set(err, -EBADMSG, "%s is damaged", json_string_value(key));
		fn(arg, &f);
	}
	return rc;
}

static void spare(void *keys, const struct fork *f)
{
	for (struct str rest = f->objects, key; str_split(&rest, '\n', &key);)
		(void)json_object_deln(keys, key.p, key.len);
}

int backup_spare_shared(const struct backup_bucket *b, struct meta *m, json_t *keys,
                        struct err *err)
{
	autofree char *lineage = meta_lineage(m);
	return each_fork(b, lineage, spare, keys, err);
}

struct search {
	const char *parent;
	int64_t last;
	json_t *found;
};

static void note_successor(void *arg, const struct fork *f)
{
	struct search *s = arg;
	if (str_eqs(f->parent, s->parent) && f->parent_sequence == s->last)
		json_array_append_new(s->found, json_string(f->lineage));
}

int backup_find_successor(const struct backup_bucket *b, char **lineage, struct err *err)
{
	for (int depth = 0; depth < FORKS_DEEP_MAX; depth++) {
		_cleanup_json_ json_t *records = NULL, *found = json_array(),
				      *copied = json_array();
		struct search s = { .parent = *lineage, .found = found };
		if (list_records(b, *lineage, &records, &s.last, err) < 0 ||
		    each_fork(b, *lineage, note_successor, &s, err) < 0)
			return err->code;
		DATA_EACH(one, found) {
			_cleanup_json_ json_t *copies = NULL;
			if (backup_list_copies(b, json_string_value(one), &copies, err) < 0)
				return err->code;
			if (json_array_size(copies))
				json_array_append(copied, one);
		}
		if (json_array_size(copied) > 1)
			return err_set(
				err, -EEXIST,
				"cluster %s was continued both as %s and as %s: name one of them",
				*lineage, data_text(copied, "0"), data_text(copied, "1"));
		if (!json_array_size(copied))
			break;
		free(*lineage);
		*lineage = xstrdup(data_text(copied, "0"));
	}
	return 0;
}
