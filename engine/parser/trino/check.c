/* Without a cluster: whether statements are translated, and what they become is parsed and allowed. Names and types are not known. */
#include <fts.h>

#include "engine/parser/translate/allow.h"
#include "engine/parser/query/parse.h"
#include "engine/parser/grammar/statement.h"
#include "engine/parser/trino/trino.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum verdict { AS_IT_IS, TRANSLATED, MISSING, VERDICTS };

struct check {
	FILE *out;
	bool athena;
	const char *path;
	struct str file, statement;
	enum verdict verdict;
	json_t *reported; /* each translation once a statement */
	size_t counts[VERDICTS];
};

static void report(const struct check *c, size_t at, const char *kind, const char *what)
{
	size_t line = 1, column = 1;
	for (const char *p = c->file.p; p < c->statement.p + at; p++) {
		line += *p == '\n';
		column = *p == '\n' ? 1 : column + ((*p & 0xc0) != 0x80);
	}
	(void)fprintf(c->out, "%s:%zu:%zu: %s%.*s\n", c->path, line, column, kind,
	              (int)strcspn(what, "\r\n\033"), what);
}

static void note(void *arg, size_t at, bool missing, const char *what)
{
	struct check *c = arg;
	if (missing || !json_object_get(c->reported, what))
		report(c, at, missing ? "missing: " : "translated: ", what);
	json_object_set_nocheck(c->reported, what, json_true());
	c->verdict = missing || c->verdict == MISSING ? MISSING : TRANSLATED;
}

static int is_ours(struct str sql, struct err *err)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	_cleanup_json_ json_t *tree = NULL;
	int rc = sql_statement_parse(sql, NULL, &st, err);
	if (rc < 0 || !(sql = st->create ? st->create->query : st->query).p)
		return rc;
	rc = qp_parse(sql, &(struct qp_options){ 0 }, &tree, err);
	const struct sql_allow_context cx = { .db = "", .user = "", .version = "", .zone = "UTC" };
	return rc < 0 ? rc : sql_allow(&cx, tree, err);
}

static void check_statement(struct check *c)
{
	static const char detail[] = "Detail message: ";
	_cleanup_buf_ struct buf ours = BUF_INIT(SQL_TEXT_MAX);
	struct err err = ERR_INIT;
	const struct trino_options options = { .athena = c->athena,
		                               .notes = &(struct trino_notes){ note, c } };
	c->verdict = AS_IT_IS;
	json_object_clear(c->reported);
	if (trino_translate(c->statement, &options, &ours, &err) == 0 &&
	    is_ours(buf_str(&ours), &err) < 0)
		note(c, 0, true,
		     strstr(err.msg, detail) ? strstr(err.msg, detail) + strlen(detail) : err.msg);
	if (c->verdict == AS_IT_IS)
		report(c, 0, "runs as it is", "");
	c->counts[c->verdict]++;
}

static int check_file(struct check *c, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	int rc = fd_read_file(c->path, &text, err);
	if (rc < 0 || memchr(buf_cstr(&text), '\0', text.len))
		return rc < 0 ? rc
		              : err_set(err, -1,
		                        "%s has zero bytes, as UTF-16 has: save it as UTF-8",
		                        c->path);
	if (str_starts(buf_str(&text), "\xef\xbb\xbf"))
		buf_consume(&text, 3);
	for (struct str rest = c->file = buf_str(&text); trino_split(&rest, &c->statement);)
		check_statement(c);
	return 0;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
	return strcmp((*a)->fts_name, (*b)->fts_name);
}

int trino_check(char *const *paths, bool athena, FILE *out)
{
	struct check c = { .out = out, .athena = athena, .reported = json_object() };
	struct err err = ERR_INIT;
	int rc = 0;
	FTS *tree = fts_open(paths, FTS_LOGICAL, by_name);
	if (!tree)
		rc = err_errno(&err, "the files");
	for (const FTSENT *f; rc == 0 && (f = fts_read(tree));) {
		bool named = f->fts_level == 0 || f->fts_info == FTS_DNR ||
		             str_caseeqs(str_of(strrchr(f->fts_name, '.')), ".sql");
		c.path = f->fts_path;
		rc = named && f->fts_info != FTS_D && f->fts_info != FTS_DP ? check_file(&c, &err)
		                                                            : 0;
	}
	if (tree)
		(void)fts_close(tree);
	json_decref(c.reported);
	if (rc < 0)
		(void)fprintf(stderr, "check-dialect: %s\n", err.msg);
	else
		(void)fprintf(out, "%zu run as they are, %zu are translated, %zu do not run\n",
		              c.counts[AS_IT_IS], c.counts[TRANSLATED], c.counts[MISSING]);
	return rc < 0 ? 2 : c.counts[MISSING] > 0;
}
