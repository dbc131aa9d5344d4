/* The scaler's last decisions, for the page. It tells them when it next asks for the load; they end with this process. */
#include "engine/server/http/front_priv.h"

enum { RETAINED = 20, TEXT_MAX = 400 };

void front_hear_decisions(struct front *f, const struct http_req *r)
{
	struct str rest = str_of(http_req_header(r, FRONT_DECIDED)), one;
	if (!rest.len || !front_has_token(f, r))
		return;
	pthread_mutex_lock(&f->decisions_lock);
	while (str_split(&rest, '|', &one)) {
		json_array_insert_new(f->decisions, 0,
		                      json_pack("{s:I, s:s%}", "at", (json_int_t)clock_real_ms(),
		                                "text", one.p,
		                                one.len < TEXT_MAX ? one.len : TEXT_MAX));
		json_array_remove(f->decisions, RETAINED);
	}
	pthread_mutex_unlock(&f->decisions_lock);
}

json_t *front_decisions(struct front *f)
{
	pthread_mutex_lock(&f->decisions_lock);
	json_t *copy = json_deep_copy(f->decisions);
	pthread_mutex_unlock(&f->decisions_lock);
	return copy;
}
