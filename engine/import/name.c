#include "engine/import/name.h"

#include <ctype.h>

#include "engine/import/import_priv.h"

enum { LABEL_MAX = 96 };

#define SEPARATORS " _.,()[]"
#define ACCOUNTS                                                                            \
	"account", "acct", "konto", "account number", "account_number", "科目", "科目编码", \
		"科目代码"
#define AMOUNTS "amount", "betrag", "montant", "importe"

enum place { WHOLE, START, END, WORD, ANYWHERE };

#define HAS(text, place, ...) (*find(text, place, IMPORT_WORDS(__VA_ARGS__)) != NULL)

/* The first of the words that has this place in the text, or their end. WORD and ANYWHERE need terminated text, and match case. */
static const char *const *find(struct str text, enum place place, const char *const *words)
{
	uint64_t occurs = 1; /* a filter of its bytes, because every row is searched */
	for (size_t i = 0; place >= WORD && i < text.len; i++)
		occurs |= 1ULL << (text.p[i] & 63);
	for (; *words; words++) {
		if (place >= WORD && !(occurs >> (**words & 63) & occurs >> ((*words)[1] & 63) & 1))
			continue;
		const char *at = place >= WORD ? strstr(text.p, *words) : text.p;
		if (!at || !text.len || (place != END && (*at | ' ') != (**words | ' ')))
			continue;
		const size_t n = strlen(*words);
		if (n > text.len || (place == WHOLE && n < text.len))
			continue;
		if (strncasecmp(at + (place == END ? text.len - n : 0), *words, n) == 0 &&
		    (place != WORD ||
		     ((at == text.p || !isalnum((uint8_t)at[-1])) && !isalnum((uint8_t)at[n]))))
			break;
	}
	return words;
}

bool import_is_one_of(struct str text, const char *const *words)
{
	return *find(text, WHOLE, words);
}

/* Removes the last word from *name, and returns it. */
static struct str take_word(struct str *name)
{
	while (name->len && strchr(SEPARATORS, name->p[name->len - 1]))
		name->len--;
	const size_t end = name->len;
	while (name->len && !strchr(SEPARATORS, name->p[name->len - 1]))
		name->len--;
	const struct str word = { name->p + name->len, end - name->len };
	while (name->len && strchr(SEPARATORS, name->p[name->len - 1]))
		name->len--;
	return word;
}

void import_name_lower(struct str text, char *out, size_t size)
{
	const size_t n = MIN(text.len, size - 1);
	for (size_t i = 0; i < n; i++)
		out[i] = (char)(text.p[i] >= 'A' && text.p[i] <= 'Z' ? text.p[i] | ' ' : text.p[i]);
	out[n] = 0;
}

bool import_name_is_currency(struct str word)
{
	return HAS(word, WHOLE, "$", "€", "£", "¥", "usd", "eur", "gbp", "chf", "jpy", "cny", "inr",
	           "cad", "aud", "nzd", "sgd", "hkd", "sek", "nok", "dkk", "pln", "czk", "brl",
	           "mxn", "zar", "lcy", "huf", "ron", "Kč", "zł", "kr", "kr.", "ft", "lei", "rs",
	           "rs.", "руб", "руб.", "円", "元");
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

struct import_name import_name_classify(const char *name)
{
	autofree char *lowered = xstrdup(name);
	import_name_lower(str_of(name), lowered, strlen(name) + 1);
	const struct str whole = str_of(lowered), stem = without_currency(lowered);
	const struct str last = take_word(&(struct str){ whole.p, whole.len });
	struct import_name is;
	is.code = stem.len == whole.len && !HAS(whole, WHOLE, "on account", "skonto") &&
	          HAS(whole, END, ACCOUNTS, "key", "nr", "code", "_id", " id", "dateid", "_sk",
	              "_no", " no", "num", "number", "ref", "reference", "version", "centre",
	              "center", "phone", "mandate");
	is.identifier =
		HAS(whole, WHOLE, ACCOUNTS) || (HAS(last, WHOLE, "key", "nr", "code", "id", "no") &&
	                                        !HAS(whole, ANYWHERE, " of "));
	is.amount = HAS(stem, END, AMOUNTS, "amt", "balance", "price", "saldo");
	is.additive = HAS(stem, WHOLE, AMOUNTS, "net", "debit", "debits", "credit", "credits",
	                  "debit amount", "credit amount", "net amount");
	is.date = !is.code && (HAS(whole, ANYWHERE, "date", "datum", "fecha") ||
	                       HAS(whole, END, "day", "dt", "dat", "data", "tag", "日", "日期"));
	is.period = is.date || HAS(whole, END, "period", "periode", "période", "periodo", "month",
	                           "monat", "mois", "期间", "月份");
	is.document = HAS(whole, WORD, "doc", "document", "voucher", "beleg", "belegnr", "invoice",
	                  "cheque", "transaction");
	is.ratio = HAS(whole, ANYWHERE, "%", "pct", "percent", "margin", "avg", "average") ||
	           HAS(whole, WORD, "rate", "rates", "ratio", "ratios") ||
	           HAS(str_of(name), ANYWHERE, "Rate", "Ratio", "RATE");
	return is;
}

struct import_label import_label_classify(struct str text, size_t column)
{
	const char *const *totals =
		IMPORT_WORDS("total", "totaal", "totaux", "summe", "gesamt", "somme", "summa",
	                     "suma", "razem", "celkem", "toplam", "того", "合计", "合計", "小计",
	                     "小計", "总计", "합계", "ИТОГО");
	char lowered[LABEL_MAX];
	import_name_lower(text, lowered, sizeof(lowered));
	const bool outward = str_starts(text, "O/W "); /* a bank's abbreviation */
	text = str_of(lowered);
	const char *const *word = find(text, ANYWHERE, totals);
	struct import_label is = { .column = column };
	if (!*word) {
		is.posting = HAS(text, WHOLE, "d", "c", "dr", "cr", "debit", "credit", "s", "h",
		                 "soll", "haben", "借", "贷");
		is.balance = HAS(text, WHOLE, "net movement", "net change", "closing balance",
		                 "ending balance", "endsaldo", "schlusssaldo", "solde final",
		                 "saldo final");
		is.document = HAS(text, WORD, "invoice", "inv", "bill", "payment", "pmt", "receipt",
		                  "refund", "deposit", "credit note", "credit memo", "rechnung",
		                  "zahlung", "facture", "paiement", "factura", "pago");
		is.part = !outward && HAS(str_of(lowered + strspn(lowered, " -(.*")), START,
		                          "of which", "o/w ", "thereof", "davon:", "darunter",
		                          "dont:", "di cui ", "di cui:", "waarvan", "其中");
		is.statistic =
			HAS(text, WHOLE, "average", "average:", "avg", "mean", "median", "minimum",
		            "maximum", "count", "mittelwert", "durchschnitt", "moyenne");
		is.extreme = HAS(text, WHOLE, "min", "max");
		is.opening = !HAS(text, END, "equity") &&
		             HAS(text, START, "opening balance", "beginning balance", "balance at ",
		                 "balance as ", "balance brought", "anfangssaldo", "solde initial");
		is.sum = HAS(text, WHOLE, "sum", "sum:");
		if (HAS(text, ANYWHERE, "profit", "surplus", "ergebnis", "rohertrag", "sultat",
		        "resultado") ||
		    HAS(text, START, "net ", "gross ", "operating income", "income before",
		        "earnings before", "ebit", "marge "))
			is.word = WORD_RESULT;
		return is;
	}
	const char *at = strstr(text.p, *word), *after = at + strlen(*word);
	after += *after && strchr("seit", *after); /* Totals, Totale */
	const bool ends = !after[strspn(after, ": ")];
	if ((at == text.p && ends) ||
	    HAS(text, START, "grand total", "gesamtsumme", "total général"))
		is.word = WORD_ALONE;
	else if (HAS(text, START, "total for ", "subtotal", "sub-total", "sub total", "sous-total",
	             "zwischensumme"))
		is.word = WORD_PHRASE;
	else
		is.word = isalpha((uint8_t)*after) ? WORD_PART : WORD_TOTAL;
	is.may_be_name =
		is.word == WORD_PHRASE && !ends && !HAS(str_of(after), START, ":", " for ");
	is.side = is.word == WORD_TOTAL &&
	          HAS(text, WORD, "credits", "debits", "credit", "debit", "deposits", "withdrawals",
	              "receipts", "payments", "in", "out");
	is.style = (at == text.p ? 2U : 1U) +
	           2 * ((size_t)(word - totals) * IMPORT_COLUMNS_MAX + column);
	return is;
}

bool import_name_ends_table(struct str label)
{
	return HAS(label, WHOLE, "total", "totals", "total:", "grand total", "sum", "summe",
	           "gesamt", "totale", "totaal", "合计");
}
