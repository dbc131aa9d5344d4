/* Casts of JSON values to numbers. */
#include <math.h>

#include "engine/common/types/json.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"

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
	autofree char *number = integer && (digits || *value.p == '-') ? str_dup(value) : NULL;
	bool valid = number && strpbrk(number, ".eE")
	                     ? buf_addf(scratch, "%.0f", trunc(strtod(number, NULL))) == 0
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
