#include "engine/local/prompt.h"

#include <ctype.h>

#include <histedit.h>

#include "engine/local/output.h"

enum { HISTORY_ENTRIES = 1000, LISTED_MAX = 100, WORD_MAX = 1024 };

struct local_prompt {
	EditLine *editor;
	History *history;
	char *history_path;
	const char *label;
	MYSQL *const *connection;
};

static const char keywords[] =
	"ALTER ANALYZE BACKENDS BETWEEN CATALOG CATALOGS COLUMNS COMMIT CREATE DATABASE DATABASES "
	"DELETE DESCRIBE DISTINCT DISTRIBUTED DROP "
	"EXISTS EXPLAIN FROM FRONTENDS GRANT GROUP HAVING INSERT INTERVAL INTO JOIN LEFT LIKE "
	"LIMIT MATERIALIZED ORDER OVERWRITE PARTITION PRIMARY "
	"PROCESSLIST PROPERTIES REFRESH ROLLBACK SELECT SHOW TABLE TABLES TRUNCATE UNION UPDATE "
	"USING VALUES VARIABLES VIEW WHERE WITH";

static struct local_prompt *prompt_of(EditLine *editor)
{
	void *p = NULL;
	(void)el_get(editor, EL_CLIENTDATA, &p);
	return p;
}

static const char *label_of(EditLine *editor)
{
	return prompt_of(editor)->label;
}

static struct str word_before(const char *start, const char *end)
{
	const char *p = end;
	while (p > start && (isalnum((uint8_t)p[-1]) || p[-1] == '_' || p[-1] & 0x80))
		p--;
	return (struct str){ p, (size_t)(end - p) };
}

static void offer(struct str name, struct str prefix, json_t *matches)
{
	if (name.len >= prefix.len && strncasecmp(name.p, prefix.p, prefix.len) == 0)
		json_object_setn_new(matches, name.p, name.len, json_null());
}

static void offer_rows(MYSQL *m, const char *sql, struct str prefix, json_t *matches)
{
	_cleanup_json_ json_t *rows = NULL;
	(void)local_query(m, sql, &rows, NULL);
	DATA_EACH(row, rows)
		offer(str_of(data_text(row, "0")), prefix, matches);
}

/* Asks the FE each time, so that new tables appear at once. */
static json_t *find_matches(MYSQL *m, const char *line, struct str prefix)
{
	_cleanup_json_ json_t *matches = json_object();
	struct str rest = str_of(keywords), keyword;
	if (prefix.p > line && prefix.p[-1] == '.') {
		struct str qualifier = word_before(line, prefix.p - 1);
		autofree char *sql = xasprintf("SHOW TABLES FROM `%.*s`", STR_ARG(qualifier));
		offer_rows(m, sql, prefix, matches);
		if (json_object_size(matches))
			return data_keys(matches);
	} else {
		offer_rows(m, "SHOW DATABASES", prefix, matches);
		offer_rows(m, "SHOW TABLES", prefix, matches);
		while (str_split(&rest, ' ', &keyword))
			offer(keyword, prefix, matches);
	}
	offer_rows(m,
	           "SELECT column_name FROM information_schema.columns WHERE table_schema = "
	           "database()",
	           prefix, matches);
	return data_keys(matches);
}

static void replace_word(EditLine *editor, struct str word, const char *text)
{
	int characters = 0;
	for (size_t i = 0; i < word.len; i++)
		characters += (word.p[i] & 0xc0) != 0x80;
	el_deletestr(editor, characters);
	(void)el_insertstr(editor, text);
}

static unsigned char complete(EditLine *editor, int key)
{
	const LineInfo *line = el_line(editor);
	struct str prefix = word_before(line->buffer, line->cursor);
	_cleanup_buf_ struct buf text = BUF_INIT(WORD_MAX);
	(void)key;
	if (!prefix.len && (prefix.p == line->buffer || prefix.p[-1] != '.')) /* indentation */
		return el_insertstr(editor, "\t") == 0 ? CC_REFRESH : CC_ERROR;
	_cleanup_json_ json_t *matches =
		find_matches(*prompt_of(editor)->connection, line->buffer, prefix);
	struct str common = str_of(data_text(matches, "0"));
	if (!common.len)
		return CC_ERROR;
	DATA_EACH(match, matches)
		while (strncasecmp(common.p, json_string_value(match), common.len) != 0 ||
		       (common.p[common.len] & 0xc0) == 0x80)
			common.len--;
	bool plain = word_before(common.p, common.p + common.len).len == common.len,
	     unique = json_array_size(matches) == 1;
	if (unique || (plain && common.len > prefix.len)) {
		bool opened = prefix.p > line->buffer && prefix.p[-1] == '`',
		     closed = line->cursor < line->lastchar && *line->cursor == '`';
		if (plain || opened)
			(void)buf_add(&text, common.p, common.len);
		else
			buf_add_quoted(&text, common.p, '`');
		if (unique && opened && !closed)
			(void)buf_addc(&text, '`');
		replace_word(editor, prefix, buf_cstr(&text));
		return CC_REFRESH;
	}
	for (size_t i = 0; i < json_array_size(matches) && i < LISTED_MAX; i++) {
		(void)fputs(i ? "  " : "\n", stderr);
		(void)local_print_text(data_str(json_array_get(matches, i)), false, stderr);
	}
	(void)fputs(json_array_size(matches) > LISTED_MAX ? "  ...\n" : "\n", stderr);
	return CC_REDISPLAY;
}

struct local_prompt *local_prompt_open(MYSQL *const *connection)
{
	struct local_prompt *p = xcalloc(1, sizeof(*p));
	HistEvent event;
	p->connection = connection;
	p->history = history_init();
	(void)history(p->history, &event, H_SETSIZE, HISTORY_ENTRIES);
	(void)history(p->history, &event, H_SETUNIQUE, 1);
	if (getenv("HOME")) {
		p->history_path = xasprintf("%s/.roost_history", getenv("HOME"));
		(void)history(p->history, &event, H_LOAD, p->history_path);
	}
	p->editor = el_init("roost", stdin, stderr, stderr);
	(void)el_set(p->editor, EL_CLIENTDATA, p);
	(void)el_set(p->editor, EL_PROMPT, label_of);
	(void)el_set(p->editor, EL_EDITOR, "emacs");
	(void)el_set(p->editor, EL_SIGNAL, 1);
	(void)el_set(p->editor, EL_HIST, history, p->history);
	(void)el_set(p->editor, EL_ADDFN, "complete", "Complete a name", complete);
	(void)el_set(p->editor, EL_BIND, "^I", "complete", NULL);
	(void)el_set(p->editor, EL_BIND, "^R", "em-inc-search-prev", NULL);
	(void)el_set(p->editor, EL_BIND, "^W", "ed-delete-prev-word", NULL);
	(void)el_source(p->editor, NULL);
	return p;
}

void local_prompt_close(struct local_prompt *p)
{
	el_end(p->editor);
	history_end(p->history);
	free(p->history_path);
	free(p);
}

const char *local_prompt_read(struct local_prompt *p, const char *label)
{
	int n = 0;
	p->label = label;
	return el_gets(p->editor, &n);
}

bool local_may_have_secret(const char *sql)
{
	static const char *const sensitive[] = { "identified", "password",   "secret", "token",
		                                 "credential", "access_key", "aes_" };
	for (size_t i = 0; i < ARRAY_LEN(sensitive); i++)
		if (strcasestr(sql, sensitive[i]))
			return true;
	return false;
}

void local_prompt_remember(struct local_prompt *p, struct str entry)
{
	autofree char *text = str_dup(str_trim(entry));
	HistEvent event;
	if (!*text || local_may_have_secret(text))
		return;
	(void)history(p->history, &event, H_ENTER, text);
	if (p->history_path)
		(void)history(p->history, &event, H_SAVE, p->history_path);
}
