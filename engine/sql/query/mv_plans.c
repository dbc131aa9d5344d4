/* Every refresh of a view optimizes the same statement over empty tables, so its logical plan is cached. */
#include <pthread.h>

#include "engine/common/exec/exec.h"
#include "engine/sql/query/mv_priv.h"
#include "lib/data/json.h"

enum { PLANS = 128, PLAN_BYTES = 128 * 1024 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct cached_plan { /* by the hash of the key */
	char *key, *text;
} plans[PLANS];

int sql_mv_optimise(struct exec *parser, const json_t *ddl, const json_t *ast, json_t **ret_plan,
                    struct err *err)
{
	_cleanup_json_ json_t *request = json_pack("[O, O]", ddl, ast);
	autofree char *key = data_json_text(request);
	struct cached_plan *p = &plans[(str_hash(str_of(key), 0) >> 24) % PLANS];
	pthread_mutex_lock(&lock);
	autofree char *text = p->key && strcmp(p->key, key) == 0 ? xstrdup(p->text) : NULL;
	pthread_mutex_unlock(&lock);
	if (text && data_json_parse(str_of(text), ret_plan, NULL) == 0)
		return 0;
	free(TAKE_PTR(text));
	int rc = exec_plan(parser, ddl, ast, ret_plan, err);
	if (rc < 0)
		return rc;
	text = data_json_text(*ret_plan);
	if (strlen(key) + strlen(text) > PLAN_BYTES)
		return 0;
	pthread_mutex_lock(&lock);
	free(p->key);
	free(p->text);
	*p = (struct cached_plan){ TAKE_PTR(key), TAKE_PTR(text) };
	pthread_mutex_unlock(&lock);
	return 0;
}
