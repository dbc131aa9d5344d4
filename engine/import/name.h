/* Classifies the names of columns and the labels of rows. Only a name distinguishes a voucher 11.02 from an amount, or an invoice 20260114 from a date.
 * A currency at its end, as in "Amount (USD)", is ignored. Thread: any. */
#ifndef ROOST_ENGINE_IMPORT_NAME_H
#define ROOST_ENGINE_IMPORT_NAME_H

#include <stdbool.h>

#include "lib/base/str.h"

struct import_name {
	bool code, amount, date, ratio, period, document;
	bool identifier; /* a code that cannot be a count or a balance */
	bool additive;   /* if it has amounts: Debit may have accounts */
};

enum import_word {
	WORD_NONE,
	WORD_PART,   /* TotalEnergies, Gesamtkosten */
	WORD_RESULT, /* Gross profit */
	WORD_TOTAL,  /* Total Energies, Total income */
	WORD_PHRASE, /* Total for Vehicles */
	WORD_ALONE,  /* Total */
};
struct import_label {
	enum import_word word;
	size_t column, style; /* style: equal for labels with the same word in the same place */
	bool may_be_name; /* of a phrase: Subtotal Software, but not Subtotal or Total for Vehicles */
	bool balance, side, posting;   /* Closing balance; Total credits; Cr */
	bool document;                 /* Payment 17 */
	bool part, statistic, opening; /* of which exports; Average; Opening balance */
	bool sum, extreme;             /* Sum; Min or Max. They are also names. */
};

struct import_name import_name_classify(const char *name);
struct import_label import_label_classify(struct str text, size_t column);
#define IMPORT_WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })
bool import_is_one_of(struct str text, const char *const *words); /* in any case */
bool import_name_ends_table(struct str label);
void import_name_lower(struct str text, char *out, size_t size);
bool import_name_is_currency(struct str word);

#endif
