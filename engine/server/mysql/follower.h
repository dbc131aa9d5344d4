/* Who serves a client, and who admits, where several front ends have one catalog.
 *
 * Each serves its own: one that follows asks its leader before each statement how far the catalog is, so that a client reads what
 * anybody was told. Clients of one whose leader is of an older version go to that one, as do those of one that cannot read what a newer
 * leader wrote. While nobody leads, after a moment, each answers queries from what it has, unless cluster_check_current() forbids it.
 * Thread: a thread of its own tells the workers and the queue who leads. */
#ifndef ROOST_ENGINE_SERVER_MYSQL_FOLLOWER_H
#define ROOST_ENGINE_SERVER_MYSQL_FOLLOWER_H

#include "engine/server/mysql/wire.h"

struct wire_follow;
struct wire_follow_config { /* borrowed */
	struct meta *meta;
	struct cluster *cluster;
	struct admit *admit;
	struct sql_server *server;
	const char *token_file, *fe_rpc;
	/* This one leads from now on. */
	void (*leads)(void *arg);
	void *arg;
};
int wire_follow_start(const struct wire_follow_config *config, struct wire_follow **ret,
                      struct err *err);
/* For wire_config. */
struct wire_elsewhere wire_follow_elsewhere(struct wire_follow *f);
/* Whose clients they are; once, after wire_start(). */
void wire_follow_serve(struct wire_follow *f, struct wire *w);
/* In this order: nobody waits for a leader any more; the others get no answers. */
void wire_follow_end(struct wire_follow *f);
void wire_follow_free(struct wire_follow *f);

#endif
