#include "engine/common/import/name.h"

#include "engine/common/import/import_priv.h"

/* Removes the last word from *name, and returns it. */
static struct str take_word(struct str *name)
{
	static const char separators[] = " _.,()[]";
	while (name->len && strchr(separators, name->p[name->len - 1]))
		name->len--;
	const size_t end = name->len;
	while (name->len && !strchr(separators, name->p[name->len - 1]))
		name->len--;
	const struct str word = { name->p + name->len, end - name->len };
	while (name->len && strchr(separators, name->p[name->len - 1]))
		name->len--;
	return word;
}

bool import_name_is_currency(struct str word)
{
	static const char *const words[] = { "$",   "€",    "£",   "¥",   "usd", "eur", "gbp",
		                             "chf", "jpy",  "cny", "inr", "cad", "aud", "nzd",
		                             "sgd", "hkd",  "sek", "nok", "dkk", "pln", "czk",
		                             "brl", "mxn",  "zar", "lcy", "huf", "ron", "Kč",
		                             "zł",  "kr",   "kr.", "ft",  "lei", "rs",  "rs.",
		                             "руб", "руб.", "円",  "元",  NULL };
	return import_is_one_of(word, words);
}

static struct str without_currency(const char *name)
{
	struct str stem = str_of(name);
	for (struct str rest = stem;; stem = rest) {
		const struct str word = take_word(&rest);
		if (!import_name_is_currency(word) && !str_caseeqs(word, "in"))
			return stem;
	}
}

static bool ends_with_any(struct str stem, const char *const *endings)
{
	for (; *endings; endings++) {
		const size_t n = strlen(*endings);
		if (n <= stem.len && strncasecmp(stem.p + stem.len - n, *endings, n) == 0)
			return true;
	}
	return false;
}

bool import_name_is_code(const char *name)
{
	static const char *const endings[] = {
		"key",  "_id",    " id",    "dateid",    "_sk",     "_no",     " no",   "nr",
		"num",  "number", "ref",    "reference", "code",    "account", "konto", "version",
		"acct", "centre", "center", "phone",     "mandate", NULL
	};
	return ends_with_any(str_of(name), endings) && !name[without_currency(name).len] &&
	       strcasecmp(name, "on account") != 0;
}

bool import_name_is_amount(const char *name)
{
	static const char *const endings[] = { "amount",  "amt",     "balance", "price", "betrag",
		                               "montant", "importe", "saldo",   NULL };
	return ends_with_any(without_currency(name), endings);
}

bool import_name_is_date(const char *name)
{
	static const char *const endings[] = {
		"day", "dt", "dat", "data", "tag", "日", "日期", NULL
	};
	return !import_name_is_code(name) &&
	       (strcasestr(name, "date") || strcasestr(name, "datum") ||
	        strcasestr(name, "fecha") || ends_with_any(str_of(name), endings));
}

bool import_name_is_identifier(const char *name)
{
	static const char *const words[] = { "id", "no", "nr", "code", "key", NULL };
	static const char *const names[] = { "account", "account number", "account_number",
		                             "acct",    "konto",          NULL };
	struct str rest = str_of(name);
	return import_is_one_of(rest, names) ||
	       (import_is_one_of(take_word(&rest), words) && !strcasestr(name, " of "));
}

bool import_name_is_additive(const char *name)
{
	static const char *const names[] = {
		"amount",     "net",     "debit",        "debits",
		"credit",     "credits", "debit amount", "credit amount",
		"net amount", "betrag",  "montant",      "importe",
		NULL
	};
	return import_is_one_of(without_currency(name), names);
}
