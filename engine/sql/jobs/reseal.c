#include "engine/sql/jobs/reseal.h"

#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/volume.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/redact.h"
#include "engine/parser/dialect/seal.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/common/background/background.h"
#include "engine/common/background/pool.h"
#include "engine/common/conf/s3_keys.h"
#include "engine/common/s3/identity.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { KEYS_MS = 1000, SCAN_MS = 60 * 1000 };

struct sql_reseal {
	struct meta *meta;
	char *key_file;
	const char *token_file; /* NULL if the key file is configured. */
	const char *s3_json;    /* The built-in storage volume, or NULL. */
	struct background_group group;
	struct deadline scan;
};

static void note(json_t *texts, const char *name, const char *before, const char *after)
{
	if (!before || !after || strcmp(before, after) == 0)
		return;
	autofree char *digest = meta_secret_digest(name, before);
	json_object_set_new(texts, digest, json_string(after));
}

/* NOLINTNEXTLINE(misc-no-recursion): the JSON parser limits the depth */
static void note_changes(json_t *texts, const char *name, json_t *before, const json_t *after)
{
	note(texts, name, json_string_value(before), json_string_value(after));
	DATA_EACH(item, before)
		note(texts, name, json_string_value(item),
		     json_string_value(json_array_get(after, item_at)));
	for (void *at = json_object_iter(before); at; at = json_object_iter_next(before, at))
		note_changes(texts, json_object_iter_key(at), json_object_iter_value(at),
		             json_object_get(after, json_object_iter_key(at)));
}

struct changes {
	json_t *texts;
	json_t *kept; /* the names of tables' columns, which are not masked */
};

/* Before format 13, a column without an alias was named after its expression, with the keys of FILES(). */
static bool calls_files(const char *name)
{
	struct sql_parser p;
	if (!sql_mentions_files(str_of(name)))
		return false;
	for (sql_parser_init(&p, str_of(name), NULL); p.t.kind != SQL_TOK_END;)
		if (!sql_accept(&p, "FILES ("))
			sql_advance(&p);
		else if (p.t.kind == SQL_TOK_STRING)
			return true;
	return false;
}

/* NULL if the name stays. */
static char *masked_name(const struct changes *c, const char *name)
{
	_cleanup_buf_ struct buf masked = BUF_INIT(SQL_TEXT_MAX);
	if (!calls_files(name) || json_object_get(c->kept, name))
		return NULL;
	return str_eqs(sql_redact_valid(str_of(name), &masked), name) ? NULL : buf_take(&masked);
}

/* A stored query names each column that its * stood for, so it must follow their new names. */
static void mask_names(const struct changes *c, struct str sql, struct buf *out)
{
	struct sql_lexer lx;
	struct sql_token t;
	size_t copied = 0;
	sql_lex_init(&lx, sql);
	while (sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END) {
		autofree char *name = t.kind == SQL_TOK_QUOTED ? sql_token_value(&t) : NULL,
			      *masked = name ? masked_name(c, name) : NULL;
		if (!masked)
			continue;
		(void)buf_add(out, sql.p + copied, t.at - copied);
		sql_add_name(out, "", masked);
		copied = t.at + t.text.len;
	}
	(void)buf_add(out, sql.p + copied, sql.len - copied);
}

static void note_query(const struct changes *c, const char *name, const char *query)
{
	_cleanup_buf_ struct buf masked = BUF_INIT((size_t)2 * SQL_TEXT_MAX),
				 sealed = BUF_INIT((size_t)2 * SQL_TEXT_MAX);
	if (!sql_mentions_files(str_of(query)))
		return;
	mask_names(c, str_of(query), &masked);
	struct buf *now = sql_seal_files(buf_str(&masked), &sealed) ? &sealed : &masked;
	if (!masked.overflow && !sealed.overflow)
		note(c->texts, name, query, buf_cstr(now));
}

static void note_retained(void *arg, const struct meta_table *t)
{
	const struct changes *c = arg;
	for (size_t i = 0; !t->view && i < t->n_columns; i++)
		if (calls_files(t->columns[i].name))
			json_object_set_new(c->kept, t->columns[i].name, json_true());
}

static void note_table(void *arg, const struct meta_table *t)
{
	const struct changes *c = arg;
	note_query(c, META_MATERIALIZED,
	           json_string_value(json_object_get(t->properties, META_MATERIALIZED)));
	note_query(c, META_SECRET_QUERY, t->view ? t->view->query : NULL);
	for (size_t i = 0; t->view && i < t->n_columns; i++) {
		autofree char *masked = masked_name(c, t->columns[i].name);
		note(c->texts, META_SECRET_COLUMN, t->columns[i].name, masked);
	}
}

static int reseal(struct meta *m, struct err *err)
{
	_cleanup_json_ json_t *texts = json_object(), *kept = json_object(),
			      *all = meta_secret_enabled() ? meta_definitions(m, NULL) : NULL;
	DATA_EACH(d, all) {
		_cleanup_json_ json_t *sealed = json_deep_copy(json_object_get(d, "is"));
		sql_seal_definition(sealed);
		note_changes(texts, "is", json_object_get(d, "is"), sealed);
	}
	struct changes changes = { texts, kept };
	meta_secret_each_table(m, note_retained, &changes);
	meta_secret_each_table(m, note_table, &changes);
	if (json_object_size(texts) &&
	    meta_submit(m, META_RESEAL, json_pack("{s:O}", "texts", texts), NULL, err) < 0)
		return err->code;
	if (json_object_size(texts))
		log_info("encrypted %zu stored values with the current catalog key",
		         json_object_size(texts));
	return 0;
}

/* A volume without keys of its own stores a copy of the cluster's. Returns its S3 object with the present ones, as it is to be stored.
 * NULL if the volume has its own keys or the present ones, or is on another server than the built-in volume now is. */
static char *with_present_keys(const json_t *volume, const json_t *builtin)
{
	static const char *const members[] = { "access_key", "secret_key", "identity" };
	_cleanup_json_ json_t *own = s3_of_properties(json_object_get(volume, "properties"));
	_cleanup_json_ json_t *before =
		json_loads(meta_secret_opened_text(data_text(volume, "s3")), 0, NULL);
	if (own || !data_is(before, "endpoint", data_text(builtin, "endpoint")))
		return NULL;
	_cleanup_json_ json_t *after = json_copy(before);
	for (size_t i = 0; i < ARRAY_LEN(members); i++) {
		json_t *value = json_object_get(builtin, members[i]);
		if (value)
			json_object_set(after, members[i], value);
		else
			json_object_del(after, members[i]);
	}
	if (json_equal(before, after))
		return NULL;
	autofree char *text = data_json_text(after);
	_cleanup_json_ json_t *stored = json_pack("{s:s}", "s3", text);
	if (meta_secret_enabled())
		sql_seal_definition(stored);
	return xstrdup(data_text(stored, "s3"));
}

static int rotate_volumes(struct sql_reseal *r, struct err *err)
{
	_cleanup_json_ json_t *builtin = json_loads(conf_s3_latest(r->s3_json), 0, NULL);
	_cleanup_json_ json_t *volumes = meta_definitions(r->meta, META_VOLUME);
	_cleanup_json_ json_t *texts = json_object();
	DATA_EACH(d, volumes) {
		autofree char *s3 = with_present_keys(json_object_get(d, "is"), builtin);
		note(texts, "s3", data_get_str(d, "is.s3"), s3);
	}
	if (!json_object_size(texts))
		return 0;
	return meta_submit(r->meta, META_RESEAL, json_pack("{s:O}", "texts", texts), NULL, err);
}

/* Whether another key encrypts from now on. */
static bool read_keys(struct sql_reseal *r)
{
	struct err err = ERR_INIT;
	const bool was_enabled = meta_secret_enabled();
	/* An FE of an earlier release derives no key. */
	meta_secret_hold(r->token_file && !meta_level_reached(r->meta, META_LEVEL_21));
	int rc = r->token_file ? meta_secret_derive_keys(r->token_file, r->key_file, &err) : 0;
	if (rc == 0)
		rc = meta_secret_read_keys(r->key_file, &err);
	background_report(BACKGROUND_KEYS, rc < 0 ? &err : NULL, "roost_catalog_key_file");
	return rc > 0 || was_enabled != meta_secret_enabled();
}

static void follow_s3_keys(struct sql_reseal *r)
{
	struct err err = ERR_INIT;
	int rc = conf_s3_reload(&err);
	if (rc == CONF_S3_NO_FILES)
		return;
	if (rc == CONF_S3_ROTATED)
		log_info("read new keys for the built-in storage volume");
	if (rc >= 0 && meta_leads(r->meta))
		rc = rotate_volumes(r, &err);
	background_report(BACKGROUND_KEYS, rc < 0 ? &err : NULL, "aws_s3 key files");
}

static int64_t follow_keys(void *arg)
{
	struct sql_reseal *r = arg;
	struct err err = ERR_INIT;
	bool rotated = read_keys(r);
	follow_s3_keys(r);
	if (!meta_leads(r->meta)) {
		r->scan = deadline_in(0);
	} else if (rotated || deadline_passed(r->scan)) {
		r->scan = deadline_in(SCAN_MS);
		background_report(BACKGROUND_KEYS, reseal(r->meta, &err) < 0 ? &err : NULL,
		                  "stored secrets");
	}
	return KEYS_MS;
}

struct sql_reseal *sql_reseal_start(struct meta *m, const char *key_file, const char *token_file,
                                    const char *meta_dir, const char *s3_json)
{
	struct sql_reseal *r = xcalloc(1, sizeof(*r));
	r->meta = m;
	r->s3_json = s3_json;
	r->key_file = key_file ? xstrdup(key_file) : xasprintf("%s/catalog.key", meta_dir);
	r->token_file = key_file ? NULL : token_file;
	(void)read_keys(r);
	background_timer(&r->group, 0, follow_keys, r);
	return r;
}

void sql_reseal_stop(struct sql_reseal *r)
{
	if (!r)
		return;
	background_stop(&r->group);
	free(r->key_file);
	free(r);
}
