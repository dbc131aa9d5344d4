#include "engine/import/name.h"

#include "engine/import/import_priv.h"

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

struct import_name import_name_classify(const char *name)
{
	static const char *const keys[] = { "key", "nr", "code", NULL };
	static const char *const short_keys[] = { "id", "no", NULL }; /* only as whole words */
	static const char *const accounts[] = { "account",        "acct",           "konto",
		                                "account number", "account_number", NULL };
	static const char *const codes[] = { "_id",    " id",       "dateid",  "_sk",
		                             "_no",    " no",       "num",     "number",
		                             "ref",    "reference", "version", "centre",
		                             "center", "phone",     "mandate", NULL };
	static const char *const amounts[] = { "amount", "betrag", "montant", "importe", NULL };
	static const char *const values[] = { "amt", "balance", "price", "saldo", NULL };
	static const char *const sides[] = { "net",           "debit",      "debits",
		                             "credit",        "credits",    "debit amount",
		                             "credit amount", "net amount", NULL };
	static const char *const days[] = { "day", "dt", "dat", "data", "tag", "日", "日期", NULL };
	const struct str whole = str_of(name), stem = without_currency(name);
	struct str rest = whole;
	const struct str last = take_word(&rest);
	struct import_name is;
	is.code = stem.len == whole.len && !str_caseeqs(whole, "on account") &&
	          (ends_with_any(whole, keys) || ends_with_any(whole, accounts) ||
	           ends_with_any(whole, codes));
	is.identifier = import_is_one_of(whole, accounts) ||
	                ((import_is_one_of(last, keys) || import_is_one_of(last, short_keys)) &&
	                 !strcasestr(name, " of "));
	is.amount = ends_with_any(stem, amounts) || ends_with_any(stem, values);
	is.additive = import_is_one_of(stem, amounts) || import_is_one_of(stem, sides);
	is.date = !is.code && (strcasestr(name, "date") || strcasestr(name, "datum") ||
	                       strcasestr(name, "fecha") || ends_with_any(whole, days));
	return is;
}
