#include "engine/parser/functions/functions.h"

#include <ctype.h>
#include <pthread.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/functions/definition.h"
#include "lib/base/map.h"
#include "lib/base/mem.h"

const struct plan_function *plan_function_at(size_t i)
{
	const struct plan_defined *defined = plan_defined_at(i);
	return defined ? &defined->function : NULL;
}

static struct map *by_name, *by_call;

static void index_as(struct map *index, const char *name, const struct plan_function *f)
{
	if (!map_get(index, name))
		map_put(index, name, (void *)(uintptr_t)f);
}

/* The first row of a name counts; among called names, DuckDB's come before ours. */
static void make_indexes(void)
{
	const struct plan_function *f;
	by_name = map_new(NULL);
	by_call = map_new(NULL);
	for (size_t i = 0; (f = plan_function_at(i)) != NULL; i++) {
		if (!(f->flags & PLAN_FN_MADE))
			index_as(by_name, f->name, f);
		if (f->duck)
			index_as(by_call, f->duck, f);
	}
	for (size_t i = 0; (f = plan_function_at(i)) != NULL; i++)
		if (f->rewrite != PLAN_RW_MACRO || f->flags & PLAN_FN_MADE)
			index_as(by_call, f->name, f);
	for (size_t i = 0; (f = plan_function_at(i)) != NULL; i++)
		if (f->flags & PLAN_FN_AGGREGATE && str_starts(str_of(f->name), PLAN_FN_DUCK))
			index_as(by_call, f->name + strlen(PLAN_FN_DUCK), f);
}

static const struct plan_function *find(struct map *const *index, const char *name)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	char lower[64] = "";
	(void)pthread_once(&once, make_indexes);
	for (size_t i = 0; name[i] && i + 1 < sizeof(lower); i++)
		lower[i] = (char)tolower((unsigned char)name[i]);
	return map_get(*index, lower);
}

const struct plan_function *plan_function(const char *name)
{
	return find(&by_name, name);
}

const struct plan_function *plan_function_called(const char *name)
{
	return find(&by_call, name);
}

const struct plan_function *plan_function_of(const json_t *node)
{
	const char *class = ast_class(node);
	if (strcmp(class, "CALL") == 0)
		return plan_function(ast_call_name(node));
	return strcmp(class, "FUNCTION") == 0 ? plan_function_called(ast_str(node, "function_name"))
	                                      : NULL;
}

static int stop_at_volatile(void *arg, json_t *node, struct err *err)
{
	const char *name = ast_str(node, "function_name");
	const struct plan_function *f = plan_function_of(node);
	(void)arg;
	(void)err;
	f = f || !*name ? f : plan_function(name);
	return f && f->flags & PLAN_FN_VOLATILE ? -1 : 0;
}

bool plan_tree_is_volatile(json_t *tree)
{
	return ast_walk(tree, stop_at_volatile, NULL, NULL) < 0;
}
