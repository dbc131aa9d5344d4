#include "engine/sql/session/driver.h"

#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/vars.h"
#include "lib/data/json.h"

enum { COMMENT_MAX = 16 * 1024 };

atomic_uint_least64_t sql_driver_abandoned;

enum sql_driver_mode sql_driver_mode(struct sql_session *s)
{
	if (sql_session_autocommits(s))
		return SQL_DRIVER_AUTOCOMMIT;
	autofree char *value = sql_session_text(s, "roost_driver_transactions");
	if (strcmp(value, "true") == 0)
		return SQL_DRIVER_TRANSACTIONS;
	return strcmp(value, "false") == 0 ? SQL_DRIVER_IMMEDIATE : SQL_DRIVER_UNDECIDED;
}

bool sql_driver_has_committed(const struct sql_session *s)
{
	return s && (s->autocommitted || s->autocommitting);
}

/* Returns whether the text begins with a comment that holds a JSON object with "app": "dbt". */
static bool starts_with_dbt_comment(struct str text)
{
	_cleanup_json_ json_t *comment = NULL;
	if (text.len < 4 || memcmp(text.p, "/* {", 4) != 0)
		return false;
	const char *body = text.p + 2;
	const char *end = memmem(body, text.len - 2, "*/", 2);
	return end && end - body <= COMMENT_MAX &&
	       data_json_parse((struct str){ body, (size_t)(end - body) }, &comment,
	                       &(struct err)ERR_INIT) == 0 &&
	       data_is(comment, "app", "dbt");
}

/* With `append: true`, the comment is the last line. */
static bool ends_with_dbt_comment(struct str text)
{
	text.len -= text.len && text.p[text.len - 1] == ';';
	if (text.len < 2 || memcmp(text.p + text.len - 2, "*/", 2) != 0)
		return false;
	const char *line = memrchr(text.p, '\n', text.len);
	return line && starts_with_dbt_comment(
			       (struct str){ line + 1, (size_t)(text.p + text.len - line - 1) });
}

void sql_driver_note_request(struct sql_session *s, struct str request)
{
	if (sql_session_autocommits(s) || s->txn.open ||
	    !(starts_with_dbt_comment(request) || ends_with_dbt_comment(request)))
		return;
	(void)sql_var_set(s, "autocommit", SQL_SCOPE_SESSION, "true", &(struct err)ERR_INIT);
	s->autocommitted = 0;
}
