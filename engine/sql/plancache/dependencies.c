#include "engine/sql/plancache/dependencies.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/sha256.h"

enum { DEPENDENCIES_MAX = 2048 };

struct sql_answer sql_answer_number(int64_t number)
{
	return (struct sql_answer){ { (uint64_t)number } };
}

struct sql_answer sql_answer_digest(struct str text)
{
	struct sql_answer a;
	_Static_assert(sizeof(a.words) == DATA_SHA256_BYTES, "an answer holds a digest");
	data_sha256(text, (unsigned char *)a.words);
	return a;
}

static bool same_answer(struct sql_answer a, struct sql_answer b)
{
	return memcmp(a.words, b.words, sizeof(a.words)) == 0;
}

const struct sql_dependency *sql_dependencies_find(const struct sql_dependencies *all,
                                                   const struct sql_dependency *question)
{
	for (size_t i = 0; all && i < all->list.n; i++) {
		const struct sql_dependency *d = &all->list.v[i];
		if (d->kind == question->kind && d->id == question->id &&
		    str_eq(str_of(d->text), str_of(question->text)) &&
		    str_eq(str_of(d->db), str_of(question->db)))
			return d;
	}
	return NULL;
}

void sql_dependencies_clear(struct sql_dependencies *all)
{
	for (size_t i = 0; i < all->list.n; i++) {
		free((char *)all->list.v[i].db);
		free((char *)all->list.v[i].text);
	}
	vec_free(&all->list);
	all->unknown = false;
}

void sql_dependencies_add(struct sql_dependencies *all, struct sql_dependency d)
{
	if (!all || all->unknown)
		return;
	const struct sql_dependency *first = sql_dependencies_find(all, &d);
	if (first) {
		all->unknown = !same_answer(first->answer, d.answer);
		return;
	}
	d.db = d.db ? xstrdup(d.db) : NULL;
	d.text = d.text ? xstrdup(d.text) : NULL;
	vec_push(&all->list, d);
	all->unknown = all->list.n > DEPENDENCIES_MAX;
}

void sql_dependencies_merge(struct sql_dependencies *all, const struct sql_dependencies *more)
{
	if (!all)
		return;
	all->unknown |= more->unknown;
	for (size_t i = 0; i < more->list.n; i++)
		sql_dependencies_add(all, more->list.v[i]);
}

size_t sql_dependencies_bytes(const struct sql_dependencies *all)
{
	size_t bytes = all->list.cap * sizeof(*all->list.v);
	for (size_t i = 0; i < all->list.n; i++)
		bytes += str_of(all->list.v[i].db).len + str_of(all->list.v[i].text).len;
	return bytes;
}

bool sql_dependencies_hold(const struct sql_dependencies *all, struct sql_resolver resolver,
                           const struct sql_dependencies *answered)
{
	if (all->unknown)
		return false;
	for (size_t i = 0; i < all->list.n; i++) {
		const struct sql_dependency *d = &all->list.v[i],
					    *known = sql_dependencies_find(answered, d);
		struct sql_answer now;
		if (known)
			now = known->answer;
		else if (!resolver.answer(resolver.arg, d, &now))
			return false;
		if (!same_answer(now, d->answer))
			return false;
	}
	return true;
}
