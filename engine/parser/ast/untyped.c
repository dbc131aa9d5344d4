#include "engine/parser/ast/untyped.h"

#include <string.h>
#include <strings.h>

#include "engine/common/types/calendar.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "lib/base/mem.h"

static json_t *constant(const char *kind, const char *text)
{
	json_t *e = ast_new_string(text);
	json_object_set_new(json_object_get(e, "literal"), "kind", json_string(kind));
	return e;
}

/* Any unambiguous prefix of a word counts. */
static json_t *boolean(struct str text)
{
	static const char *const words[] = { "false", "true", "no", "yes", "off", "on", "0", "1" };
	for (size_t i = 0; text.len && !str_caseeqs(text, "o") && i < ARRAY_LEN(words); i++)
		if (strncasecmp(words[i], text.p, text.len) == 0)
			return constant("BOOLEAN", words[i % 2]);
	return NULL;
}

static json_t *exact(struct str text, struct types_type other, struct types_type *ret)
{
	struct types_big v;
	char digits[TYPES_BIG_TEXT];
	__int128 whole = 0;
	/* A sum or the floor of an integer is not an integer in PostgreSQL. */
	if (types_is_integer(other) && !other.origin.floored && !types_integer_of(text, &whole))
		return NULL;
	if (!types_big_parse(text, &v) || v.scale >= TYPES_DECIMAL_MAX ||
	    (v.scale < 0 && types_big_rescale(&v, 0, TYPES_DOWN) == TYPES_INVALID) ||
	    v.n > TYPES_DECIMAL_MAX)
		return NULL;
	const char *plain = types_big_text(&v, digits).p;
	*ret = types_number(plain);
	return constant(v.scale ? "NUMERIC" : "INTEGER", plain);
}

/* A cast also reads labels such as '1-2-3' and '2026-01-31 (planned)'. */
static bool is_iso_date(const char *text)
{
	text += strspn(text, " ");
	const size_t digits = strspn(text, "0123456789");
	return (digits == strlen("yyyy") || digits == strlen("yyyymmdd")) &&
	       !text[strspn(text, "0123456789-/.:+ TZ")] &&
	       types_time_of(str_of(text), &(int64_t){ 0 });
}

bool ast_untyped_lacks_seconds(const char *text)
{
	const size_t hours = strspn(text, "0123456789");
	return (hours == 1 || hours == 2) && text[hours] == ':' &&
	       strspn(text + hours + 1, "0123456789") == 2 && !text[hours + 3];
}

json_t *ast_untyped_as(const char *text, struct types_type other, struct types_type *ret)
{
	autofree char *time = other.kind == TYPES_TIME && ast_untyped_lacks_seconds(text)
	                              ? xasprintf("%s:00", text)
	                              : NULL;
	text = time ? time : text;
	const struct str trimmed = str_trim(str_of(text));
	if (types_is_integer(other) || types_is_decimal(other))
		return exact(trimmed, other, ret);
	*ret = types_of(other.kind);
	if (other.kind == TYPES_BOOLEAN)
		return boolean(trimmed);
	if (!(types_is_numeric(other) && types_real_of(trimmed, &(double){ 0 })) &&
	    !(types_is_time(other) && is_iso_date(text)) &&
	    !(other.kind == TYPES_TIME && types_duration_of(trimmed, &(int64_t){ 0 })))
		return NULL;
	json_t *e = ast_new_string(text);
	plan_convert(e, types_of(TYPES_VARCHAR), *ret);
	return e;
}

void ast_untyped_assign(json_t *e, const char *type)
{
	if (json_object_del(e, AST_UNTYPED) < 0 || types_parse(type).kind != TYPES_BOOLEAN)
		return;
	json_t *truth = boolean(str_trim(str_of(plan_constant(e, "STRING"))));
	if (truth)
		json_object_set(e, "literal", json_object_get(truth, "literal"));
	json_decref(truth);
}
