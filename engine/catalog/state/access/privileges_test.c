#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

/* Applies JSON written with ' for "; the code. */
static int run(struct meta_state *s, const char *text)
{
	autofree char *quoted = xstrdup(text);
	_cleanup_json_ json_t *command = NULL, *result = NULL;
	struct err err = ERR_INIT;
	for (char *c = quoted; *c; c++)
		if (*c == '\'')
			*c = '"';
	assert_int_equal(data_json_parse(str_of(quoted), &command, &err), 0);
	return meta_apply(s, command, &result, &err);
}

static void snapshot(const struct meta_state *s, struct buf *out)
{
	buf_reset(out);
	meta_snapshot_encode(s, out);
}

#define TABLE(name)                                                                          \
	"{'c':'create_table','p':{'db':'d','name':'" name                                    \
	"','columns':[{'name':'k','type':'INTEGER','declared':'int'}],'distribution':['k']," \
	"'buckets':1,'replication_num':1,'storage':'bucket','replicas':[],'properties':{}}}"

static void make(struct meta_state *s)
{
	static const char *const all[] = {
		"{'c':'found','p':{'cluster_id':5,'ts':1}}",
		"{'c':'create_database','p':{'name':'d'}}",
		TABLE("t"),
		TABLE("u"),
		"{'c':'create_role','p':{'role':'r','comment':'who reads'}}",
		"{'c':'create_role','p':{'role':'above'}}",
		"{'c':'create_user','p':{'user':'ann','hash':'','roles':['r']}}",
		"{'c':'grant','p':{'to':'r','is_role':true,'rights':[{'on':'TABLE','db':'d','name':"
		"'t',"
		"'may':['SELECT']}]}}",
		("{'c':'grant','p':{'to':'ann','rights':[{'on':'DATABASE','db':'d','may':['DROP'],"
		 "'option':true},{'on':'USER','name':'root','may':['IMPERSONATE']}]}}"),
		"{'c':'grant_roles','p':{'to':'above','is_role':true,'roles':['r']}}",
	};
	meta_state_init(s);
	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		assert_int_equal(run(s, all[i]), 0);
}

static void a_refusal_changes_nothing(void **state)
{
	(void)state;
	static const struct {
		const char *command;
		int code;
	} cases[] = {
		{ "{'c':'create_user','p':{'user':'ann','hash':'','roles':[]}}", 1396 },
		{ "{'c':'create_user','p':{'user':'bob','hash':'*12','roles':[]}}", 1372 },
		{ "{'c':'create_user','p':{'user':'bob','hash':'','roles':['none']}}", 3530 },
		{ "{'c':'create_role','p':{'role':'db_admin'}}", 1396 },
		{ "{'c':'drop_account','p':{'name':'root'}}", 1396 },
		{ "{'c':'drop_account','p':{'name':'bob'}}", 1133 },
		{ "{'c':'default_roles','p':{'user':'ann','roles':['above']}}", 3530 },
		{ "{'c':'grant_roles','p':{'to':'r','is_role':true,'roles':['above']}}", 1064 },
		{ "{'c':'grant_roles','p':{'to':'r','is_role':true,'roles':['r']}}", 1064 },
		{ "{'c':'grant','p':{'to':'root','rights':[]}}", 1064 },
		{ "{'c':'grant','p':{'to':'ann','rights':[{'on':'TABLE','db':'d','name':'u','may':["
		  "'SELECT']},{'on':'TABLE','db':'d','name':'none','may':['SELECT']}]}}",
		  1146 },
		{ "{'c':'grant','p':{'to':'ann','rights':[{'on':'VIEW','db':'d','name':'t','may':["
		  "'SELECT']}]}}",
		  1146 },
		{ "{'c':'grant','p':{'to':'ann','rights':[{'on':'SYSTEM','may':['SELECT']}]}}",
		  1064 },
	};
	struct meta_state s;
	_cleanup_buf_ struct buf before = BUF_INIT(1 << 20), after = BUF_INIT(1 << 20);
	make(&s);
	snapshot(&s, &before);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		int rc = run(&s, cases[i].command);
		if (rc != SQL_ERR(cases[i].code))
			fail_msg("%s\n got: %d", cases[i].command, sql_err_no(rc));
		snapshot(&s, &after);
		assert_string_equal(buf_cstr(&before), buf_cstr(&after));
	}
	meta_state_free(&s);
}

static void a_snapshot_has_all_of_it(void **state)
{
	(void)state;
	struct meta_state s, back;
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf bytes = BUF_INIT(1 << 20);
	make(&s);
	snapshot(&s, &bytes);
	meta_state_init(&back);
	assert_int_equal(
		meta_snapshot_decode((struct str){ buf_cstr(&bytes), bytes.len }, &back, &err), 0);
	const struct meta_account *ann = meta_state_account(&back, "ann", false);
	const struct meta_account *r = meta_state_account(&back, "r", true);
	assert_int_equal(ann->grants.n, 2);
	assert_int_equal(ann->grants.v[0].may, META_MAY(DROP));
	assert_int_equal(ann->grants.v[0].option, META_MAY(DROP));
	assert_string_equal(ann->grants.v[1].name, "root");
	assert_string_equal(r->comment, "who reads");
	assert_int_equal(r->grants.v[0].id, meta_state_table(&back, "d", "t")->id);
	assert_true(meta_state_has_role(&back, ann, "r"));
	assert_string_equal(meta_state_user(&back, "ann"), "");
	meta_state_free(&back);
	/* What was dropped takes its grants along; without users it is of an older version again. */
	assert_int_equal(run(&s, "{'c':'drop_database','p':{'name':'d'}}"), 0);
	assert_int_equal(meta_state_account(&s, "ann", false)->grants.n, 1);
	assert_int_equal(meta_state_account(&s, "r", true)->grants.n, 0);
	assert_int_equal(run(&s, "{'c':'drop_account','p':{'name':'r','is_role':true}}"), 0);
	assert_int_equal(run(&s, "{'c':'drop_account','p':{'name':'above','is_role':true}}"), 0);
	assert_int_equal(run(&s, "{'c':'drop_account','p':{'name':'ann'}}"), 0);
	snapshot(&s, &bytes);
	assert_non_null(strstr(buf_cstr(&bytes), "\"v\":1"));
	meta_state_free(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_refusal_changes_nothing),
		cmocka_unit_test(a_snapshot_has_all_of_it),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
