/* What a column's name says: only it distinguishes a voucher 11.02 from an amount, or an invoice 20260114 from a date.
 * A currency at its end, as in "Amount (USD)", is ignored. Thread: any. */
#ifndef ROOST_ENGINE_IMPORT_NAME_H
#define ROOST_ENGINE_IMPORT_NAME_H

#include <stdbool.h>

#include "lib/base/str.h"

bool import_name_is_currency(struct str word);
bool import_name_is_code(const char *name);
bool import_name_is_identifier(const char *name); /* a code that cannot be a count or a balance */
bool import_name_is_amount(const char *name);
bool import_name_is_additive(const char *name); /* if it has amounts: Debit may have accounts */
bool import_name_is_date(const char *name);

#endif
