#include "engine/executor/task/literals.h"

#include "engine/executor/db/parameters.h"
#include "lib/data/json.h"

int duck_literals_extract(struct duck_task *t, struct err *err)
{
	/* The spans refer to the request's own statement, and an edit may have removed a literal. */
	if (!t->sql || t->edits.n)
		return 0;
	DATA_EACH(literal, json_object_get(t->form, "literals")) {
		const size_t number = duck_parameters_add_literal(literal);
		if (!number)
			continue;
		autofree char *parameter = xasprintf("$%zu", number);
		DATA_EACH(span, json_object_get(literal, "at"))
			duck_fragment_replace(t, duck_fragment_part(t, span), parameter);
	}
	return duck_fragment_write(t, err);
}
