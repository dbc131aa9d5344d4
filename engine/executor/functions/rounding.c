#include "engine/executor/functions/rounding.h"

#include "engine/executor/functions/values.h"

/* Rounds to a multiple of `power`. */
static double round_to_multiple(double value, double power)
{
	if (isinf(power))
		return isfinite(value) ? 0 : value;
	const double result = round(value / power) * power;
	return isfinite(result) ? result : value;
}

static bool round_row(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const double value = DUCK_AT(double, &args[0], at), places = DUCK_AT(int32_t, &args[1], at);
	const double power = pow(10, fabs(places));
	DUCK_AT(double, out, at) =
		places < 0 ? round_to_multiple(value, power) : duck_round_scaled(value, power);
	return true;
}

duckdb_state duck_rounding_register(duckdb_connection con)
{
	static const struct duck_function overload = {
		"round", round_row, DUCKDB_TYPE_DOUBLE, { DUCKDB_TYPE_DOUBLE, DUCKDB_TYPE_INTEGER }
	};
	return duck_functions_add(con, &overload, 1);
}
