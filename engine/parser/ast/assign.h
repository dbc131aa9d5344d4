/* The conversion of a value that is stored in a column. */
#ifndef ROOST_ENGINE_PARSER_AST_ASSIGN_H
#define ROOST_ENGINE_PARSER_AST_ASSIGN_H

#include <jansson.h>

#include "engine/common/types/types.h"

/* Key of a VALUES node until it is bound: [{name, type, declared, strict, counted, instants?}…], the columns that an INSERT stores it in. */
#define PLAN_VALUES_TARGETS "targets"
/* The format of the label under which a column's rounded values are counted. */
#define PLAN_ROUNDED_LABEL "Rounded or truncated values in column '%s'"

/* Makes the conversions in e give NULL for a text such as 15/03/24, which is otherwise an error. Returns e. */
json_t *plan_tolerate_short_years(json_t *e);
/* value is stolen; declared may be NULL. The result is NULL where the value does not fit. */
json_t *plan_assign(json_t *value, struct types_type have, const char *type, const char *declared);
/* If a value of type `have` gives a text to an instant of the FIELD, returns the FIELD's type with VARCHAR for its instants as a new
 * string. Else returns NULL, as it does for no FIELD. */
char *plan_instants_as_text(struct types_type have, const json_t *field);
/* A text without an offset is a time of the zone `from`, or NULL if that is empty. The result is a time of the zone `to`. */
struct plan_zones {
	const char *from, *to;
};
/* Like plan_assign() to the FIELD's type, but a text keeps its instant. `texts` is from plan_instants_as_text(). */
json_t *plan_assign_instants(json_t *value, struct types_type have, const char *texts,
                             const char *type, struct plan_zones zones);
/* A condition that is true where the conversion lost the value, and the message for it; NULL: that cannot happen. */
json_t *plan_assign_lost(const json_t *source, const json_t *converted, struct types_type have,
                         const char *column, const char *type, const char *declared,
                         char **ret_message);
/* A call that raises the message. It quotes the start of a source that is a column or literal, and text or a number. */
json_t *plan_assign_error(const char *message, const json_t *source, struct types_type have);
/* Makes the workers count the rows with a condition, which is stolen and may be NULL, whenever they compute `value`.
 * The counts come back as stats.losses: {label: count}. Requires feature level 13. */
void plan_count_loss(json_t *value, const char *label, json_t *condition);
/* The same for the conversions that round or truncate and, if lenient, for those that give NULL. */
void plan_assign_count(const json_t *source, json_t *converted, struct types_type have,
                       const char *column, const char *type, const char *declared, bool lenient);

#endif
