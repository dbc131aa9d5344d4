#include "engine/cluster/backup/volume_health.h"

#include <pthread.h>
#include <string.h>

#include "engine/catalog/state/access/secret.h"
#include "engine/catalog/state/volume.h"
#include "engine/cluster/backup/bucket.h"
#include "engine/common/background/pool.h"
#include "engine/common/s3/probe.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	VOLUMES_MAX = 32,
	PROBE_MS = 10000, /* The retries within this deadline hide a short outage. */
	EVERY_MS = 15000,
	VALID_MS = 60000,
	FIRST_WAIT_MS = 300, /* A new cluster with a wrong key should never appear healthy. */
	FIRST_POLL_MS = 10,
};

struct slot {
	char *name; /* The volume's name, or NULL if the slot is free. */
	bool probing;
	int64_t began_ms, ended_ms; /* The last probe's monotonic times, or 0. */
	struct s3_probe result;
	struct backup_bucket bucket; /* It is open while `probing`. */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct slot slots[VOLUMES_MAX];
static struct background_group probes;

static void probe(void *arg)
{
	struct slot *slot = arg;
	struct err err = ERR_INIT;
	struct s3_wait wait = backup_bucket_wait(&slot->bucket);
	wait.by = deadline_in(PROBE_MS);
	const struct s3_probe result =
		s3_probe(&slot->bucket.target, slot->bucket.prefix, &wait, &err);
	backup_bucket_close(&slot->bucket);
	pthread_mutex_lock(&lock);
	if (result.access != S3_ACCESSIBLE && !probes.stop &&
	    strcmp(result.cause, slot->result.cause) != 0)
		log_warn("storage volume %s is unavailable: %s", slot->name, err.msg);
	slot->result = result;
	slot->ended_ms = clock_mono_ms();
	slot->probing = false;
	pthread_mutex_unlock(&lock);
}

static bool is_recent(int64_t at_ms, int64_t within_ms)
{
	return at_ms && clock_mono_ms() - at_ms < within_ms;
}

/* The caller holds the lock. Returns NULL if all slots are in use. */
static struct slot *slot_of(const char *name)
{
	struct slot *idle = NULL;
	for (struct slot *slot = slots; slot < slots + VOLUMES_MAX; slot++) {
		if (slot->name && strcmp(slot->name, name) == 0)
			return slot;
		if (!idle && !slot->probing && !is_recent(slot->ended_ms, VALID_MS))
			idle = slot;
	}
	if (idle) {
		free(idle->name);
		*idle = (struct slot){ .name = xstrdup(name) };
	}
	return idle;
}

/* The caller holds the lock. */
static void start_probe(struct slot *slot, const struct backup_place *place)
{
	slot->began_ms = clock_mono_ms();
	slot->probing = backup_bucket_open(place, &slot->bucket, &(struct err)ERR_INIT) == 0;
	slot->bucket.stop = &probes.stop;
	if (slot->probing) {
		background_run(&probes, probe, slot);
		return;
	}
	backup_bucket_close(&slot->bucket);
	slot->result =
		(struct s3_probe){ S3_REFUSED, "the keys are malformed or cannot be decrypted" };
	slot->ended_ms = slot->began_ms;
}

static void add_volume(json_t *rows, const char *name, const struct backup_place *place,
                       struct deadline by)
{
	static const char *const states[] = {
		[S3_ACCESSIBLE] = "OK", [S3_REFUSED] = "REFUSED", [S3_UNREACHABLE] = "UNREACHABLE"
	};
	_cleanup_json_ json_t *s3 = json_loads(place->s3_json, 0, NULL);
	pthread_mutex_lock(&lock);
	struct slot *slot = slot_of(name);
	if (slot && !slot->probing && !is_recent(slot->began_ms, EVERY_MS))
		start_probe(slot, place);
	while (slot && !is_recent(slot->ended_ms, VALID_MS) && !deadline_passed(by)) {
		pthread_mutex_unlock(&lock);
		clock_sleep_ms(FIRST_POLL_MS);
		pthread_mutex_lock(&lock);
	}
	const bool known = slot && is_recent(slot->ended_ms, VALID_MS);
	json_array_append_new(rows, json_pack("{s:s, s:o, s:s, s:s, s:s}", "name", name, "location",
	                                      json_sprintf("s3://%s/%s", data_text(s3, "bucket"),
	                                                   str_of(place->s3_path).p),
	                                      "endpoint", data_text(s3, "endpoint"), "state",
	                                      known ? states[slot->result.access] : "UNKNOWN",
	                                      "error", known ? slot->result.cause : ""));
	pthread_mutex_unlock(&lock);
}

json_t *backup_volume_health(struct meta *m, const struct backup_place *builtin)
{
	_cleanup_json_ json_t *volumes = meta_definitions(m, META_VOLUME);
	const struct deadline by = deadline_in(FIRST_WAIT_MS);
	json_t *rows = json_array();
	if (builtin->s3_json)
		add_volume(rows, META_BUILTIN_VOLUME, builtin, by);
	DATA_EACH(volume, volumes) {
		if (!data_get_bool(volume, "is.enabled", true) ||
		    json_array_size(rows) == VOLUMES_MAX)
			continue;
		struct backup_place place = *builtin;
		place.s3_json = meta_secret_opened_text(data_text(volume, "is.s3"));
		place.s3_path = data_text(volume, "is.prefix");
		add_volume(rows, data_text(volume, "name"), &place, by);
	}
	return rows;
}

void backup_volume_health_stop(void)
{
	background_stop(&probes);
	for (struct slot *slot = slots; slot < slots + VOLUMES_MAX; slot++)
		free(TAKE_PTR(slot->name));
}
