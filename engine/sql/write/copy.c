#include "engine/sql/write/copy.h"

#include "engine/catalog/state/external.h"
#include "engine/common/rpc.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/query/fileset/subset.h"
#include "lib/data/json.h"

#define SOURCE "source"

struct copy {
	const char *from;
	json_t *tree; /* of the last attempt */
};

static void add_column(json_t *list, const char *name)
{
	json_array_append_new(list, ast_alias(ast_new_column(SOURCE, name), name));
}

static int compose(void *arg, const struct sql_query_context *cx, const struct meta_txn_begun *txn,
                   struct sql_insert *in, struct err *err)
{
	struct copy *c = arg;
	json_t *list = json_array(), *table = ast_new_table(c->from);
	(void)cx;
	(void)err;
	if (in->subset && in->subset->marking == SQL_MARKS_RENEW) {
		add_column(list, RPC_ROW_ID);
	} else {
		DATA_EACH(column, txn->columns)
			add_column(list, data_text(column, "name"));
		if (in->takes)
			add_column(list, "__op");
	}
	json_object_update_new(table,
	                       json_pack("{s:s, s:s, s:s}", "catalog_name", META_DEFAULT_CATALOG,
	                                 "schema_name", in->db, "alias", SOURCE));
	if (in->kind == META_TXN_COMPACTION)
		json_object_set_new(table, QP_TARGET, json_true());
	json_decref(c->tree);
	in->tree = c->tree = ast_new_select(list, table, NULL);
	return 0;
}

int sql_copy_rows(const struct sql_query_context *cx, const struct sql_insert *insert,
                  const char *from, uint64_t *ret_rows, struct err *err)
{
	struct copy c = { .from = from };
	struct sql_insert in = *insert;
	/* Only for lists of running queries, and as the key of their cost history. */
	_cleanup_buf_ struct buf shown = BUF_INIT((size_t)8 * META_NAME_MAX);
	(void)buf_adds(&shown, !in.subset           ? "REWRITE "
	                       : in.subset->marking ? "STORE DELETE VECTORS OF "
	                                            : "COMPACT ");
	buf_add_quoted(&shown, in.db, '`');
	(void)buf_addc(&shown, '.');
	buf_add_quoted(&shown, from, '`');
	in.query = buf_str(&shown);
	in.whole = in.copies = true;
	in.compose = compose;
	in.arg = &c;
	struct sql_query_context unfiltered = *cx;
	unfiltered.policies = SQL_POLICIES_BYPASS;
	int rc = sql_query_insert(&unfiltered, &in, ret_rows, err);
	json_decref(c.tree);
	return rc;
}
