#include "engine/catalog/state/access/renamed_grants.h"

#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

static bool is_on(const struct meta_grant *g, int64_t catalog, const char *name, bool any_case)
{
	return g->on == META_ON_TABLE && g->db == catalog &&
	       (any_case ? str_caseeqs : str_eqs)(str_of(g->name), name);
}

/* An account has one grant for each name, so moved grants are merged with the grant on the new name. */
static void move(struct meta_account *a, int64_t catalog, const char *from, const char *to,
                 bool any_case)
{
	struct meta_grant moved = { .on = META_ON_TABLE, .db = catalog };
	size_t kept = 0;
	for (size_t i = 0; i < a->grants.n; i++) {
		const struct meta_grant g = a->grants.v[i];
		if (!is_on(&g, catalog, from, any_case) && !is_on(&g, catalog, to, false)) {
			a->grants.v[kept++] = g;
			continue;
		}
		moved.id = g.id;
		moved.may |= g.may;
		moved.option |= g.option;
		free(g.name);
	}
	if (kept == a->grants.n)
		return;
	moved.name = xstrdup(to);
	a->grants.v[kept] = moved;
	a->grants.n = kept + 1;
}

void meta_grants_follow_rename(struct meta_state *s, const json_t *renamed)
{
	const char *db = data_text(renamed, "db"), *key = NULL;
	autofree char *from = meta_external_grant_name(s, db, data_text(renamed, "from")),
		      *to = meta_external_grant_name(s, db, data_text(renamed, "to"));
	void *account = NULL;
	for (size_t at = 0; from && to && map_next(s->accounts, &at, &key, &account);)
		move(account, meta_state_catalog(s, db), from, to,
		     data_get_bool(renamed, "any_case", false));
}
