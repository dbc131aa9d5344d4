#include "engine/parser/functions/definition.h"
#include "engine/parser/ast/nearest.h"
#include "engine/parser/functions/standard_calls.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>

#include "lib/base/mem.h"

#define NATIVE "roost_"

enum { DEFINED_MAX = 1024 };

static struct plan_defined all[DEFINED_MAX];
static size_t n_all;

static struct plan_parameter type_named(struct str name)
{
	static const struct {
		const char *name, *duck;
		enum plan_generic generic;
	} types[] = {
		{ "ARRAY<BOOLEAN>", "BOOLEAN[]", PLAN_TYPE_ANY },
		{ "ARRAY<BIGINT>", "BIGINT[]", PLAN_TYPE_ANY },
		{ "ARRAY<LARGEINT>", "HUGEINT[]", PLAN_TYPE_ANY },
		{ "ARRAY<DOUBLE>", "DOUBLE[]", PLAN_TYPE_ANY },
		{ "ARRAY<VARCHAR>", "VARCHAR[]", PLAN_TYPE_ANY },
		{ "JSON", TYPES_JSON_LEAF, PLAN_TYPE_JSON },
		{ "NUMBER", "", PLAN_TYPE_NUMBER },
		{ "ANY_INT", "", PLAN_TYPE_ANY_INT },
		{ "ANY_DATE", "", PLAN_TYPE_ANY_DATE },
		{ "ANY", "", PLAN_TYPE_ANY },
		{ "T", "", PLAN_TYPE_COMMON },
		{ "FIRST_TYPE", "", PLAN_TYPE_FIRST },
		{ "SUM_TYPE", "", PLAN_TYPE_SUM },
		{ "AVG_TYPE", "", PLAN_TYPE_AVG },
		{ "ARRAY<T>", "", PLAN_TYPE_ARRAY },
		{ "ARRAY", "", PLAN_TYPE_ANY },
		{ "MAP", "", PLAN_TYPE_ANY },
		{ "STRUCT", "", PLAN_TYPE_ANY },
		{ "LAMBDA", "", PLAN_TYPE_ANY },
		{ "UNIT", "", PLAN_TYPE_ANY },
		{ "ELEMENT_TYPE", "", PLAN_TYPE_ELEMENT },
		{ "ELEMENT_SUM_TYPE", "", PLAN_TYPE_ELEMENT_SUM },
	};
	autofree char *text = str_dup(str_trim(name));
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (str_caseeqs(str_of(text), types[i].name))
			return (struct plan_parameter){ .generic = types[i].generic,
				                        .type = types_parse(types[i].duck) };
	static const char *const kinds[TYPES_N] = {
#define X(kind, letter, duck, name) name,
		TYPES_KINDS(X)
#undef X
	};
	enum types_kind kind = TYPES_UNKNOWN;
	while (kind < TYPES_N && !str_caseeqs(str_of(text), kinds[kind]))
		kind++;
	assert(kind < TYPES_N);
	return (struct plan_parameter){ .generic = PLAN_TYPE_FIXED, .type = types_of(kind) };
}

static void parse_parameters(struct str list, struct plan_defined *d)
{
	bool repeats = str_ends(list, "...");
	list.len -= repeats ? strlen("...") : 0;
	for (struct str one, type;
	     list.len && str_split(&list, ',', &one) && str_split(&one, '=', &type);) {
		assert(d->n_parameters < PLAN_PARAMETERS_MAX);
		if (str_ends(type, "?"))
			type.len--;
		else if (!one.p)
			d->function.min_args++;
		d->parameters[d->n_parameters] = type_named(type);
		d->parameters[d->n_parameters++].fallback = one.p ? str_trim(one) : STR_LIT("");
	}
	if (!d->function.max_args)
		d->function.max_args = repeats ? PLAN_FN_MANY : (unsigned char)d->n_parameters;
	d->is_variadic = repeats;
}

static void parse(const struct plan_definition *from, bool in_family, struct plan_defined *d)
{
	const char *text = from->signature, *open = strchr(text, '('),
		   *close = strstr(text, ") -> ");
	struct plan_function *f = &d->function;
	assert(open && close);
	(void)snprintf(d->native, sizeof(d->native), NATIVE "%.*s", (int)(open - text), text);
	*f = (struct plan_function){ .name = d->native + strlen(NATIVE),
		                     .max_args = from->max_args,
		                     .flags = from->flags,
		                     .rewrite = from->rewrite };
	parse_parameters((struct str){ open + 1, (size_t)(close - open - 1) }, d);
	d->definition = from;
	d->call = (struct str){ text, (size_t)(close + 1 - text) };
	d->returns = str_of(close + strlen(") -> "));
	d->result = type_named(d->returns);
	if (from->flags & PLAN_FN_TABLE)
		return;
	if (from->sql[0]) { /* the aggregate is inside, and takes no DISTINCT or FILTER */
		f->rewrite = PLAN_RW_MACRO;
		f->flags &= (unsigned char)~PLAN_FN_AGGREGATE;
	} else if (from->duck || !in_family) {
		f->duck = in_family && strcmp(from->duck, f->name) == 0 ? NULL : from->duck;
		d->is_direct = true;
	} else if (!from->rewrite) {
		d->is_native = true;
		f->duck = d->native;
	}
}

static bool has_same_body(const struct plan_definition *a, const struct plan_definition *b)
{
	bool same = a->rewrite == b->rewrite && a->strict == b->strict && a->flags == b->flags &&
	            a->is_synonym == b->is_synonym && str_eq(str_of(a->duck), str_of(b->duck));
	for (size_t i = 0; same && i < ARRAY_LEN(a->sql); i++)
		same = str_eq(str_of(a->sql[i]), str_of(b->sql[i]));
	return same;
}

static const char *canonical_name(const struct plan_defined *d)
{
	const bool shares =
		(d->function.rewrite == PLAN_RW_MACRO || d->function.rewrite == PLAN_RW_LEFT) &&
		!plan_standard_overload(d->function.name, d->function.min_args);
	for (const struct plan_defined *e = all; shares && e < d; e++)
		if (e->function.min_args == d->function.min_args &&
		    e->is_variadic == d->is_variadic && !(e->function.flags & PLAN_FN_MADE) &&
		    has_same_body(e->definition, d->definition))
			return e->function.name;
	return d->function.name;
}

static void parse_table(const struct plan_definition *table, bool in_family, unsigned char flags)
{
	for (const struct plan_definition *d = table; d->signature; d++) {
		assert(n_all < DEFINED_MAX);
		parse(d, in_family, &all[n_all]);
		all[n_all].canonical = canonical_name(&all[n_all]);
		all[n_all++].function.flags |= flags;
	}
}

static void parse_all(void)
{
	static const struct plan_definition *const families[] = {
		plan_family_aggregate, plan_family_array,   plan_family_binary,
		plan_family_bitmap,    plan_family_date,    plan_family_interval,
		plan_family_json,      plan_family_map,     plan_family_math,
		plan_family_sketch,    plan_family_spatial, plan_family_string,
		plan_family_utility
	};
	parse_table(plan_operator_functions, false, 0);
	parse_table(plan_internal_functions, false, PLAN_FN_MADE);
	parse_table(plan_trino_functions, false, 0);
	for (size_t i = 0; i < ARRAY_LEN(families); i++)
		parse_table(families[i], true, 0);
	parse_table(plan_standard_functions, true, 0);
}

const struct plan_defined *plan_defined_at(size_t i)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, parse_all);
	return i < n_all ? &all[i] : NULL;
}

const struct plan_defined *plan_defined(const struct plan_function *f)
{
	return (const struct plan_defined *)f; /* its first member */
}

struct plan_parameter plan_parameter(const struct plan_function *f, size_t i)
{
	const struct plan_defined *d = plan_defined(f);
	if (!d || !d->is_direct || (i >= d->n_parameters && !d->is_variadic))
		return (struct plan_parameter){ .generic = PLAN_TYPE_ANY };
	return d->parameters[i < d->n_parameters ? i : d->n_parameters - 1];
}

const char *plan_function_like(const char *name)
{
	struct ast_nearest nearest = { .given = name };
	for (size_t i = 0; plan_defined_at(i); i++)
		if (all[i].definition->about && !(all[i].function.flags & PLAN_FN_MADE))
			ast_nearest_offer(&nearest, all[i].function.name);
	const struct plan_function *f = nearest.edits ? plan_function(nearest.best) : NULL;
	return f ? f->name : NULL;
}
