/* Casts of JSON values to numbers. */
#include <stdlib.h>

#include "engine/common/types/fit.h"
#include "engine/common/types/json.h"
#include "engine/common/types/value.h"

/* Drops the fraction. False: the number exceeds 128 bits. */
static bool add_integer_part(struct str number, struct buf *out)
{
	char digits[sizeof("-170141183460469231731687303715884105728")],
		*end = digits + sizeof(digits), *p = end;
	__int128 value = 0;
	if (types_fit_scaled(number, 0, false, &value) == TYPES_INVALID)
		return false;
	for (__int128 rest = value; rest || p == end; rest /= 10)
		*--p = (char)('0' + abs((int)(rest % 10)));
	if (value < 0)
		*--p = '-';
	return buf_add(out, p, (size_t)(end - p)) == 0;
}

bool types_json_number(struct str value, bool integer, struct buf *scratch, struct str *ret)
{
	size_t digits = 0;
	while (digits < value.len && value.p[digits] >= '0' && value.p[digits] <= '9')
		digits++;
	*ret = value;
	if (digits == value.len)
		return true;
	if (str_eqs(value, "true") || str_eqs(value, "false")) {
		*ret = str_of(*value.p == 't' ? "1" : "0");
		return true;
	}
	bool valid = integer && (digits || *value.p == '-') ? add_integer_part(value, scratch)
	                                                    : types_json_text(value, scratch);
	*ret = buf_str(scratch);
	return valid;
}

bool types_json_bigint(struct str value, struct buf *scratch, int64_t *ret)
{
	__int128 wide = 0;
	if (!types_json_number(value, true, scratch, &value) || !types_integer_of(value, &wide))
		return false;
	*ret = (int64_t)wide;
	return *ret == wide;
}

bool types_json_double(struct str value, struct buf *scratch, double *ret)
{
	return types_json_number(value, false, scratch, &value) && types_real_of(value, ret);
}
