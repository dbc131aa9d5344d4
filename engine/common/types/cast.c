/* Cast semantics, after cast_expr and decimal_cast_expr of StarRocks' BE without ALLOW_THROW_EXCEPTION: an invalid value
 * becomes NULL. */
#include "engine/common/types/types.h"

/* Letters of the table below. */
static const struct {
	char letter;
	enum types_way way;
} ways[] = {
	{ '=', TYPES_AS_IT_IS },    { 'w', TYPES_WIDER },       { 'y', TYPES_TRY },
	{ '/', TYPES_CUT },         { '1', TYPES_BOOL_TEXT },   { 'i', TYPES_TEXT_INTEGER },
	{ 'r', TYPES_TEXT_REAL },   { 'b', TYPES_TEXT_BOOL },   { 't', TYPES_TEXT_TIME },
	{ '>', TYPES_NUMBER_TIME }, { '<', TYPES_TIME_NUMBER }, { 's', TYPES_TO_TEXT },
	{ '-', TYPES_NEVER },
};

/* From (rows) BOOLEAN … VARBINARY to (columns) the same. */
enum { WIDTH = TYPES_VARBINARY - TYPES_BOOLEAN + 1 };
static const char table[WIDTH][WIDTH + 1] = {
	/* b1248hfrcdtsx */
	"=wwwwwwwy>>1-", /* BOOLEAN */
	"w=wwwwwwy>>w-", /* TINYINT */
	"wy=wwwwwy>>w-", /* SMALLINT */
	"wyy=wwwwy>>w-", /* INT */
	"wyyy=wwwy>>w-", /* BIGINT */
	"wyyyy=wwy>>w-", /* LARGEINT */
	"w/////=wy>>s-", /* FLOAT */
	"w/////y=y>>s-", /* DOUBLE */
	"w/////wwy>>w-", /* DECIMAL */
	"<<<<<<<<<=ww-", /* DATE */
	"<<<<<<<<<w=s-", /* DATETIME */
	"biiiiirrytt=w", /* VARCHAR */
	"-----------y=", /* VARBINARY */
};

enum types_way types_cast(struct types_type from, struct types_type to)
{
	if (to.kind == TYPES_DECIMAL256 && from.kind != TYPES_NULL)
		return TYPES_TRY; /* a computed value can exceed the precision of its own type */
	from = types_stored(from);
	to = types_stored(to);
	if (types_equal(from, to))
		return TYPES_AS_IT_IS;
	if (from.kind == TYPES_NULL)
		return TYPES_WIDER;
	if (from.kind < TYPES_BOOLEAN || from.kind > TYPES_VARBINARY || to.kind < TYPES_BOOLEAN ||
	    to.kind > TYPES_VARBINARY)
		return TYPES_TRY;
	char letter = table[from.kind - TYPES_BOOLEAN][to.kind - TYPES_BOOLEAN];
	for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
		if (ways[i].letter == letter)
			return ways[i].way;
	}
	return TYPES_NEVER;
}
