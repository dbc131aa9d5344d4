/* What a column's name says: only it distinguishes a voucher 11.02 from an amount, or an invoice 20260114 from a date.
 * A currency at its end, as in "Amount (USD)", is ignored. Thread: any. */
#ifndef ROOST_ENGINE_IMPORT_NAME_H
#define ROOST_ENGINE_IMPORT_NAME_H

#include <stdbool.h>

#include "lib/base/str.h"

struct import_name {
	bool code, amount, date;
	bool identifier; /* a code that cannot be a count or a balance */
	bool additive;   /* if it has amounts: Debit may have accounts */
};

struct import_name import_name_classify(const char *name);
bool import_name_is_currency(struct str word);

#endif
