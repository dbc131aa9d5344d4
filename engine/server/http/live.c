/* The page's data over a WebSocket, made once a second for all who watch.
 *
 * A browser's script cannot send credentials with it, and another site's page could open one in a user's name. So the script brings
 * a key that GET /api/roost/ui gave it, whose answer no other site can read. */
#include "engine/server/http/front_priv.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { KEY_MS = 60000 };

static char *text(void *arg, unsigned kind)
{
	_cleanup_json_ json_t *j = front_document(arg, kind, NULL);
	return data_json_text(j);
}

int front_live_start(struct front *f, struct err *err)
{
	const struct http_push_config config = { .text = text, .arg = f };
	pthread_mutex_init(&f->keys.lock, NULL);
	return http_push_start(&config, &f->push, err);
}

/* Under the lock. A key that nobody renewed in time is good no more. */
static void renew(struct front_keys *k)
{
	int64_t now = clock_mono_ms();
	bool all = !k->made_ms || now - k->made_ms >= (int64_t)2 * KEY_MS;
	if (!all && now - k->made_ms < KEY_MS)
		return;
	for (int i = all ? 2 : 1; i > 0; i--) {
		memcpy(k->text[1], k->text[0], sizeof(k->text[0]));
		for (size_t who = 0; who < FRONT_REFUSED; who++)
			fd_random_hex(k->text[0][who], FRONT_KEY_BYTES);
	}
	k->made_ms = now;
}

void front_live_key(struct front *f, enum front_who who, char out[2 * FRONT_KEY_BYTES + 1])
{
	pthread_mutex_lock(&f->keys.lock);
	renew(&f->keys);
	memcpy(out, f->keys.text[0][who], 2 * FRONT_KEY_BYTES + 1);
	pthread_mutex_unlock(&f->keys.lock);
}

static enum front_who whose(struct front *f, const char *key)
{
	enum front_who found = FRONT_REFUSED;
	pthread_mutex_lock(&f->keys.lock);
	renew(&f->keys);
	for (size_t i = 0; i < ARRAY_LEN(f->keys.text); i++) {
		for (size_t who = 0; who < FRONT_REFUSED; who++) {
			if (str_eq_secret(str_of(key), str_of(f->keys.text[i][who])))
				found = (enum front_who)who;
		}
	}
	pthread_mutex_unlock(&f->keys.lock);
	return found;
}

void front_live(void *front, struct http_req *r)
{
	struct front *f = front;
	enum front_who who = whose(f, http_req_query(r, "key"));
	if (who == FRONT_REFUSED)
		http_answer_error(r, 403, "the key of GET /api/roost/ui is missing or too old");
	else
		http_push_take(f->push, r, who);
}
