#include "engine/common/import/import_priv.h"

enum option { ENCODING, SEPARATOR, QUOTE, SKIP, HEADER, TOTALS, DECIMAL, DATE_ORDER, STRINGS };
enum { SKIP_MAX = 1000, HEADER_MAX = 9 };

const char *const import_option_names[IMPORT_OPTIONS] = { "encoding", "separator",  "quote",
	                                                  "skip",     "header",     "totals",
	                                                  "decimal",  "date-order", "strings" };
static const char *const expected[IMPORT_OPTIONS] = {
	"an encoding name",     "one character or 'tab'",
	"double|none",          "a number from 0 to 1000",
	"a number from 0 to 9", "skip|keep",
	"point|comma",          "dmy|mdy|ymd",
	"column names",
};

static bool choose(enum option option, const char *value, unsigned *ret)
{
	struct str rest = str_of(expected[option]), word;
	for (*ret = 0; str_split(&rest, '|', &word); ++*ret)
		if (str_caseeqs(word, value))
			return true;
	return false;
}

static bool set(struct import_options *o, enum option option, const char *value)
{
	unsigned choice = 0;
	uint64_t n = 0;
	bool chosen = choose(option, value, &choice), numeric = str_to_u64(str_of(value), &n) == 0;
	switch (option) {
	case ENCODING:
		o->encoding = value;
		return *value;
	case STRINGS:
		o->strings = value;
		return *value;
	case SEPARATOR:
		value = strcmp(value, "tab") == 0 || strcmp(value, "\\t") == 0 ? "\t" : value;
		o->separator = *value;
		return strlen(value) == 1 && !strchr("\"\r\n", *value);
	case SKIP:
		o->has_skip = true;
		o->skip = n;
		return numeric && n <= SKIP_MAX;
	case HEADER:
		o->has_header = true;
		o->header = n;
		return numeric && n <= HEADER_MAX;
	case QUOTE:
		o->unquoted = choice;
		break;
	case TOTALS:
		o->totals = choice ? IMPORT_TOTALS_KEEP : IMPORT_TOTALS_SKIP;
		break;
	case DECIMAL:
		o->excluded = (o->excluded | READ_NUMBER) & ~((unsigned)READ_POINT << choice);
		break;
	case DATE_ORDER:
		o->excluded = (o->excluded | READ_DATE) & ~((unsigned)READ_DMY << choice);
		break;
	}
	return chosen;
}

int import_option_set(struct import_options *o, const char *name, const char *value,
                      struct err *err)
{
	for (unsigned i = 0; i < IMPORT_OPTIONS; i++)
		if (strcmp(name, import_option_names[i]) == 0)
			return set(o, i, value)
			               ? 0
			               : err_set(err, -EINVAL, "invalid --%s '%s': expected %s",
			                         name, value, expected[i]);
	return err_set(err, -EINVAL, "unknown option --%s", name);
}
