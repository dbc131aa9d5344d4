#include "engine/import/import_priv.h"

enum option {
	ENCODING,
	SEPARATOR,
	QUOTE,
	SKIP,
	HEADER,
	TOTALS,
	DECIMAL,
	DATE_ORDER,
	STRINGS,
	TYPES,
	ESCAPE,
	SHEET,
	OMIT,
	ACCEPT,
	RAGGED,
	REPLACE,
	WIDEN,
	ROUND
};
enum { SKIP_MAX = 1000, HEADER_MAX = 9 };

const char *const import_option_names[IMPORT_OPTIONS] = {
	"encoding", "separator",  "quote",   "skip",    "header", "totals",
	"decimal",  "date-order", "strings", "types",   "escape", "sheet",
	"omit",     "accept",     "ragged",  "replace", "widen",  "round"
};
static const char *const expected[IMPORT_OPTIONS] = {
	"an encoding name",
	"one character or 'tab'",
	"double|none",
	"a number from 0 to 1000",
	"a number from 0 to 9",
	"skip|keep|force",
	"point|comma",
	"dmy|mdy|ymd",
	"column names",
	"NAME=TYPE,...",
	"none|backslash",
	"a sheet name",
	"row numbers such as 5,9",
	"rows|empty|missing-columns|repeated-keys|repeated-file",
	"false|true",
	"false|true",
	"false|true",
	"false|true",
};

bool import_next_type(struct str *rest, struct str *ret_name, struct str *ret_type)
{
	size_t n = 0, equals = 0;
	while (equals < rest->len && rest->p[equals] != '=')
		equals++;
	if (!rest->len)
		return false;
	n = equals;
	for (int depth = 0; n < rest->len && (depth > 0 || rest->p[n] != ','); n++)
		depth += (rest->p[n] == '(' || rest->p[n] == '<') -
		         (rest->p[n] == ')' || rest->p[n] == '>');
	*ret_name = str_trim((struct str){ rest->p, equals });
	*ret_type = n > equals ? str_trim((struct str){ rest->p + equals + 1, n - equals - 1 })
	                       : STR_LIT("");
	n += n < rest->len;
	*rest = (struct str){ rest->p + n, rest->len - n };
	return true;
}

static bool are_types(const char *value)
{
	for (struct str rest = str_of(value), name, type; import_next_type(&rest, &name, &type);)
		if (!name.len || !type.len)
			return false;
	return *value;
}

static bool choose(enum option option, const char *value, unsigned *ret)
{
	struct str rest = str_of(expected[option]), word;
	for (*ret = 0; str_split(&rest, '|', &word); ++*ret)
		if (str_caseeqs(word, value))
			return true;
	return false;
}

static bool accept_doubts(struct import_options *o, const char *list)
{
	unsigned choice = 0;
	for (struct str rest = str_of(list), item; str_split(&rest, ',', &item);) {
		autofree char *word = str_dup(str_trim(item));
		if (!choose(ACCEPT, word, &choice))
			return false;
		o->accepted |= 1U << choice;
	}
	return true;
}

static bool set(struct import_options *o, enum option option, const char *value)
{
	unsigned choice = 0;
	uint64_t n = 0;
	bool chosen = choose(option, value, &choice), numeric = str_to_u64(str_of(value), &n) == 0;
	const char **const texts[IMPORT_OPTIONS] = { [ENCODING] = &o->encoding,
		                                     [STRINGS] = &o->strings,
		                                     [TYPES] = &o->types,
		                                     [SHEET] = &o->sheet,
		                                     [OMIT] = &o->omit };
	bool *const flags[IMPORT_OPTIONS] = {
		[QUOTE] = &o->unquoted,  [ESCAPE] = &o->backslash, [RAGGED] = &o->ragged,
		[REPLACE] = &o->replace, [WIDEN] = &o->widen,      [ROUND] = &o->round
	};
	if (texts[option]) {
		*texts[option] = value;
		return *value && (option != TYPES || are_types(value)) &&
		       (option != OMIT || !value[strspn(value, "0123456789, ")]);
	}
	switch (option) {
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
	case ACCEPT:
		return accept_doubts(o, value);
	case TOTALS:
		o->totals = IMPORT_TOTALS_SKIP + choice;
		break;
	case DECIMAL:
		o->excluded = (o->excluded | READ_NUMBER) & ~((unsigned)READ_POINT << choice);
		break;
	case DATE_ORDER:
		o->excluded = (o->excluded | READ_DATE) & ~((unsigned)READ_DMY << choice);
		break;
	default:
		*flags[option] = choice;
	}
	return chosen;
}

int import_option_set(struct import_options *o, const char *name, const char *value,
                      struct err *err)
{
	value = value ? value : "true";
	for (unsigned i = 0; i < IMPORT_OPTIONS; i++)
		if (strcmp(name, import_option_names[i]) == 0)
			return set(o, i, value)
			               ? 0
			               : err_set(err, -EINVAL, "invalid --%s '%s': expected %s",
			                         name, value, expected[i]);
	return err_set(err, -EINVAL, "unknown option --%s", name);
}
