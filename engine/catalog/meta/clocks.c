/* The front ends' clocks. Nothing that they agree on depends on what time it is, but people see the time of whichever leads: in
 * CURRENT_TIMESTAMP, SHOW LOAD, partitions that come and go. So each compares its clock with the leader's, and says how far it is off. */
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	EVERY_MS = 10 * 1000,
	ASK_MS = 1000,
	MAY_DIFFER_MS = 5000, /* as StarRocks' max_bdbje_clock_delta_ms */
};

int meta_clocks_report(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	(void)m;
	(void)p;
	(void)err;
	*ret_r = json_pack("{s:I}", "ts", (json_int_t)clock_real_ms());
	return 0;
}

/* How far this one's clock is ahead; 0: at most as much as the question took. */
static int64_t ahead_ms(int64_t before, int64_t leaders, int64_t after)
{
	return leaders < before ? before - leaders : leaders > after ? after - leaders : 0;
}

void meta_clocks_compare(struct meta_quorum *q)
{
	_cleanup_json_ json_t *r = NULL;
	struct err err = ERR_INIT;
	struct meta_frontend leader;
	int64_t before = clock_real_ms();
	if (clock_mono_ms() < q->clock_next_ms || !meta_leader(q->meta, &leader) || leader.self)
		return;
	q->clock_next_ms = clock_mono_ms() + EVERY_MS;
	if (meta_ask_leader(q->meta, "clock", json_object(), META_ASK_AGAIN, deadline_in(ASK_MS),
	                    &r, &err) < 0)
		return; /* an older version, or none leads */
	int64_t ahead = ahead_ms(before, data_get_int(r, "ts", before), clock_real_ms());
	bool off = ahead > MAY_DIFFER_MS || ahead < -MAY_DIFFER_MS;
	if (off && !q->clock_off)
		log_warn("this front end's clock is %lld s %s that of %s, which leads: times that "
		         "people see change with the leader. Set the one that is wrong, and let "
		         "NTP keep both",
		         (long long)((ahead < 0 ? -ahead : ahead) + 500) / 1000,
		         ahead < 0 ? "behind" : "ahead of", leader.host);
	else if (!off && q->clock_off)
		log_info("this front end's clock agrees with the leader's again");
	q->clock_off = off;
}
