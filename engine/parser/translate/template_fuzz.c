#include "engine/parser/translate/template.h"

#include "engine/parser/ast/ast.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Any template is rejected, or becomes a macro that parses. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const names[] = { "to_char", "to_date" };
	_cleanup_json_ json_t *text = json_stringn((const char *)data, size);
	for (size_t i = 0; text && i < ARRAY_LEN(names); i++) {
		_cleanup_json_ json_t *made = NULL,
				      *call = ast_new_call2(
					      names[i], ast_new_null(),
					      ast_new_string(json_string_value(text)));
		if ((sql_rewrite_template(plan_function(names[i]), call, &made,
		                          &(struct err)ERR_INIT) == 0) != (made != NULL))
			abort();
	}
	return 0;
}
